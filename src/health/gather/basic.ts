/** Gathers the evidence of the cheap sources, mostly from answers that the observation and the health checks already have. */
import type { VolumeBackup } from '../../backup/volumes/port.ts';
import { groupBy } from '../../base/node-names.ts';
import { visibleText } from '../../base/visible-text.ts';
import { addonInstallOptions } from '../../catalog/features/addon.ts';
import { isContainer } from '../../catalog/platforms.ts';
import type { WantedImage } from '../../images/drift.ts';
import {
  NO_ETCD_HERE,
  valueOf,
  type Fact,
  type NodeObservation,
  type Observation,
} from '../../observe/facts/observation.ts';
import { identify } from '../../observe/inventory/inventory.ts';
import { powerMethodReports, whyMiswired } from '../../observe/inventory/power.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { readLeaderless, sinceApiRestart } from '../api-restart.ts';
import type { HealthInput, HealthNode } from '../check.ts';
import type { BackupEvidence, Evidence, NodeEvidence, NodeReadings } from '../evidence.ts';
import type { Expiry } from '../expiry.ts';
import { CHEAP_SOURCES } from '../sources.ts';
import { readSystemWorkloads } from './system-workloads.ts';
import { readNodeState, type NodeReading } from './node-state.ts';
import { readSpotChecks, spotCheckedNodes, withOtherNameServers } from './spot-checks.ts';
import { volumeId } from '../conditions/volumes-ready.ts';
import { formerAddress } from '../../observe/facts/node-moves.ts';
import { isNetwork, mediaOf } from '../../catalog/boot.ts';
import { isSilentMachine } from '../../observe/discovery/silences.ts';
import { readProtection, type DailyBackups } from './protection.ts';
import type { SecretResolver } from '../../secrets/reference.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { titleParts } from '../../kubernetes/addons/inventory.ts';
import { tunnelsOf } from '../../spec/lint/cni-ports.ts';
import { listingOnce } from '../../kubernetes/kinds/kind.ts';
import type { FactName } from '../needs.ts';
import { UnreadLog } from './unread-log.ts';
import { neededKinds, readKinds } from './needed-kinds.ts';
import { whyFactUnread, whyIncomplete } from '../../observe/facts/failed-reads.ts';
import { RULES } from '../rules/all.ts';
import { isNotPermitted } from '../../base/not-permitted.ts';

/** Backup and certificate data, read outside the nodes. */
export interface Upkeep {
  readonly backups?: BackupEvidence['listed'];
  /** The backups of etcd, if a summary was requested, whether or not a rule judges them. */
  readonly summarizedBackups?: BackupEvidence['listed'];
  /** Present in a summary of a cluster without backup settings. */
  readonly dailyBackups?: DailyBackups;
  /** A listing has run out of time. */
  readonly isStoreSlow?: boolean;
  /** Absent without the feature `volume-backup`. */
  readonly volumeBackups?: Fact<readonly VolumeBackup[]>;
  readonly certificates: readonly Expiry[];
}

/** What a view may choose about the reading of backups and certificates. */
export interface UpkeepRequest {
  /** Reads all of them, and not only those about which a rule may have something to say. */
  readonly isThorough?: boolean;
  /** Reads what the line on backups needs. */
  readonly isSummarized?: boolean;
  /** Lent by a caller that polls, so that what changes slowly is not read each time. */
  readonly cache?: UpkeepCache;
}

/** The times are those of the monotonic clock. */
export interface UpkeepCache {
  /** Has the store's credentials. */
  secrets?: SecretResolver;
  local?: { readonly at: number; readonly expiries: readonly Expiry[] };
  readonly nodes: Map<
    string,
    { readonly at: number; readonly boot: string | undefined; readonly expiries: readonly Expiry[] }
  >;
  volumes?: { readonly at: number; readonly listed: Fact<readonly VolumeBackup[]> };
}

