/** Spreads DNS pods that a run has left on one node. They gather there in a new cluster and by drains, and Kubernetes never moves them. */
import { messageOf } from '../../../base/errors.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import { readDnsServers } from '../../../health/cluster-dns.ts';
import { podToMove, readDnsPlacement, type DnsPlacement } from '../../../health/dns-placement.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import { uncordon } from '../precautions/uncordon.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Run } from './operation.ts';

/** The wait is this long because the new pod's node must pull the image first. */
const TIMEOUT_MS = 2 * 60_000;
const POLL_MS = 1_000;

/** Returns true if the run has taken a node down or has brought one in. */
export function mayHaveGatheredDns({ progress }: Run): boolean {
  const steps = progress.outcomes.flatMap(({ kind, step }) => (kind === 'done' ? step : []));

  return uncordon.among(steps).length > 0 || steps.some(takesDownOrJoins);
}

function takesDownOrJoins(step: Step): boolean {
  const { takesNodeDown, milestone } = traitsOf(step);

  return takesNodeDown === true || milestone === 'joins';
}

/** Returns the nodes that the run has stopped and not brought back. Kubernetes may still call them Ready. */
function stoppedNodes({ progress }: Run): ReadonlySet<string> {
  const stopped = new Set<string>();
  for (const { kind, step } of progress.outcomes) {
    if (step.node === undefined) continue;

    const { outage, leavesCluster, milestone } = traitsOf(step);
    if (kind === 'done' && (outage === 'stop' || leavesCluster === true)) stopped.add(step.node);
    else if (milestone === 'joins') stopped.delete(step.node);
  }

  return stopped;
}

/** Call it once the run has succeeded. A failure is only reported, since the cluster works either way. */
export async function spreadDns(run: Run): Promise<void> {
  const session = run.parts.tools.kubernetes?.();
  const stopped = stoppedNodes(run);
  const hasApi = run.parts.cluster.nodes.some(({ name, role }) => role === 'controlplane' && !stopped.has(name));
  if (session === undefined || !hasApi) return;

  const why = await moveOnePod(run, session, stopped).catch(messageOf);
  run.signal.throwIfAborted();
  if (why !== undefined)
    run.request.onNote?.(`DNS may still depend on one node: ${why}. \`ichor status\` shows what to do.`);
}

/** Returns the reason if the pods should have been spread, and are not. */
async function moveOnePod(
  run: Run,
  session: KubernetesSession,
  stopped: ReadonlySet<string>,
): Promise<string | undefined> {
  const { parts: deps, input, progress, request, signal } = run;
  const { objects } = session;
  const [{ servers }, nodes] = await Promise.all([
    readDnsServers(objects, undefined, signal),
    session.nodes({ signal }),
  ]);
  const read = (): Promise<DnsPlacement | undefined> => readDnsPlacement(objects, servers, nodes, signal);
  const before = await read();
  const pod = before && podToMove(before);
  if (before === undefined || pod === undefined) return undefined;

  // The scheduler might choose a machine that is off, or the remaining pods might be on one.
  if ([pod.node, ...before.freeNodes].some((node) => stopped.has(node ?? ''))) return undefined;

  // A resumed run may have had no step, and so no Lease.
  await deps.lease?.acquire(input.observation, signal);
  request.onNote?.(`All DNS pods are running on ${pod.node}. Moving one to another node …`);
  const answer = await objects.evict({ namespace: before.namespace, name: pod.name, uid: pod.uid }, { signal });
  if ('why' in answer) return answer.why;

  // That warning's advice names the evicted pod.
  progress.causes = (progress.causes ?? []).filter(({ rule }) => rule !== 'dns-on-one-node');
  const deadline = monotonic(deps.clock) + TIMEOUT_MS;

  while (monotonic(deps.clock) < deadline) {
    await sleep(deps.clock, POLL_MS, signal);
    const ready = (await read())?.pods.filter(({ isReady, uid }) => isReady && uid !== pod.uid) ?? [];
    if (ready.length < before.pods.length) continue;
    return ready.some(({ node }) => node !== pod.node) ? undefined : `the new pod runs on ${pod.node} too`;
  }

  return 'the new pod is not ready after 2 minutes';
}
