/** Causes deliberate failures in a healthy cluster, to measure what its users notice. */
import { IchorError } from '../../base/errors.ts';
import { whyClusterNotReady } from '../../observe/facts/holds.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { planOnNode } from '../core/plan/on-node.ts';
import type { Measurement, Operation, Run } from '../core/runner/operation.ts';
import { draftOf } from '../core/step/draft.ts';
import { wouldRepeatHint, planBoot, reboot, restartNode } from '../power/index.ts';
import { watchDrill } from './drill-node.ts';
import { readVip, releaseVip, type VipHolder } from './steps/release-vip.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function drillNode({ node }: { readonly node: string }): Operation {
  return {
    ...reboot({ node }),
    command: 'ichor drill node',
    stoppedHint: wouldRepeatHint('drill'),
    plan: (input) =>
      planOnNode(input, node, (draft) => {
        draft.inventory.target(node);
        const whyUnhealthy = whyClusterNotReady(input.cluster, input.observation);
        if (whyUnhealthy === undefined) return planBoot(draft, node, { drain: false });
        const hint = `${NOTHING_CHANGED} \`ichor status\` shows details.`;
        throw new IchorError('refused', `cannot run a drill on ${node} now: ${whyUnhealthy.why}`, { hint });
      }),
    measure: (run) => watchReboot(run, node),
  };
}

async function watchReboot({ parts, input, steps, signal }: Run, node: string): Promise<Measurement> {
  const name = nodeObjectName(node, input.observation);
  const watch = await watchDrill(parts.tools, name, signal);
  const [boot] = restartNode.among(steps);

  return {
    onCalled: (step) => (step === boot ? watch.begin() : undefined),
    async end(outcomes) {
      const drill = await watch.end();
      if (outcomes.some(({ kind, step }) => kind === 'done' && step === boot)) parts.emit({ kind: 'drill', drill });
    },
  };
}

export function drillVip(): Operation<VipHolder> {
  return {
    command: 'ichor drill vip',
    goal: 'test VIP failover',
    sends: 'none',
    // If the API is down, `readVip` refuses the drill with a more specific reason.
    withoutLease: 'runs',
    read: ({ tools }, _, signal) => readVip(tools, signal),
    plan(input, { address, owner }) {
      const draft = draftOf(input);
      releaseVip.add(draft, {
        node: draft.inventory.target(owner).spec.name,
        args: { address },
        because: 'you requested it',
        impact: 'live',
        waitingFor: `another control plane to take over ${address}`,
        estimateMs: 10_000,
      });

      return planOf(draft);
    },
    note: (_, { address, owner, others }) =>
      `${owner} holds the VIP ${address}, which can fail over to ${others.join(' or ')}. Connections through the VIP will drop, but the API servers keep running.`,
    end({ progress: { vipDrill } }) {
      if (vipDrill === undefined) throw new IchorError('internal', 'the drill has ended without a result');

      const { address, from, to, silentMs } = vipDrill;
      const silence =
        silentMs === 0
          ? 'no connection to port 6443 failed'
          : `port 6443 was unreachable for ${(silentMs / 1_000).toFixed(1)} s`;

      return { exit: 0, message: `${address} moved from ${from} to ${to}, and ${silence}` };
    },
  };
}
