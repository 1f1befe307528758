/** Gathers the evidence about a cluster. It only reads, and goes on wherever something does not answer. */
import { optional } from '../../base/record.ts';
import type { Clock } from '../../base/system.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { readLog } from '../../observe/symptoms/problem.ts';
import type { WantedImage } from '../../images/drift.ts';
import { createLimiter } from '../../observe/discovery/concurrency-limit.ts';
import { nodeIn, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { readKubernetes } from './kubernetes.ts';
import { readNode } from './node.ts';
import { withoutSecrets } from './redact.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';

export interface GatherParts {
  readonly cluster: Cluster;
  readonly lifecycle: {
    status(
      signal: AbortSignal,
    ): Promise<{
      observation: Observation;
      plan: { readonly findings: readonly Finding[] };
      conditions: Evidence['conditions'];
    }>;
    readonly sessions: {
      talos(node: string, signal: AbortSignal): Promise<TalosNodeSession | undefined>;
      kubernetes(): KubernetesSession | undefined;
    };
  };
  readonly images: ReadonlyMap<string, WantedImage>;
  readonly clock: Clock;
  /** About this computer's own files. */
  readonly findings: readonly Finding[];
  /** Values that must not get into the evidence, besides those of the nodes' configs. */
  readonly secrets: readonly string[];
}

const PARALLEL = 32;
const CALL_MS = 10_000;

export async function gatherEvidence(parts: GatherParts, signal: AbortSignal): Promise<Evidence> {
  const { cluster, lifecycle, clock } = parts;
  const { observation, plan, conditions } = await lifecycle.status(signal);
  const [secrets, unread] = [[...parts.secrets], new Array<string>()];
  const sessions = new Map<string, TalosNodeSession>();
  const options = { signal, timeoutMs: CALL_MS };
  const limit = createLimiter(PARALLEL);
  const gatherNode = async (spec: NodeSpec, observed: NodeObservation): Promise<NodeEvidence> => {
    const known = knownOf(spec, observed, parts.images.get(spec.name));
    const isOpen = observed.reached.kind === 'secure' || observed.reached.kind === 'maintenance';
    const session = isOpen ? await lifecycle.sessions.talos(spec.name, signal) : undefined;
    if (session === undefined) return known;
    sessions.set(spec.name, session);
    const readings = await readNode({
      session,
      options,
      clock,
      isInMaintenance: observed.reached.kind === 'maintenance',
      isContainer: known.isContainer,
      onSecrets: (values) => secrets.push(...values),
      onUnread: (what, why) => unread.push(`${spec.name}: ${what}: ${why}`),
    });
    return { ...known, ...readings };
  };
  const nodes = await Promise.all(
    cluster.nodes.flatMap((spec) => {
      const observed = nodeIn(observation, spec.name);
      return observed === undefined ? [] : limit.run(() => gatherNode(spec, observed));
    }),
  );
  const session = observation.kubernetes.kind === 'read' ? lifecycle.sessions.kubernetes() : undefined;
  if (observation.kubernetes.kind === 'unread') unread.push(`Kubernetes: ${observation.kubernetes.why}`);
  const nodeNamed = (name: string): string =>
    nodes.find(({ facts }) => facts.kubernetesNode?.name === name)?.name ?? name;
  const kubernetes = await (session &&
    readKubernetes({
      session,
      signal,
      now: clock.now(),
      podLog: (node, pod) => limit.run(() => readPodLog(sessions.get(nodeNamed(node)), pod, options)),
      onUnread: (what, why) => unread.push(`Kubernetes: ${what}: ${why}`),
    }));
  const { host, port } = cluster.endpoint;
  const findings = [...plan.findings, ...parts.findings];
  const known = {
    cluster: cluster.name,
    at: clock.now(),
    endpoint: { host, port },
    ...optional('bundle', observation.bundle),
    ...optional('vip', cluster.network.vip),
  };
  return withoutSecrets(
    { v: 1, ...known, nodes, ...optional('kubernetes', kubernetes), findings, conditions, unread },
    secrets,
  );
}

function knownOf(spec: NodeSpec, { reached, facts }: NodeObservation, image: WantedImage | undefined): NodeEvidence {
  return {
    name: spec.name,
    isControlPlane: spec.role === 'controlplane',
    isContainer: isContainer(spec),
    wanted: {
      talos: spec.talos,
      platform: spec.platform,
      ...optional('address', wantedIp(spec)),
      ...optional('extensions', image?.extensions),
      ...optional('kernelArgs', image?.kernelArgs),
    },
    reached,
    facts: Object.fromEntries(
      Object.entries(facts).flatMap(([name, fact]) => (fact.kind === 'read' ? [[name, fact.value]] : [])),
    ),
  };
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
