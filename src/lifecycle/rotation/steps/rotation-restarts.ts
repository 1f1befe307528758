/** Steps that restart something to apply a new secret: a reboot into a staged config, or a kubelet restart. */
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { admit } from '../../config/index.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { onNode } from '../../core/step/change-node.ts';
import { checkNodeHealthy, cameUpWithoutConfig, type RecoveryArguments } from '../../core/step/node-back.ts';
import { rebootNode, sendPower } from '../../core/step/node-power.ts';
import { acceptsConfigChanges } from '../../core/step/repairs.ts';
import { judgeRestarts, RESTART_FACTS } from '../../core/step/restarts.ts';
import { defineStep, done, due, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { kubeletStart, judgeUnreachable } from './send-secrets.ts';

const REBOOT_MS = 45 * 60_000;

/** Reboots a node to apply the trustd token, as Talos 1.13 and earlier require. */
export const rebootForToken = defineStep<NodeStep<RecoveryArguments>>({
  kind: 'reboot-for-token',
  scope: 'node-and-control-planes',
  reads: ['stage', 'rotation', 'bootId', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: REBOOT_MS,
  // Count the node as back when this step ends, because its later steps wait for all other nodes' reboots.
  traits: () => ({ endsOutage: true }),
  describe: ({ node }) => `reboot ${node} with the new trustd token`,
  outcome: () => ({ does: ['drain', 'reboot with the new trustd token'] }),
  judge: (step, observation, before) =>
    judgeBoot({ name: step.node, id: 'trustd-token', observation, before }, (node) => checkNodeHealthy(step, node)),
  action: { settleMs: 30_000, admit, run: rebootNode },
});

/**
 * Members with different CAs cannot communicate, so all control planes reboot at once without waiting for etcd. The plan's consent covers the
 * loss of quorum; rebooting one at a time would deadlock.
 */
export const rebootForEtcdCa = defineStep<NodeStep>({
  kind: 'reboot-for-etcd-ca',
  scope: 'node',
  reads: ['stage', 'rotation', 'bootId'],
  deadlineMs: REBOOT_MS,
  traits: () => ({ sharesOutage: true, drains: false }),
  describe: ({ node }) => `reboot ${node} with the new etcd CA`,
  outcome: () => ({
    does: ['reboot without a drain'],
    unavailable: { what: 'etcd and the Kubernetes API', when: 'until etcd has quorum again' },
  }),
  judge: (step, observation, before) => judgeBoot({ name: step.node, id: 'etcd-ca', observation, before }),
  action: {
    settleMs: 30_000,
    admit: whenIdle,
    run: onNode((_, context, node) => sendPower(node, context, { kind: 'reboot' }), { goesAway: true }),
  },
});

interface Boot {
  readonly name: string;
  readonly id: string;
  readonly observation: Observation;
  readonly before: Observation | undefined;
}

function judgeBoot(
  { name, id, observation, before }: Boot,
  awaits?: (node: NodeObservation) => Judgement | undefined,
): Judgement {
  const node = nodeIn(observation, name);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind === 'foreign') return judgeUnreachable(name, node.reached);
  if (node?.reached.kind !== 'secure')
    return pending(
      `${name} to answer again`,
      'The node has the new secret staged. If the node does not come back, switch it off and on again.',
    );

  const secretState = valueOf(node.facts.rotation)?.secrets[id];
  if (secretState === undefined || !acceptsConfigChanges(node)) return pending(`${name} to finish booting`);
  if (secretState.running === 'new') return awaits?.(node) ?? done('rebooted with the new secret');
  if (secretState.stored === 'new' && !hasRebooted(node, before)) return due(`${name} to reboot`);

  return failed(
    `${name} has lost the staged config with the new secret`,
    'Run the same command again to stage the config again.',
  );
}

/** Restarts a kubelet so that it requests new tokens for its pods, since it caches the old ones in memory. The pods keep running. */
export const renewTokens = defineStep<NodeStep>({
  kind: 'renew-tokens',
  scope: 'node',
  reads: ['stage', 'kubernetesNode', ...RESTART_FACTS],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  describe: ({ node }) => `restart the kubelet of ${node}, which gives its pods new tokens`,
  outcome: () => ({ does: ['restart the kubelet'], finished: 'kubelet restarted', impliesRestarts: true }),
  judge({ node: name }, observation, before) {
    const node = nodeIn(observation, name);
    if (node?.reached.kind !== 'secure') return judgeUnreachable(name, node?.reached);

    const startedAt = kubeletStart(node);
    if (startedAt === undefined) return pending(`the kubelet of ${name} to run`);
    if (before === undefined || startedAt === kubeletStart(nodeIn(before, name)))
      return due(`the kubelet of ${name} to restart`);

    return judgeRestarts(node, { components: ['kubelet'], before, evidence: 'its pods get new tokens' });
  },
  action: {
    admit: whenIdle,
    settleMs: 30_000,
    run: onNode((_step, _context, { session, options }) => session.serviceRestart('kubelet', options)),
  },
});
