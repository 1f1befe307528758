/**
 * Replaces a node's DNS pods after its name servers have changed, since a pod keeps the resolv.conf that it started with. They go one at a time,
 * so the others answer meanwhile. A replacement that starts on a node without the edit is replaced again by that node's step.
 */
import { pollUntil } from '../../../base/poll.ts';
import { IchorError } from '../../../base/errors.ts';
import { counted } from '../../../base/plural.ts';
import { readDnsServers } from '../../../health/cluster-dns.ts';
import { readDnsPlacement, type DnsPod } from '../../../health/dns-placement.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { endRestart } from '../aftereffects.ts';
import { BrokenError } from '../../core/step/revert-method.ts';

type RestartStep = NodeStep<{ settings: Texts }>;

/** The new pod's node may have to pull the image. */
const POD_TIMEOUT_MS = 4 * 60_000;
const POLL_MS = 1_000;
const NOT_READY = 'its replacement is not ready';

export const restartDns = defineStep<RestartStep>({
  kind: 'restart-dns',
  scope: 'node',
  reads: ['kubernetesNode', 'bootId'],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  traits: () => ({ isRoutine: true, completesEdit: true, affectsTraffic: true }),
  outcome: () => ({ does: ['restart its CoreDNS pods'] }),
  describe: ({ node }) => `restart the CoreDNS pods on ${node}, which keep their old name servers`,
  // Only the action knows which pods are the old ones, and it returns when their replacements are ready.
  judge: ({ node }, _observation, _before, accepted = 0) =>
    accepted > 0 ? done(`the DNS pods on ${node} use the new name servers`) : due(`the DNS pods on ${node} to restart`),
  action: { run },
  afterwards: endRestart('restart-dns'),
});

async function run({ node }: RestartStep, context: StepContext): Promise<ActionOutcome> {
  const { signal, observation } = context;
  const session = context.kubernetes?.();
  const seen = nodeIn(observation, node);
  const name = seen && valueOf(seen.facts.kubernetesNode)?.name;
  if (session === undefined || name === undefined) return { kind: 'retry', why: 'the Kubernetes API' };

  const { objects } = session;
  const { servers } = await readDnsServers(objects, undefined, signal);
  const first = await readDnsPlacement(objects, servers, [], signal);
  if (first === undefined)
    return {
      kind: 'accepted',
      evidence: 'the cluster has no CoreDNS Deployment, so restart your own DNS server by hand',
    };

  const old = first.pods.filter((pod) => pod.node === name);
  const whyNotReplaced = async (pod: DnsPod): Promise<string | undefined> => {
    const { pods = [] } = (await readDnsPlacement(objects, servers, [], signal)) ?? {};
    const isThere = pods.some(({ uid }) => uid === pod.uid);
    const answer = isThere ? await objects.evict({ ...pod, namespace: first.namespace }, { signal }) : undefined;
    if (answer !== undefined) return 'why' in answer ? answer.why : 'it is still there';
    // Pods that were not ready before may have another fault.
    return readyCount(pods) >= readyCount(first.pods) ? undefined : NOT_READY;
  };
  for (const pod of old) await awaitReplacement(context, pod, whyNotReplaced);
  const evidence = old.length === 0 ? `${node} has no DNS pod` : `${counted(old.length, 'DNS pod')} replaced`;

  return { kind: 'accepted', evidence };
}

function readyCount(pods: readonly DnsPod[]): number {
  return pods.filter(({ isReady }) => isReady).length;
}

async function awaitReplacement(
  { clock, signal }: StepContext,
  pod: DnsPod,
  whyNotReplaced: (pod: DnsPod) => Promise<string | undefined>,
): Promise<void> {
  const why = await pollUntil(
    () => whyNotReplaced(pod),
    (found) => found === undefined,
    { clock, signal, withinMs: POD_TIMEOUT_MS, pauseMs: POLL_MS },
  );
  if (why === undefined) return;

  const message = `the DNS pod ${pod.name} could not be replaced: ${why}`;
  const hint =
    'Until it is replaced, pods may fail to resolve external names. Run `ichor doctor` to find the cause, then `ichor apply` to try again.';

  // A blocked eviction has broken nothing.
  throw why === NOT_READY ? new BrokenError(message, { hint }) : new IchorError('failed', message, { hint });
}
