/** Assembles everything that a command needs to work on a cluster. This is the only file that chooses implementations for the ports. */
import { hostname } from 'node:os';
import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { wantedImages } from '../../images/node-image.ts';
import { createServerInspector } from '../../kubernetes/inspect-server.ts';
import { createSocketKubernetesConnector } from '../../kubernetes/sockets.ts';
import type { EventSink } from '../../lifecycle/core/index.ts';
import { createLifecycle, type Lifecycle, type LifecycleDeps } from '../../lifecycle/lifecycle.ts';
import { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import { digestOfBundle } from '../../observe/machine-config/digest.ts';
import { createOlderForms, renderAll, type OpenedSecrets } from '../../observe/machine-config/render-nodes.ts';
import { mayHavePlainVar, sampleValues } from '../../spec/node-features.ts';
import { defaultsOf } from '../../observe/machine-config/talos-defaults.ts';
import type { WantedConfig } from '../../observe/machine-config/wanted-config.ts';
import { withEffectiveNetwork } from '../../render/configured.ts';
import type { RenderedNode } from '../../render/renderer.ts';
import type { PendingBundle } from '../../secrets/bundle.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster, RebootMode } from '../../spec/model.ts';
import type { SnapshotStore } from '../../store/snapshots.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { openDailyBackups } from '../backups/daily-store.ts';
import { listKnownBackups } from '../backups/last-place.ts';
import { withSimulatedKept, writeKeptSecrets } from '../backups/kept-secrets.ts';
import { openVolumeBackups } from '../backups/volume-backups.ts';
import { newestBundleCopy } from '../credentials/bundle-copies.ts';
import type { PreparedRotation } from '../credentials/rotation.ts';
import { backupRecipients } from '../credentials/secrets.ts';
import { readUpkeep } from '../diagnosis/upkeep.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import { openAccess, withDnsNames, type At } from '../nodes/access.ts';
import { refuseErrors } from '../project/cluster-file.ts';
import { openFeatures, sampleFeatures, uncomparedSamples } from '../project/features.ts';
import { gitHistories } from '../project/git-history.ts';
import { manifestFindings } from '../project/own-manifests.ts';
import { verifySome } from '../project/verify.ts';
import { addonsOfSimulation, addonSources, apiAccess } from './addon-sources.ts';
import { declaredCommands, declaredGates } from './gates.ts';
import { openPower } from './power.ts';
import { openMachines } from './proxmox.ts';
import { learnClusterSecrets, resolverOf } from '../credentials/references.ts';
import type { SecretResolver } from '../../secrets/reference.ts';
import { variablesIn } from '../../spec/patch-variables.ts';
import { openBootServers } from './boot-servers.ts';
import { planHeadline } from '../views/plan-outcomes.ts';
import type { Silences } from '../../observe/discovery/silences.ts';
import { withKeptPlainVar } from '../../lifecycle/core/index.ts';
import type { SharedReads } from '../../observe/discovery/shared-reads.ts';
import { isNewBundle } from '../credentials/new-bundle.ts';
import { bundleUse } from '../../store/unused-bundles.ts';

/** Number of nodes that are contacted at the same time. */
const PARALLEL = 32;

export interface SessionRequest {
  readonly cluster: Cluster;
  /** A `PendingBundle` is still being generated. No config is sent until it is complete. */
  readonly bundle: SecretsBundle | PendingBundle;
  /** True if the bundle is temporary and nothing is sent. No other secret is opened then. */
  readonly isThrowaway?: boolean;
  /**
   * How configs are used. `samples`: rendered with sample secrets only. `compared` (default): rendered with real secrets. `checked`: also
   * validated. `sent`: short-lived secrets are fetched too.
   */
  readonly configs?: 'samples' | 'compared' | 'checked' | 'sent';
  /** Receives the config validation's findings before any error is thrown. */
  readonly onFindings?: (findings: readonly Finding[]) => void;
  readonly environment: Environment;
  /** The command that the user would rerun, such as `ichor apply`. */
  readonly command: string;
  readonly at?: readonly At[];
  readonly confirmed?: readonly string[];
  /** If true, also removes node settings that never came from the cluster file. */
  readonly prunes?: boolean;
  /** Replaces each node's `rebootMode` in the calls of this run. */
  readonly rebootMode?: RebootMode;
  readonly sink?: EventSink;
  /** Set to false to keep events out of the journal, which a polling service would fill. */
  readonly isJournaled?: boolean;
  /** Does not compare the checkout with the cluster's commits. That takes many Git processes, and says nothing of health. */
  readonly skipsGit?: boolean;
  /** Shared by all sessions of a command that only reads. A run must have none, since it waits for nodes to return. */
  readonly silences?: Silences;
  /** Likewise only for a command that reads. */
  readonly sharedReads?: SharedReads;
  readonly onNode?: LifecycleDeps['onNode'];
  readonly rotation?: PreparedRotation;
}

export async function openLifecycle(host: Host, request: SessionRequest): Promise<Lifecycle> {
  const { cluster } = request;
  const environment = withDnsNames(request.environment, cluster);
  const bundle = 'draft' in request.bundle ? request.bundle.draft : request.bundle;
  const { way, credentials } = await openAccess(host, { ...request, bundle, environment });
  const resolver = resolverOf(host, cluster);
  if (environment.simulated === undefined && request.isThrowaway !== true)
    await learnClusterSecrets(host, cluster, resolver);
  const reach = new NodeSessions(way);
  const configs = await configsOf(host, request, reach, resolver).catch((reason: unknown) => {
    reach.close();
    throw reason;
  });
  const machines = openMachines(host, cluster, environment);

  // Skip gates in a simulation: they query real services, which know nothing about simulated machines.
  const gates = environment.simulated === undefined ? declaredGates(host, cluster) : undefined;
  if (gates === undefined && (cluster.gates ?? []).length > 0 && !/^ichor (status|plan)/.test(request.command))
    host.say('The HTTP checks and commands under `gates:` are not run for simulated machines.');
  const kubernetes = environment.ports?.kubernetes ?? createSocketKubernetesConnector(environment);
  const { caPem } = credentials.kubernetes;
  const connections = { talos: way.connector, talosCredentials: credentials.talos, kubernetes, caPem };

  return createLifecycle({
    ...way,
    rotation: request.rotation && { ...request.rotation, ...connections },
    cluster: withSimulatedKept(withEffectiveNetwork(cluster), environment.simulated),
    reach,
    machines,
    powerOf: openPower(host, { cluster, clusterId: bundle.cluster.id, environment, machines }),
    bootServers: openBootServers(environment, { name: cluster.name, id: bundle.cluster.id }),
    ...bundleDeps(host, request),
    ...configs,
    images: wantedImages(cluster),
    addonSources:
      environment.simulated === undefined
        ? addonSources(host, cluster, (target) => apiAccess(environment, target, credentials.kubernetes), resolver)
        : addonsOfSimulation(host, cluster, environment.simulated),
    gitHistory: request.skipsGit === true ? undefined : gitHistories(host),
    headlineOf: (plan, observation) => planHeadline({ plan, cluster, observation }),
    kubernetes,
    kubernetesCredentials: credentials.kubernetes,
    inspectServer: createServerInspector({ ...environment, caPem }),
    digest: digestOfBundle(bundle),
    parallel: PARALLEL,
    minPauseMs: environment.minPauseMs,
    runId: Buffer.from(host.random.bytes(8)).toString('hex'),
    ...eventDeps(host, request),
    notes: environment.store.notes(cluster.name),
    ...(gates === undefined
      ? { isSimulated: environment.simulated !== undefined }
      : { gates, gateCommands: declaredCommands(host, cluster) }),
    writeKept: (secrets) => writeKeptSecrets(host, { cluster, simulated: environment.simulated }, secrets),
    snapshots: openSnapshots(host, request, bundle),
    listBackups: (signal) => listKnownBackups({ ...host, signal }, cluster, environment),
    volumeBackups: openVolumeBackups(host, cluster, environment),
    locks: environment.store.locks,
    owner: { pid: process.pid, host: hostname(), since: wallClock.now(), command: request.command },
    confirmed: request.confirmed ?? [],
    rebootMode: request.rebootMode,
    prunes: request.prunes === true,
  });
}

function eventDeps(
  host: Host,
  request: SessionRequest,
): Pick<LifecycleDeps, 'redactor' | 'sink' | 'onNode' | 'journal' | 'isJournaled' | 'onJournalFailure'> {
  const { store } = request.environment;
  return {
    redactor: host.redactor,
    sink: request.sink ?? (() => {}),
    onNode: request.onNode,
    journal: store.journal,
    // Do not journal read-only commands in a shared store: it keeps only a few runs, and they would evict the real ones.
    isJournaled: request.isJournaled ?? !(store.isShared && /^ichor (status|plan|doctor)/.test(request.command)),
    onJournalFailure: (why) =>
      sayWarning(host, `the journal could not be written (${why}); the run continues without it`),
  };
}

/** Loads the backup writer on first use: most runs save nothing. */
function openSnapshots(host: Host, request: SessionRequest, bundle: SecretsBundle): SnapshotStore {
  return {
    async save(chunks, occasion) {
      const { takeAutomaticCopy } = await import('../backups/take-backup.ts');
      return takeAutomaticCopy(host, { ...request, bundle }, chunks, occasion);
    },
    daily: request.isThrowaway === true ? undefined : openDailyBackups(host, { ...request, bundle }),
    obstacle: () =>
      backupRecipients(host, request.cluster).then(
        () => undefined,
        (reason: unknown) => (reason instanceof IchorError && reason.code === 'refused' ? reason : undefined),
      ),
  };
}

function bundleDeps(
  host: Host,
  request: SessionRequest,
): Pick<LifecycleDeps, 'hasNewSecrets' | 'bundleAge' | 'bundle' | 'findBundleCopy' | 'readUpkeep'> {
  const { bundle, isThrowaway } = request;
  if ('draft' in bundle || isThrowaway === true) return { hasNewSecrets: true };

  const use = bundleUse(request.environment.stateFolder, bundle.cluster.id);

  return {
    hasNewSecrets: false,
    bundleAge: {
      isNew: () => isNewBundle(host, request, bundle),
      isUnused: () => use.isUnused(),
      markUsed: () => use.markUsed(),
    },
    // A bundle that comes from a node needs no comparison with the nodes.
    ...(request.cluster.running === undefined && { bundle, findBundleCopy: () => newestBundleCopy(request) }),
    readUpkeep: (observation, signal, wanted) =>
      readUpkeep({ ...host, signal }, { ...request, bundle }, observation, wanted),
  };
}

async function configsOf(
  host: Host,
  request: SessionRequest,
  reach: NodeSessions,
  resolver: SecretResolver,
): Promise<Pick<LifecycleDeps, 'rendered' | 'secretsMade' | 'variables' | 'samples'>> {
  const { cluster, bundle } = request;
  if (cluster.running !== undefined) return { rendered: runningConfigs(cluster), variables: [] };

  // Simulated machines get no real secret.
  const usesSamples =
    request.environment.simulated !== undefined || request.isThrowaway === true || request.configs === 'samples';

  // With `samples` nothing is sent, so the user need not hear of them.
  const { features, ephemeral } = usesSamples
    ? sampleFeatures(
        request.configs === 'samples' ? { ...host, say: () => undefined, onWarning: undefined } : host,
        cluster,
      )
    : await openFeatures(host, cluster, { fetchesEphemeral: request.configs === 'sent', resolver });

  // Scans for a new cluster's machines while another thread generates its keys. Waits for the scan, because rendering configs would block the
  // handling of replies.
  if ('draft' in bundle) await reach.searchAhead(host.signal);
  const secrets = { bundle: 'draft' in bundle ? bundle.draft : bundle, features };
  const configs = renderAll(cluster, secrets);

  // A partial check is enough, since each machine validates its own config before applying it.
  if (request.configs === 'checked' || request.configs === 'sent') {
    const findings = [...verifySome(cluster, configs, secrets), ...manifestFindings(host, cluster)];
    request.onFindings?.(findings);
    refuseErrors(cluster.file, findings);
  }

  const uncompared = request.environment.simulated === undefined ? ephemeral : uncomparedSamples(cluster);
  const rendered = wantedConfigs(configs, { cluster, secrets, ephemeral: uncompared });
  const variables = usesSamples
    ? []
    : [...variablesIn(features).values()].filter((value) => !ephemeral.includes(value));
  if (!('draft' in bundle)) return { rendered, variables, samples: usesSamples ? sampleValues(cluster) : [] };

  const secretsMade = bundle.whole.then((whole) => {
    const made = { bundle: whole, features };
    for (const [node, config] of wantedConfigs(renderAll(cluster, made), { cluster, secrets: made, ephemeral }))
      rendered.set(node, config);
  });

  // Avoid an unhandled rejection. The step that sends a config reports the failure.
  secretsMade.catch(() => undefined);
  return { rendered, variables, secretsMade };
}

function runningConfigs({ nodes, running }: Cluster): ReadonlyMap<string, WantedConfig> {
  return new Map(
    nodes.map((node) => [
      node.name,
      { config: running?.configOf(node.name) ?? '', followsNode: true, defaults: defaultsOf(node) },
    ]),
  );
}

interface ConfigOptions {
  readonly cluster: Cluster;
  readonly secrets: OpenedSecrets;
  readonly ephemeral: readonly string[];
}

/** Converts rendered configs into the form that the lifecycle compares and sends. */
export function wantedConfigs(
  rendered: ReadonlyMap<string, RenderedNode>,
  { cluster, secrets, ephemeral }: ConfigOptions,
): Map<string, WantedConfig> {
  const olderOf = createOlderForms(cluster, secrets);
  return new Map(
    cluster.nodes.flatMap((node) => {
      const found = rendered.get(node.name);
      if (found === undefined) return [];

      const { config, released, gates = [], imageNeeds, pin } = found;
      const older = olderOf(node);
      const defaults = defaultsOf(node);
      const others = released === undefined ? {} : { released, gates };
      const kept = { correction: mayHavePlainVar(cluster, node) ? withKeptPlainVar : undefined, pin };

      return [[node.name, { config, talos: node.talos, imageNeeds, ephemeral, older, defaults, ...others, ...kept }]];
    }),
  );
}
