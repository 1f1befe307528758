/**
 * Changes a VM's hardware to match the file: live, as a trial for network cards, or with a stop and start. A step is done when Proxmox reports
 * the settings as active, not pending.
 */
import { monotonic, sleep } from '../../../base/system.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { FoundMachine } from '../../../providers/proxmox/machines.ts';
import { machinesOf, openNode, specOf } from '../../core/step/change-node.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { restartWithChanges } from '../virtual-machine.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
import { checkNodeHealthy, cameUpWithoutConfig, type RecoveryArguments } from '../../core/step/node-back.ts';
import {
  defineStep,
  done,
  due,
  failed,
  GO,
  pending,
  type Admission,
  type Judgement,
} from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { judgeVm, type VmArguments } from './vm-teardown.ts';

/** `keys` holds the setting names from the file, and `changes` their descriptions. `growths` are the changes that enlarge a disk. */
type ChangeStep<More = unknown> = NodeStep<VmArguments & { keys: Texts; changes: Texts; growths?: Texts } & More>;
/** `isServing` means that the node is configured and must be healthy again afterwards. */
type DisruptiveStep = ChangeStep<RecoveryArguments & { isServing: boolean }>;

export const adoptVm = defineStep<NodeStep<VmArguments>>({
  kind: 'adopt-vm',
  scope: 'node',
  reads: ['virtualMachine'],
  deadlineMs: 10 * 60_000,
  describe: ({ node, args }) => `adopt VM ${args.vmid} on ${args.host} as the machine of ${node}`,
  outcome: ({ args }) => ({ does: ['adopt VM'], goal: 'adopt VMs', detail: `VM ${args.vmid} on ${args.host}` }),
  judge({ node, args }, observation) {
    const seen = nodeIn(observation, node);
    const machine = seen && valueOf(seen.facts.virtualMachine);
    if (machine == null) return pending(`Proxmox to report VM ${args.vmid}`);
    const isAdopted = machine.kind === 'there' && machine.isOurs && machine.isCopy !== true;
    return isAdopted ? done('VM adopted') : due(`VM ${args.vmid} to get Ichor's mark`);
  },
  action: { run: ({ node, args }, context) => machinesOf(context).adopt(specOf(context, node), args, context) },
});

export const changeVm = defineStep<ChangeStep>({
  kind: 'change-vm',
  scope: 'node',
  reads: ['virtualMachine'],
  deadlineMs: 30 * 60_000,
  traits: () => ({ isRoutine: true }),
  describe: ({ node, args }) => `change the VM of ${node} while it runs: ${args.changes.join(', ')}`,
  outcome: ({ args }) => ({ does: [], goal: 'change VMs', settings: settingsOf(withGrowthNotes(args)) }),
  judge: (step, observation, _, accepted = 0) =>
    judgeVm(step, observation, (machine) => {
      const left = remainingDifferences(step, machine);
      if (left.some(({ change }) => change === 'live')) return dueOnce(step, accepted);
      return left.length === 0 ? inEffect(step) : { kind: 'replan', why: 'Proxmox could not hot-plug the change' };
    }),
  action: { run: ({ node, args }, context) => machinesOf(context).changeLive(specOf(context, node), args, context) },
});

