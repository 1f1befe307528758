/**
 * Stops the pods with network volumes before the whole cluster shuts down, while their storage still runs. The cluster may be on a battery, so
 * the step is short and never fails.
 */
import { messageOf } from '../../../base/errors.ts';
import { withDeadline } from '../../../base/system.ts';
import { cordonNode, uncordonAtBoot } from '../../../kubernetes/drain/cordon.ts';
import { readVolumeUse, releaseVolumes } from '../../../kubernetes/drain/network-volumes.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { StepContext, StepTools } from '../../core/step/step-context.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../../core/step/step.ts';

export const RELEASE_MS = 30_000;
/** The time for the API calls outside the wait. */
const CALLS_MS = 5_000;

/** `nodes` are names in Kubernetes. */
export const releaseAllVolumes = defineStep<ClusterStep<{ nodes: Texts }>>({
  kind: 'release-volumes',
  scope: 'control-planes',
  reads: ['stage'],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  traits: () => ({ sharesOutage: true }),
  describe: () => 'stop the pods that use network volumes',
  outcome: () => ({ does: [], before: `pods get ${RELEASE_MS / 1_000} seconds to release their network volumes` }),
  judge: (step, _observation, _before, accepted = 0) => (accepted > 0 ? done : due)(step.waitingFor),
  action: {
    async run({ args }, context) {
      using deadline = withDeadline(context.clock, RELEASE_MS + 2 * CALLS_MS, context.signal);
      const warning = await release(args.nodes, { ...context, signal: deadline.signal }).catch(
        (reason: unknown) => `continuing, although network volumes may still be in use: ${messageOf(reason)}`,
      );
      context.signal.throwIfAborted();
      if (warning !== undefined) context.report(warning, 'notice');

      return {
        kind: 'accepted',
        evidence: warning === undefined ? 'network volumes released' : 'some network volumes are still in use',
      };
    },
  },
});

async function release(nodes: Texts, { kubernetes, clock, report, signal }: StepContext): Promise<string | undefined> {
  const server = kubernetes?.()?.objects;
  if (server === undefined) return 'continuing, although no API server answers. Network volumes may still be in use';

  // The power may fail during the wait, so Talos learns at once to lift the cordons. Ichor's record is for an interrupted run.
  await Promise.all(
    nodes.map(async (name) => {
      await cordonNode(server, name, 'ichor shutdown', { signal });
      await uncordonAtBoot(server, name, { staysOff: false, signal });
    }),
  );
  const { pods } = await readVolumeUse(server, nodes, { signal });
  const warning = await releaseVolumes(
    { nodes, pods, withinMs: RELEASE_MS },
    { clock, objects: () => server, report, signal },
  );
  await Promise.all(nodes.map((name) => uncordonAtBoot(server, name, { staysOff: true, signal })));

  return warning;
}

/** False if Kubernetes is down. True if only this read fails, so that the step tries again, and warns if it cannot tell either. */
export async function usesNetworkVolumes(
  { kubernetes }: StepTools,
  observation: Observation,
  signal: AbortSignal,
): Promise<boolean> {
  const server = kubernetes?.()?.objects;
  const nodes = (valueOf(observation.kubernetes)?.nodes ?? []).filter(({ ready }) => ready).map(({ name }) => name);
  if (server === undefined || nodes.length === 0) return false;

  const use = await readVolumeUse(server, nodes, { signal, timeoutMs: CALLS_MS }).catch(() => undefined);
  signal.throwIfAborted();

  return use === undefined || use.pods.length > 0;
}
