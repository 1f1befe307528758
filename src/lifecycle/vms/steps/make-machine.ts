/** Creates or starts a node's VM, and waits until it runs. Both steps do only the missing work, so they resume an interrupted run. */
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { machinesOf, specOf } from '../../core/step/change-node.ts';
import { defineStep, done, due, pending, type Judgement, type StepAction } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type MachineStep = NodeStep<{ vmid: number; host: string; hardware?: string; changes?: readonly string[] }>;

const action: StepAction<MachineStep> = {
  async run({ node }, context) {
    return machinesOf(context).make(specOf(context, node), context);
  },
};

const common = {
  scope: 'node',
  reads: ['virtualMachine'],
  // Allows for the Image Factory to build the image and the host to download it.
  deadlineMs: 60 * 60_000,
  judge,
  action,
} as const;

export const createVm = defineStep<MachineStep>({
  ...common,
  kind: 'create-vm',
  traits: () => ({ pulls: 'boot-medium' }),
  outcome: ({ args }) => ({
    change: 'add',
    goal: 'add NODES',
    goalIfReplaced: 'replace NODES',
    does: [`create VM on ${args.host}`],
    detail: args.hardware?.split(', ').slice(0, 2).join(', '),
  }),
  describe: ({ node, args }) => `create VM ${args.vmid} for ${node} on ${args.host}`,
});

export const startVm = defineStep<MachineStep>({
  ...common,
  kind: 'start-vm',
  traits: () => ({ pulls: 'installer' }),
  outcome: ({ args }) => ({ goal: 'start NODES', does: ['start VM'], settings: args.changes }),
  describe: ({ node, args }) =>
    `start VM ${args.vmid} of ${node}${args.changes === undefined ? '' : `, with ${args.changes.join(', ')}`}`,
});

function judge(step: MachineStep, observation: Observation): Judgement {
  const fact = nodeIn(observation, step.node)?.facts.virtualMachine;
  const vmid = step.args.vmid;
  if (fact === undefined || fact.kind === 'unread')
    return pending(`Proxmox to report whether VM ${vmid} exists (${fact?.why ?? 'not asked yet'})`);

  const machine = fact.value;
  if (machine === null || machine.kind === 'absent') return due(`the virtual machine ${vmid} to be created`);

  const where = machine.host ?? 'a host that the token has no permission to see';
  if (!machine.isOurs)
    return {
      kind: 'failed',
      code: 'refused',
      message: `the virtual machine ${vmid} on ${where} was not created by Ichor for ${step.node}`,
      hint: 'The VM was not changed. Choose another `proxmox.vmid`.',
    };

  if (machine.isRunning) return done(`running on ${where}`);
  if (machine.lock !== undefined)
    return pending(
      `the virtual machine ${vmid} on ${where} to be unlocked (${machine.lock})`,
      `If no task is running on the VM, the lock is stale: check the VM in Proxmox, and run \`qm unlock ${vmid}\` there.`,
    );

  return due(`VM ${vmid} to start`);
}