export interface ObservedState extends Pick<
  Evidence,
  'conditions' | 'findings' | 'clusterFindings' | 'run' | 'kubernetesUpgrade' | 'closedWindows' | 'sealedNodes'
> {
  readonly observation: Observation;
  readonly upkeep?: Upkeep;
}

type Reading = Omit<NodeReading, 'session'> & { readonly now: number };

/** Continues past failed reads, and lists them under `unread` and `unreadFacts`. */
export async function gatherBasics(
  input: HealthInput,
  { observation, upkeep, ...observed }: ObservedState,
): Promise<Evidence> {
  const { cluster, signal } = input;
  const log = new UnreadLog(signal, { unread: cluster.running?.unread ?? [] });
  const readingOf = (name: string): Reading => ({
    options: { signal },
    onUnread: log.notesFor(name),
    now: observation.at,
  });
  const bindings = new Map(identify(cluster, observation).bindings.map((one) => [one.spec.name, one]));
  const sampled: readonly HealthNode[] = spotCheckedNodes(input);
  const nodes = input.nodes.map(async (node): Promise<readonly NodeEvidence[]> => {
    const { spec } = node;
    const { seen, conflict } = bindings.get(spec.name) ?? {};
    if (seen === undefined) return [];

    const methods = powerMethodReports(seen).filter(({ method }) => method !== 'proxmox');
    const miswired = whyMiswired({ spec, specs: cluster.nodes, observation }, methods)?.message;
    const state = await readNode(node, readingOf(spec.name), sampled.includes(node));

    return [
      {
        ...baseNodeEvidence(spec, seen, input.images.get(spec.name)),
        unreported: describeUnreportedFacts(seen),
        conflict,
        miswired,
        ...state,
      },
    ];
  });
  const reading = Promise.all(nodes).then((read) => withOtherNameServers(input, read.flat(), readingOf));
  const kubernetes = await readKubernetes(input, observation, reading, log);
  const protection = await readProtection(input, observation, upkeep, log);
  logObservedGaps(input, observation, log);
  log.mark('backups', whyFactUnread(upkeep?.backups));

  return {
    v: 1,
    cluster: cluster.name,
    at: observation.at,
    sources: CHEAP_SOURCES.filter((source) => source !== 'upkeep' || upkeep !== undefined),
    accessFlags: cluster.running?.flags,
    isTalosReader: cluster.running?.isReader || undefined,
    endpoint: { host: cluster.endpoint.host, port: cluster.endpoint.port },
    vip: cluster.network.vip,
    bundle: observation.bundle,
    nodes: await reading,
    kubernetes,
    whyNoKubernetes: whyApiIsDown(input),
    ...observed,
    pending: input.pending,
    missingObjects: observation.missingObjects && valueOf(observation.missingObjects),
    ...runningSoftware(input, observation),
    changedObjects: changedAddonObjects(observation),
    ...unfinishedWork(observation),
    backups: backupsOf(cluster, upkeep?.backups),
    ...protection,
    certificates: upkeep?.certificates ?? [],
    ...log.evidence,
  };
}

/** An API server that refuses limited credentials has answered. */
function whyApiIsDown({ kubernetes }: HealthInput): string | undefined {
  return kubernetes.kind === 'closed' && !isNotPermitted(kubernetes.why) ? kubernetes.why : undefined;
}

async function readNode(node: HealthNode, reading: Reading, isSampled: boolean): Promise<Partial<NodeReadings>> {
  if (node.kind !== 'open') return {};

  const source = { ...reading, session: node.session };
  const state = await readNodeState(source);
  if (!isSampled) return state;

  return { ...state, ...(await readSpotChecks({ ...source, mirrors: state.config?.mirrors ?? [] })) };
}

