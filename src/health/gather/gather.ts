/** Adds the doctor-only sources to the evidence of `status`, continuing past failed reads. Only the probe writes anything. */
import pLimit from 'p-limit';
import { onceFor } from '../../base/once.ts';
import type { Clock } from '../../base/system.ts';
import { withReadCache } from '../../observe/observer/cached-session.ts';
import type { Finding } from '../../spec/finding.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { Evidence, KubernetesEvidence, NodeEvidence } from '../evidence.ts';
import type { KubernetesSource } from './kubernetes.ts';
import { readNode } from './node.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import { keyOf } from '../needs.ts';
import type { Rule } from '../rule.ts';
import { DOCTOR_SOURCES } from '../sources.ts';
import { runProbe, type Probe } from '../pod-probe/probe.ts';
import { nodeObjectOf, ipsOf, isUp, serviceOf } from '../search.ts';
import { createLists } from './lists.ts';
import { readCorefileEdit } from './corefile.ts';
import { readObjects } from './objects.ts';
import { readPodLog } from './pod-logs.ts';
import { isSilentMachine } from '../../observe/discovery/silences.ts';
import { readLargestFolders } from './largest-folders.ts';
import { probeFaults } from '../pod-probe/comparison.ts';
import { recordOtherFaults } from '../pod-probe/failure-record.ts';
import { UnreadLog } from './unread-log.ts';
import { neededKinds, readKinds } from './needed-kinds.ts';
import { RULES } from '../rules/all.ts';

export interface GatherOptions {
  readonly sessions: {
    talos(node: string, signal: AbortSignal, isJustSeen?: boolean): Promise<TalosNodeSession | undefined>;
    kubernetes(): KubernetesSession | undefined;
  };
  readonly clock: Clock;
  /** The rules whose kinds are listed. Default: all. */
  readonly rules?: readonly Rule[];
  /** Findings about local files. */
  readonly findings: readonly Finding[];
  /** Receives the secrets in the nodes' configs, for the redactor. */
  readonly onSecrets: (values: readonly string[]) => void;
  /** Does not measure the folders of a full disk, which makes the node visit every file. */
  readonly skipsFolderSizes?: boolean;
  /** The settings of the pod network probe. Absent if the probe should not run. */
  readonly probe?: Pick<Probe, 'name' | 'image' | 'nameServers' | 'onLeftover'>;
}

const PARALLEL = 32;
const CALL_MS = 10_000;

interface GatherContext extends GatherOptions {
  readonly basics: Evidence;
  readonly clusterIps: ReadonlySet<string>;
  readonly silentIps: ReadonlySet<string>;
  /** All readers of a node share one session with its answers. */
  readonly sessionOf: (node: string) => Promise<TalosNodeSession | undefined>;
  readonly signal: AbortSignal;
  readonly log: UnreadLog;
}

/** The result is not redacted, since rules compare addresses and names that may be secret. */
export async function gatherEvidence(
  basics: Evidence,
  gatherOptions: GatherOptions,
  signal: AbortSignal,
): Promise<Evidence> {
  const log = new UnreadLog(signal, basics);
  const opened = new Map<string, Promise<TalosNodeSession | undefined>>();
  const gathering: GatherContext = {
    ...gatherOptions,
    basics,
    clusterIps: clusterIpsOf(basics),
    silentIps: silentIpsOf(basics),
    sessionOf: (node) =>
      onceFor(opened, node, async () => {
        const session = await gatherOptions.sessions.talos(node, signal);
        return session && withReadCache(session);
      }),
    signal,
    log,
  };
  const limit = pLimit(PARALLEL);

  // Read both concurrently, so that the nodes' TCP tables show the API server's calls to the kubelets.
  const [nodes, kubernetes] = await Promise.all([
    Promise.all(basics.nodes.map((known) => limit(() => gatherNode(known, gathering)))),
    gatherKubernetes(gathering),
  ]);
  const probe = await gatherProbe(gathering);
  const sources = [
    ...new Set([...DOCTOR_SOURCES, ...basics.sources, ...(probe === undefined ? [] : ['probe' as const])]),
  ];
  const findings = [...basics.findings, ...gatherOptions.findings];

  return {
    ...basics,
    sources,
    nodes,
    ...(kubernetes !== undefined && { kubernetes }),
    ...(probe !== undefined && { probe }),
    findings,
    ...log.evidence,
  };
}

