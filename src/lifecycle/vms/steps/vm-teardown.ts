/**
 * Steps that stop a VM, delete it, or replace its system disk. They cut the power without a drain, and also work on a VM that is off or
 * unreachable. Just before acting, each step rereads the VM's mark, UUID and disks, and refuses if they do not match the plan.
 */
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { whyNotSame, type PlannedVm } from '../../../providers/proxmox/guard.ts';
import type { FoundMachine } from '../../../providers/proxmox/machines.ts';
import { machinesOf, specOf } from '../../core/step/change-node.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { defineStep, done, due, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';
import type { Traits } from '../../core/step/traits.ts';

/** Disruption limits do not apply with `givesUpQuorum` (the cluster is torn down) or `hasLeft` (the node has left it). */
export type VmArguments = PlannedVm & { host: string; givesUpQuorum?: true; hasLeft?: true };

type VmStep<More = unknown> = NodeStep<VmArguments & More>;

const common = {
  scope: 'node-and-control-planes',
  reads: ['virtualMachine', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  // Allows for an image download and waiting for another node's disruption.
  deadlineMs: 60 * 60_000,
} as const;

function downTraits({ args }: VmStep): { takesNodeDown: boolean; drains: false; outage: 'stop' } {
  return { takesNodeDown: args.hasLeft !== true, drains: false, outage: 'stop' };
}

type LostDisks = { lostDisks?: Texts };

function wipesOf({ lostDisks }: LostDisks): Traits {
  return lostDisks === undefined ? { erasesEphemeral: true } : { wipes: { volumes: [], disks: lostDisks } };
}

/** Calls `judge` if the VM is still the planned one. Returns `ifAbsent` if no VM has its id. */
export function judgeVm(
  { node, args }: NodeStep<Pick<PlannedVm, 'vmid' | 'uuid'>>,
  observation: Observation,
  judge: (machine: FoundMachine) => Judgement,
  ifAbsent: Judgement = failed(`VM ${args.vmid} of ${node} does not exist any more`, '`ichor apply` creates the VM.'),
): Judgement {
  const fact = nodeIn(observation, node)?.facts.virtualMachine;
  if (fact?.kind !== 'read') return pending(`Proxmox to report VM ${args.vmid} (${fact?.why ?? 'not asked yet'})`);

  const machine = fact.value;
  if (machine?.kind !== 'there') return ifAbsent;

  // Proxmox empties the config of a VM while it deletes it.
  if (machine.lock === 'destroyed') return pending(`Proxmox to delete VM ${args.vmid}`);

  const why = whyNotSame(machine, args);
  if (why === undefined) return judge(machine);

  return failed(
    `VM ${args.vmid} of ${node} has changed since the plan: ${why}`,
    'Ichor did not change the VM. Check it in Proxmox.',
    'refused',
  );
}

export const prepareVm = defineStep<VmStep<{ purpose: 'replace' | 'delete' }>>({
  ...common,
  kind: 'prepare-vm',
  scope: 'node',
  reads: ['virtualMachine'],
  readsKubernetes: false,
  describe: ({ node, args }) =>
    `check the token's permissions${args.purpose === 'replace' ? ', the storages and the image' : ''} for VM ${args.vmid} of ${node}`,
  outcome: () => NO_OUTCOME,
  // The step changes nothing observable, so a completed call means that the checks passed.
  judge: (step, observation, _, accepted = 0) =>
    judgeVm(
      step,
      observation,
      () => (accepted > 0 ? done('all checks passed') : due('the checks on Proxmox')),
      // An earlier run's Proxmox task may have deleted the VM meanwhile.
      step.args.purpose === 'delete' ? done('VM deleted') : undefined,
    ),
  action: {
    run: ({ node, args }, context) => machinesOf(context).prepare(specOf(context, node), args.purpose, context),
  },
});

export const stopVm = defineStep<VmStep>({
  ...common,
  kind: 'stop-vm',
  traits: downTraits,
  describe: ({ node, args }) => `stop VM ${args.vmid} of ${node} on ${args.host}`,
  outcome: ({ args }) => ({ does: ['stop VM'], detail: `VM ${args.vmid} on ${args.host}` }),
  judge: (step, observation) =>
    judgeVm(step, observation, ({ isRunning }) =>
      isRunning ? due(`VM ${step.args.vmid} to stop`) : done('VM stopped'),
    ),
  action: { run: ({ node, args }, context) => machinesOf(context).stop(specOf(context, node), args, context) },
});

export const deleteVm = defineStep<VmStep<Erasure & LostDisks>>({
  ...common,
  kind: 'delete-vm',
  traits: (step) => ({ ...downTraits(step), leavesCluster: true, destroys: step.args, ...wipesOf(step.args) }),
  describe: ({ node, args }) => `delete VM ${args.vmid} of ${node} on ${args.host}`,
  outcome: ({ args }) => ({ does: ['delete VM'], detail: `VM ${args.vmid} on ${args.host}` }),
  judge: (step, observation) =>
    judgeVm(step, observation, () => due(`VM ${step.args.vmid} to be deleted`), done(`VM ${step.args.vmid} deleted`)),
  action: { run: ({ node, args }, context) => machinesOf(context).delete(specOf(context, node), args, context) },
});

export const replaceSystemDisk = defineStep<VmStep<Erasure & LostDisks & { system: string }>>({
  ...common,
  kind: 'replace-system-disk',
  traits: (step) => ({
    ...downTraits(step),
    pulls: 'boot-medium',
    leavesCluster: true,
    destroys: step.args,
    ...wipesOf(step.args),
  }),
  describe: ({ node, args }) => `give VM ${args.vmid} of ${node} a new system disk, and keep its other disks`,
  outcome: ({ args }) => ({ does: ['replace the system disk'], detail: `VM ${args.vmid} on ${args.host}` }),
  judge: (step, observation) =>
    judgeVm(step, observation, ({ vmid, disks, isRunning }) => {
      // Check the role too, since a data disk may reuse the name of the deleted system volume.
      const isOld = disks.some(
        ({ volume, role }) => volume === step.args.system && ['system', 'replaced'].includes(role),
      );
      if (isOld) return due(`VM ${vmid} to get a new system disk`);

      const system = disks.find(({ role }) => role === 'system');
      return isRunning ? done(`VM started with the new disk ${system?.volume}`) : due(`VM ${vmid} to start`);
    }),
  action: {
    run: ({ node, args }, context) => machinesOf(context).replaceSystemDisk(specOf(context, node), args, context),
  },
});