async function readKubernetes(
  { kubernetes, dns, signal }: HealthInput,
  observation: Observation,
  reading: Promise<readonly NodeEvidence[]>,
  log: UnreadLog,
): Promise<Evidence['kubernetes']> {
  if (kubernetes.kind !== 'open') return undefined;

  const { session } = kubernetes;
  const { at: now } = observation;
  const silentNodes = observation.nodes.flatMap(({ node, reached }) =>
    isSilentMachine(reached) ? nodeObjectName(node, observation) : [],
  );
  const list = listingOnce(session.objects, { signal });
  const [nodes, facts, objects] = await Promise.all([
    reading,
    readSystemWorkloads({ session, list, signal, log, silentNodes, now }, dns),
    readKinds(neededKinds(RULES, CHEAP_SOURCES), list, log),
  ]);

  // The Leases matter only just after an API server has restarted.
  const hasRestarted = nodes.some((node) => sinceApiRestart(node, now) !== undefined);
  const leaders = hasRestarted && (await log.read({ leaderless: readLeaderless(session, now, signal) }));

  return { ...facts, ...leaders, objects };
}

/** Logs the facts that the observation should have provided. */
function logObservedGaps({ kubernetes }: HealthInput, observation: Observation, log: UnreadLog): void {
  const { platform, flannel, missingObjects, failedReads = {} } = observation;
  const whyNoAddons = whyFactUnread(platform);
  const reasons: readonly (readonly [FactName, string | undefined])[] = [
    ['nodeObjects', whyFactUnread(observation.kubernetes)],
    ['missingObjects', whyFactUnread(missingObjects)],
    ['networkAgents', whyNoAddons],
    ['secondArgoCds', whyNoAddons],
    ['nodesOnFlannel', whyFactUnread(flannel) ?? whyNoAddons],
    ['versionOwners', failedReads.versionOwners],
    ['leftovers', failedReads.leftovers ?? failedReads.manifestsDue],
    ['stoppedWorkloads', failedReads.stoppedWork],
    ['clusterFindings', whyIncomplete(observation)],
  ];

  if (kubernetes.kind === 'closed') log.note(`Kubernetes: ${kubernetes.why}`);
  for (const [name, why] of reasons) {
    if (kubernetes.kind === 'closed') log.mark(name, why);
    else if (why !== undefined) log.add(name, why);
  }

  // The observations of a waiting run leave the add-ons out.
  if (platform === undefined) log.mark('networkAgents', 'they were not observed');
}

function baseNodeEvidence(
  spec: NodeSpec,
  { reached, facts }: NodeObservation,
  image: WantedImage | undefined,
): NodeEvidence {
  const encrypted = spec.volumes.filter(({ encryption }) => encryption !== undefined).map(volumeId);
  return {
    name: spec.name,
    isControlPlane: spec.role === 'controlplane',
    isContainer: isContainer(spec),
    wanted: {
      talos: spec.talos,
      kubernetes: spec.kubernetes,
      platform: spec.platform,
      address: wantedIp(spec),
      extensions: image?.extensions,
      encrypted: encrypted.length > 0 ? encrypted : undefined,
      kernelArgs: image?.kernelArgs,
      keepsBootMedium: keepsBootMedium(spec) || undefined,
      bootsFrom: bootsFrom(spec).length > 0 ? bootsFrom(spec) : undefined,
    },
    reached,
    facts: Object.fromEntries(
      Object.entries(facts).flatMap(([name, fact]) => (fact.kind === 'read' ? [[name, fact.value]] : [])),
    ),
  };
}

function bootsFrom({ boot, power, proxmox }: NodeSpec): readonly ('drive' | 'network')[] {
  const media = mediaOf(boot, power?.netboot === true);
  const hasDrive = media.includes('usb') || (media.includes('iso') && proxmox?.api === undefined);

  return [...(hasDrive ? (['drive'] as const) : []), ...(media.some(isNetwork) ? (['network'] as const) : [])];
}

function keepsBootMedium({ boot, proxmox }: NodeSpec): boolean {
  return proxmox !== undefined || mediaOf(boot).some((medium) => ['usb', 'iso', 'redfish'].includes(medium));
}