function clusterIpsOf({ nodes, vip }: Evidence): ReadonlySet<string> {
  return new Set([vip ?? [], ...nodes.flatMap((node) => [ipsOf(node), node.wanted.address ?? []])].flat());
}

function silentIpsOf({ nodes }: Evidence): ReadonlySet<string> {
  return new Set(
    nodes.flatMap(({ reached }) => (reached.kind === 'unreachable' && isSilentMachine(reached) ? reached.tried : [])),
  );
}

async function gatherNode(
  known: NodeEvidence,
  { sessionOf, clusterIps, silentIps, signal, clock, onSecrets, log, skipsFolderSizes }: GatherContext,
): Promise<NodeEvidence> {
  const isInMaintenance = known.reached.kind === 'maintenance';
  const session = isUp(known) || isInMaintenance ? await sessionOf(known.name) : undefined;
  if (session === undefined) return known;

  const options = { signal, timeoutMs: CALL_MS };
  const { isContainer, name, config, vitals } = known;
  const source = { session, options, clock, isInMaintenance, isContainer, vitals, mirrors: config?.mirrors ?? [] };
  const reading = { ...source, clusterIps, silentIps, onSecrets, onUnread: log.notesFor(name) };
  const node = { ...known, ...(await readNode(reading)) };

  return isInMaintenance || skipsFolderSizes === true
    ? node
    : { ...node, ...(await readLargestFolders(node, reading, signal)) };
}

async function gatherKubernetes({
  basics,
  sessions,
  sessionOf,
  signal,
  clock,
  log,
  rules = RULES,
}: GatherContext): Promise<KubernetesEvidence | undefined> {
  const session = sessions.kubernetes();
  if (basics.kubernetes === undefined || session === undefined) return undefined;

  const options = { signal, timeoutMs: CALL_MS };
  const limit = pLimit(PARALLEL);
  const logs = new Map<string, ReturnType<typeof readPodLog>>();
  const source: KubernetesSource = {
    session,
    signal,
    now: clock.now(),
    silentNodes: basics.nodes.flatMap(({ name, reached, facts }) =>
      isSilentMachine(reached) ? nodeObjectOf({ name, facts }) : [],
    ),
    ...createLists(session.objects, options),
    podLog(name, pod) {
      const node = basics.nodes.find((one) => isUp(one) && nodeObjectOf(one) === name);
      return onceFor(logs, pod, () =>
        limit(async () => readPodLog(node && (await sessionOf(node.name)), pod, options)),
      );
    },
    log,
  };
  const plane = basics.nodes.find((node) => node.isControlPlane && isUp(node));
  const known = basics.kubernetes.objects ?? {};
  const kinds = neededKinds(rules, DOCTOR_SOURCES).filter((kind) => !(keyOf(kind) in known));
  const [facts, edit, objects] = await Promise.all([
    readObjects(source),
    log.read({ corefileEdit: readCorefileEdit(session.objects, async () => plane && sessionOf(plane.name), options) }),
    readKinds(kinds, source.list, log),
  ]);

  return { ...basics.kubernetes, ...facts, ...edit, objects: { ...known, ...objects } };
}

async function gatherProbe({ probe, basics, sessions, clock, signal, log }: GatherContext): Promise<Evidence['probe']> {
  const server = sessions.kubernetes()?.objects;
  if (probe === undefined || server === undefined) return undefined;

  const nodes = basics.nodes.flatMap((node) => {
    // Check the kubelet too, since a Node stays Ready for a while after its kubelet stops.
    const hasKubelet = serviceOf(node, 'kubelet')?.health === 'healthy';
    if (hasKubelet && node.facts.kubernetesNode?.ready === true) return node.facts.kubernetesNode.name;
    log.notesFor(node.name)('pod test', 'the node is not ready');
    return [];
  });

  if (nodes.length === 0) return undefined;

  const results = await runProbe({ ...probe, server, podLog: sessions.kubernetes()?.podLog, nodes, clock, signal });
  const stuck = results.flatMap(({ kind, node }) => (kind === 'stuck' ? { node, test: 'start', what: 'start' } : []));

  // A record that cannot be written must not hide the failure itself.
  await recordOtherFaults(server, [...probeFaults([], results), ...stuck], signal).catch(() => signal.throwIfAborted());

  return results;
}
