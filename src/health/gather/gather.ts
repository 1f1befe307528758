/** Adds the sources that only the doctor reads to the evidence of `status`. It only reads, and goes on wherever something does not answer. */
import { optional } from '../../base/record.ts';
import type { Clock } from '../../base/system.ts';
import { readLog } from '../../observe/symptoms/problem.ts';
import { createLimiter } from '../../observe/discovery/concurrency-limit.ts';
import type { Finding } from '../../spec/finding.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { readKubernetes } from './kubernetes.ts';
import { readNode } from './node.ts';
import { withoutSecrets } from './redact.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { messageOf } from '../../base/errors.ts';
import { DOCTOR_SOURCES } from '../sources.ts';

export interface GatherParts {
  readonly sessions: {
    talos(node: string, signal: AbortSignal): Promise<TalosNodeSession | undefined>;
    kubernetes(): KubernetesSession | undefined;
  };
  readonly clock: Clock;
  /** About this computer's own files. */
  readonly findings: readonly Finding[];
  /** Values that must not get into the evidence, besides those of the nodes' configs. */
  readonly secrets: readonly string[];
}

const PARALLEL = 32;
const CALL_MS = 10_000;

/** The result has no secrets, so it can be written to a report. */
export async function gatherEvidence(basics: Evidence, parts: GatherParts, signal: AbortSignal): Promise<Evidence> {
  const { clock } = parts;
  const [secrets, unread] = [[...parts.secrets], [...basics.unread]];
  const onUnread =
    (place: string) =>
    (what: string, reason: unknown): void => {
      signal.throwIfAborted();
      unread.push(`${place}: ${what}: ${messageOf(reason)}`);
    };
  const sessions = new Map<string, TalosNodeSession>();
  const options = { signal, timeoutMs: CALL_MS };
  const limit = createLimiter(PARALLEL);
  const gatherNode = async (known: NodeEvidence): Promise<NodeEvidence> => {
    const isOpen = known.reached.kind === 'secure' || known.reached.kind === 'maintenance';
    const session = isOpen ? await parts.sessions.talos(known.name, signal) : undefined;
    if (session === undefined) return known;
    sessions.set(known.name, session);
    const readings = await readNode({
      session,
      options,
      clock,
      isInMaintenance: known.reached.kind === 'maintenance',
      isContainer: known.isContainer,
      onSecrets: (values) => secrets.push(...values),
      onUnread: onUnread(known.name),
    });
    return { ...known, ...readings };
  };
  const nodes = await Promise.all(basics.nodes.map((known) => limit.run(() => gatherNode(known))));
  const session = parts.sessions.kubernetes();
  const nodeNamed = (name: string): string =>
    nodes.find(({ facts }) => facts.kubernetesNode?.name === name)?.name ?? name;
  const kubernetes = basics.kubernetes &&
    session && {
      ...basics.kubernetes,
      ...(await readKubernetes({
        session,
        signal,
        now: clock.now(),
        podLog: (node, pod) => limit.run(() => readPodLog(sessions.get(nodeNamed(node)), pod, options)),
        onUnread: onUnread('Kubernetes'),
      })),
    };
  const findings = [...basics.findings, ...parts.findings];
  return withoutSecrets(
    { ...basics, sources: DOCTOR_SOURCES, nodes, ...optional('kubernetes', kubernetes), findings, unread },
    secrets,
  );
}

const POD_LOG_LINES = 15;

async function readPodLog(
  session: TalosNodeSession | undefined,
  pod: string,
  options: { readonly signal: AbortSignal },
): Promise<readonly string[]> {
  if (session === undefined) return [];
  const containers = (await session.containers(options).catch(() => [])).filter(
    (one) => one.pod === pod && one.id !== pod,
  );
  const source = { session, options, services: [] };
  const logs = await Promise.all(
    containers.map(({ id }) => readLog(source, { id, namespace: 'k8s.io', tailLines: POD_LOG_LINES })),
  );
  // The runtime writes time and stream before each line.
  return logs.flat().map((line) => line.replace(/^\S+ std(out|err) [FP] ?/, ''));
}