/** Describes which facts in the `ichor status` table the node failed to report. */
function describeUnreportedFacts({ reached, facts }: NodeObservation): readonly string[] {
  if (reached.kind !== 'secure') return [];

  const shown = {
    'the stage': facts.stage,
    'the Talos version': facts.talos,
    etcd: facts.etcd,
    'the system disk': facts.systemDisk,
  };
  const missing = Object.entries(shown).flatMap(([what, fact]) =>
    fact.kind === 'unread' && fact.why !== NO_ETCD_HERE ? [{ what, why: fact.why }] : [],
  );

  return [...groupBy(missing, ({ why }) => why)].map(
    ([why, all]) => `${all.map(({ what }) => what).join(', ')} (${why})`,
  );
}

function runningSoftware(
  { cluster }: HealthInput,
  { platform, versionOwners }: Observation,
): Pick<Evidence, 'networkAgents' | 'cniTunnels' | 'secondArgoCds' | 'versionOwners'> {
  const { networkAgents, secondArgoCds } = (platform && valueOf(platform)) ?? {};

  return {
    networkAgents,
    cniTunnels: tunnelsOf(cluster.network.cni),
    secondArgoCds,
    versionOwners,
  };
}

function changedAddonObjects({ platform }: Observation): Evidence['changedObjects'] {
  const addons = (platform && valueOf(platform))?.addons ?? [];
  const changed = addons.flatMap(({ name, title, digest, missing, editedObjects = [] }) => {
    const addon = { name, product: titleParts(title).product.toLowerCase() };
    return [
      // An install that has not finished lacks objects too.
      ...(digest === undefined ? [] : missing).map((object) => ({ object, addon })),
      ...editedObjects.map((object) => ({ object, addon, editedBy: 'somebody' })),
    ];
  });

  return changed.length === 0 ? undefined : changed;
}

function unfinishedWork(observation: Observation): Pick<Evidence, 'leftovers' | 'stoppedWorkloads' | 'nodesOnFlannel'> {
  const stoppedWorkloads = Object.keys(observation.stoppedWork?.workloads ?? {}).map(visibleText);
  const left = {
    leftovers: leftoversIn(observation),
    stoppedWorkloads: stoppedWorkloads.length > 0 ? stoppedWorkloads : undefined,
  };
  const flannel = observation.flannel && valueOf(observation.flannel);
  if (flannel?.begun === undefined) return left;

  return { ...left, nodesOnFlannel: Object.keys(flannel.nodes).filter((node) => flannel.nodes[node] === 'pods') };
}

function leftoversIn({
  nodes,
  suspendedBudgets = [],
  pausedGitOps = [],
  areManifestsDue,
}: Observation): readonly string[] {
  return [
    ...suspendedBudgets.map(({ namespace, name }) => `the PodDisruptionBudget ${namespace}/${name} is suspended`),
    ...pausedGitOps.map(({ object }) => `${object} is paused`),
    ...(areManifestsDue ? ["Talos's manifests have changed, but their objects have not been updated"] : []),
    ...nodes
      .filter((seen) => formerAddress(seen) !== undefined)
      .map(({ node }) => `the move of ${node} has not finished`),
    ...nodes.flatMap(({ node, facts }) => [
      ...(valueOf(facts.kubernetesNode)?.areGatesDue ? [`the gates have not passed since ${node} was disrupted`] : []),
      ...(valueOf(facts.config)?.rebuiltFor ? [`the rebuild of ${node} has not finished`] : []),
    ]),
  ];
}

function backupsOf({ backup, features }: Cluster, listed: Upkeep['backups']): BackupEvidence | undefined {
  const hasJob = features.some(({ name, options }) => name === 'etcd-backup' && addonInstallOptions(options));
  return backup && listed && { maxAgeMs: backup.maxAgeMs, hasJob, listed };
}