const disruptive = {
  scope: 'node-and-control-planes',
  reads: ['virtualMachine', 'stage', 'bootId', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  // Allows for a drain, a shutdown, a boot, and waiting for another node's disruption.
  deadlineMs: 60 * 60_000,
} as const;

export const changeVmNetwork = defineStep<DisruptiveStep>({
  ...disruptive,
  kind: 'change-vm-network',
  traits: () => ({ isRoutine: true, outage: 'interrupt' }),
  describe: ({ node, args }) => `change the network card of ${node} and test it: ${args.changes.join(', ')}`,
  outcome: ({ args }) => ({ does: [], goal: 'change VMs', settings: settingsOf(args.changes) }),
  judge: (step, observation, _, accepted = 0) =>
    judgeVm(step, observation, (machine) => {
      const left = remainingDifferences(step, machine);
      if (left.length === 0) return judgeNodeRecovered(step, observation);
      if (left.some(({ change }) => change === 'network')) return dueOnce(step, accepted);
      return { kind: 'replan', why: 'Proxmox could not hot-plug the change' };
    }),
  action: {
    admit,
    run: ({ node, args }, context) =>
      machinesOf(context).changeNetwork(specOf(context, node), args, context, () => answersAgain(node, context)),
  },
});

export const resizeVm = defineStep<DisruptiveStep>({
  ...disruptive,
  kind: 'resize-vm',
  traits: () => ({ isRoutine: true }),
  describe: ({ node, args }) => `stop the VM of ${node}, change it and start it: ${args.changes.join(', ')}`,
  outcome: ({ args }) => ({
    does: [...(args.isServing ? ['drain'] : []), 'stop VM', 'start VM'],
    goal: 'change VMs',
    settings: settingsOf(args.changes),
  }),
  judge: (step, observation, _, accepted = 0) =>
    judgeVm(step, observation, (machine) => {
      if (!machine.isRunning) return due(`VM ${machine.vmid} to start with its new hardware`);
      if (remainingDifferences(step, machine).length === 0) return judgeNodeRecovered(step, observation);
      const seen = nodeIn(observation, step.node);
      const isUp = seen?.reached.kind === 'secure' && valueOf(seen.facts.stage)?.stage === 'running';
      // If the node is not running, wait: it may be shutting down after a call whose response was lost.
      return isUp || !step.args.isServing ? dueOnce(step, accepted) : pending(`${step.node} to run, or its VM to stop`);
    }),
  action: { admit, run: ({ node, args }, context) => restartWithChanges(node, args, context) },
});

function settingsOf(changes: Texts): Texts {
  return changes.map((change) => `VM ${change}`);
}

function withGrowthNotes({ changes, growths = [] }: ChangeStep['args']): Texts {
  return changes.map((change) => (growths.includes(change) ? `${change} (volumes grow only at a reboot)` : change));
}

function remainingDifferences({ args }: ChangeStep, { differences }: FoundMachine): FoundMachine['differences'] {
  return differences.filter(({ key }) => args.keys.includes(key));
}

/** Allows only one call. If Proxmox accepted it without effect, the step fails, since each retry may restart the node. */
function dueOnce({ node, args }: ChangeStep, accepted: number): Judgement {
  if (accepted === 0) return due(`VM ${args.vmid} to get ${args.changes.join(', ')}`);
  return failed(
    `VM ${args.vmid} of ${node} still differs from the file after the change`,
    '`ichor plan` shows what Proxmox reports. Write the value in that form.',
  );
}

function inEffect({ args }: ChangeStep): Judgement {
  return done(`${args.growths === undefined ? 'applied' : 'set in Proxmox:'} ${args.changes.join(', ')}`);
}

function judgeNodeRecovered(step: DisruptiveStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind === 'maintenance')
    return step.args.isServing ? cameUpWithoutConfig(step.node) : inEffect(step);
  if (node?.reached.kind !== 'secure')
    return pending(`${step.node} to answer again`, 'The VM console in Proxmox shows the progress.');
  return (step.args.isServing ? checkNodeHealthy(step, node) : undefined) ?? inEffect(step);
}

/** An unreachable node is admitted at once: it is already down, and this step may repair it. */
function admit(step: DisruptiveStep, observation: Observation): Admission {
  return nodeIn(observation, step.node)?.reached.kind === 'secure' ? admitWithVoters(step, observation) : GO;
}

/** How long to wait for the node on its new network. A switch may need 30 s to start forwarding on a port whose link was down. */
const TRIAL_MS = 90_000;
const PAUSE_MS = 5_000;

/** Polls over new connections, since an established one would bypass a firewall change. */
async function answersAgain(node: string, context: StepContext): Promise<boolean> {
  const { clock, reach, signal } = context;
  for (const end = monotonic(clock) + TRIAL_MS; monotonic(clock) < end;) {
    await sleep(clock, PAUSE_MS, signal);
    reach.release(node);
    if (((await openNode(node, context)) ?? (await openNode(node, context, 'maintenance'))) !== undefined) return true;
  }

  return false;
}
