/** Ends the move of a node that has booted with its new address since the run that began it. */
import { completeMove } from '../../../kubernetes/moved-node.ts';
import { addressesOf } from '../../../observe/facts/node-moves.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { wantedIp } from '../../../spec/model.ts';
import { wasPlanned, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { checkNodeHealthy, recoveryArguments, type RecoveryArguments } from '../../core/step/node-back.ts';
import { defineStep, pending } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { nodeNameOf } from './change-network.ts';
import { judgeArrival, leasedAddress, moveNode } from './move-node.ts';

export const finishMove = defineStep<NodeStep<RecoveryArguments & { from: string; to: string }>>({
  kind: 'finish-move',
  scope: 'node',
  reads: moveNode.reads,
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  traits: () => ({ isRoutine: true, endsEarlierRun: true, affectsTraffic: true }),
  outcome: () => ({
    goal: 'finish moving NODES',
    next: 'ichor talosconfig',
    does: ['check that etcd and Kubernetes have the new address', 'restart kube-proxy if present'],
  }),
  describe: ({ node, args }) => `finish the move of ${node} from ${args.from} to ${args.to}`,
  judge(step, observation) {
    const node = nodeIn(observation, step.node);
    if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

    const missing = checkNodeHealthy(step, node);
    if (missing !== undefined) return missing;
    if (addressesOf(node)?.includes(step.args.to) === false)
      return { kind: 'replan', why: `${step.node} has booted without ${step.args.to}` };

    return judgeArrival(node, step.args.to);
  },
  action: {
    async run(step, { kubernetes, observation, signal, expireNodes }) {
      const objects = kubernetes?.()?.objects;
      const name = nodeNameOf(nodeIn(observation, step.node));
      if (objects === undefined || name === undefined) return { kind: 'retry', why: 'the Kubernetes API' };
      await completeMove(objects, name, { signal });
      expireNodes?.();
      return { kind: 'accepted' };
    },
  },
});

export function planMoveEndings(draft: Draft): void {
  const { cluster, observation } = draft.input;
  for (const node of cluster.nodes) {
    const seen = nodeIn(observation, node.name);
    const former = seen && valueOf(seen.facts.kubernetesNode)?.formerPlace;
    if (seen?.reached.kind !== 'secure' || former === undefined) continue;
    if (draft.barred.has(node.name) || wasPlanned(draft, `move-node/${node.name}`)) continue;

    const to = wantedIp(node) ?? leasedAddress(seen) ?? '';
    const addresses = addressesOf(seen) ?? [];
    const hasBooted = (valueOf(seen.facts.bootId) ?? former.bootId) !== former.bootId;
    const hasLeft = hasBooted && !addresses.includes(former.address);

    // A node that is still going down looks Ready, so no other step would wait for it.
    const isLeaving = valueOf(seen.facts.stage)?.stage === 'rebooting' && to !== former.address;
    if (!addresses.includes(to) || !(hasLeft || isLeaving)) continue;

    finishMove.add(draft, {
      node: node.name,
      args: { from: former.address, to, ...recoveryArguments(cluster, node, seen) },
      because: hasLeft ? 'it has booted with its new address' : 'it is rebooting with its new address',
      impact: 'live',
      waitingFor: `${node.name} to be healthy at ${to}`,
      estimateMs: ESTIMATES_MS.apply,
    });
  }
}
