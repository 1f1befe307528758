/** Shuts a node down. The step is done only when the machine stops responding, since Talos first stops the pods. */
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { onNode } from '../../core/step/change-node.ts';
import { sendPower } from '../../core/step/node-power.ts';
import { failed, defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { isOff } from '../../vms/index.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';

type ShutdownStep = NodeStep<{
  /** Skips the drain. */
  force: boolean;
  /** All nodes are switched off. */
  endsCluster?: true;
  /** The node is one of the control planes, which go last. */
  isLast?: true;
  /** A person stops the node, which is a container. */
  isManual?: true;
}>;

export const shutDown = defineStep<ShutdownStep>({
  kind: 'shut-down',
  scope: 'node-and-control-planes',
  reads: ['stage', 'bootId', 'virtualMachine', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  // Allows 5 minutes for the drain, 3 to stop pods, and time to wait for another node's disruption.
  deadlineMs: 45 * 60_000,
  traits: ({ args }) => ({
    sharesOutage: args.endsCluster === true,
    drains: !args.force,
    outage: 'stop',
    endsApi: args.isLast === true,
  }),
  outcome: ({ args }) => ({
    change: 'remove',
    goal: 'power off NODES',
    does: args.force ? ['power off without a drain'] : ['drain', 'power off'],
    unavailable: { what: 'NODES', when: 'until powered on again' },
  }),
  describe: (step) => `power off ${step.node}${step.args.force ? ', without a drain' : ''}`,
  judge(step, observation, before) {
    const node = nodeIn(observation, step.node);
    if (step.args.isManual && node !== undefined && hasRebooted(node, before))
      return failed(
        `${step.node} was stopped, and has been started again`,
        'If it should stay off, check the restart policy of its container, and run this again.',
      );

    return judgeSilence(step, observation, before);
  },
  action: {
    settleMs: 30_000,
    // Wait until the node is idle, since a shutdown interrupts everything, even an upgrade that is writing to the disk.
    admit: whenIdle,
    run: onNode(
      async ({ args }, context, node) => {
        const clearing = args.force ? undefined : await context.clearNode();
        return clearing?.kind === 'retry' ? clearing : sendPower(node, context, { kind: 'shutdown' });
      },
      { goesAway: true },
    ),
  },
});

export function judgeSilence(step: NodeStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node === undefined) return pending(`${step.node} to be observed`);
  if (valueOf(node.facts.virtualMachine)?.kind === 'there' && isOff(node)) return done('VM powered off');

  // A node that did not answer even before the call may only be hard to reach.
  if (node.reached.kind !== 'unreachable') return due(`${step.node} to stop its pods and to power off`);
  if (before === undefined) return pending(`${step.node} to answer`);

  const last = node.reached.away?.at(-1);
  return last === undefined || last.isUp
    ? pending(`${step.node} to power off (its API is closed, and its system is still up)`)
    : done('powered off (no longer responding)');
}
