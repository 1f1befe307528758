/** Adds what a wipe would erase on each node whose service keeps failing. The plan of a reset asks the same code. */
import { messageOf } from '../../base/errors.ts';
import { findProblems } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { readLoad } from '../../kubernetes/drain/load.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { dataOnEphemeral } from '../../lifecycle/core/index.ts';
import type { Observation } from '../../observe/facts/observation.ts';

const LIST_MS = 10_000;

export async function withWipeCosts(
  evidence: Evidence,
  observation: Observation,
  session: KubernetesSession | undefined,
  signal: AbortSignal,
): Promise<Evidence> {
  if (session === undefined || evidence.kubernetes === undefined) return evidence;

  const failing = findProblems(evidence).flatMap(([{ rule, renews = rule.renews, node }]) =>
    renews === undefined ? [] : [node],
  );
  if (failing.length === 0) return evidence;

  try {
    const load = await readLoad(session, { signal, timeoutMs: LIST_MS });
    const nodes = evidence.nodes.map((node) =>
      failing.includes(node.name) ? { ...node, dataOnEphemeral: dataOnEphemeral(node.name, load, observation) } : node,
    );
    return { ...evidence, nodes };
  } catch (reason) {
    signal.throwIfAborted();
    return { ...evidence, unread: [...evidence.unread, `Kubernetes: PVCs: ${messageOf(reason)}`] };
  }
}
