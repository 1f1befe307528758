/**
 * From a config to running services: what happens when a complete config becomes active, the hand-over of port 50000, and the start of the
 * install or boot sequence (recording 05).
 */
import {
  hasEtcdControllers,
  handoverGraceMs,
  handoverMs,
  hasApiDuringInstall,
  hasUnattendedInstall,
} from '../versions.ts';
import { NO_ETCD } from '../cluster/etcd.ts';
import { NO_KUBERNETES } from '../cluster/kubernetes.ts';
import type { ConfigFacts } from './config.ts';
import { extensionServices } from './extension-services.ts';
import { networkOf } from './network.ts';
import { startInstall, startStagedUpgrade } from './install.ts';
import { ETCD_WAITING_MESSAGE, setHealth, setService } from './services.ts';
import { refreshStatus, setStage } from './status.ts';
import { physicalNetworkFor } from './surroundings.ts';
import { emit, machineNow, machineOf, runOf, startJob, updateMachine, updateRun, type Turn } from './turn.ts';
import { requestWorkerCertificate } from './follow-secrets.ts';

/** Stores the config in STATE, where the next boot finds it. If Talos is not installed, the config is only kept in memory. */
export function storeConfig(turn: Turn, text: string): void {
  const { installation } = machineOf(turn);
  if (installation !== undefined) updateMachine(turn, { installation: { ...installation, config: text } });
  updateRun(turn, { stored: text });
  bumpRevision(turn, 'persistent');
}

/** Bumps a config's revision and timestamp, which show whether the active or the persistent config is newer. */
export function bumpRevision(turn: Turn, id: 'active' | 'persistent'): void {
  const { revisions = {} } = runOf(turn);
  const version = (revisions[id]?.version ?? 0) + 1;
  updateRun(turn, { revisions: { ...revisions, [id]: { version, at: machineNow(turn) } } });
}

export function activateConfig(turn: Turn, text: string): void {
  const facts = turn.read(text);
  const run = runOf(turn);
  const wasListening = run.api.kind !== 'down';
  updateRun(turn, {
    config: { text, facts },
    // A config in try mode is never stored.
    stored: machineOf(turn).installation?.config ?? run.stored ?? (run.trial === undefined ? text : undefined),
    api: { kind: 'down' },
    apiGeneration: run.apiGeneration + 1,
  });
  bumpRevision(turn, 'active');
  ensureCluster(turn, facts);
  if (wasListening || machineOf(turn).surroundings === undefined) inferPhysicalNetwork(turn, facts);
  const network = networkOf(machineOf(turn), facts.network, turn.world.seed);
  emit(turn, {
    kind: 'address',
    hostname: network.hostname,
    addresses: network.addresses.map((address) => address.ip),
  });
  if (wasListening) emit(turn, { kind: 'task', task: 'runningMaintenance', action: 'stop' });
  emit(turn, { kind: 'task', task: 'loadConfig', action: 'stop' });
  emit(turn, { kind: 'phase', phase: 'config', action: 'stop' });
  emit(turn, { kind: 'sequence', sequence: 'initialize', action: 'stop' });
  const waitsForStreams = wasListening && (turn.openStreams ?? 0) > 0;
  const untilApi = waitsForStreams
    ? handoverGraceMs(run.version)
    : wasListening
      ? handoverMs(run.version)
      : turn.latencies.secureApi;
  setStage(turn, 'booting');
  const isInstalling = machineOf(turn).installation === undefined ? startInstall(turn) : startStagedUpgrade(turn);
  if (!isInstalling || hasApiDuringInstall(run.version)) startJob(turn, 'secure-api', untilApi);
  if (isInstalling) return;

  startBootSequence(turn);
}

/** Assumes that the network around a new node matches its first config. */
function inferPhysicalNetwork(turn: Turn, facts: ConfigFacts): void {
  const { surroundings: _, ...bare } = machineOf(turn);
  const network = networkOf(bare, facts.network, turn.world.seed);
  updateMachine(turn, { surroundings: physicalNetworkFor(network, bare.definition.networks) });
}

/** Called when the last maintenance stream closes, so that the secured API can start early. */
export function startSecureApiEarly(turn: Turn): void {
  const { run, jobs } = machineOf(turn);
  const due = jobs['secure-api'];
  if (run === undefined || due === undefined || run.api.kind !== 'down') return;
  const soonest = turn.now + handoverMs(run.version);
  if (due > soonest) startJob(turn, 'secure-api', handoverMs(run.version));
}

/** Starts the secured API with a certificate from the config's CA. A worker must first get that certificate from a control plane's trustd. */
export function secureApi(turn: Turn): void {
  const { config } = runOf(turn);
  if (config === undefined) return;
  if (config.facts.role === 'worker' && !requestWorkerCertificate(turn)) {
    startJob(turn, 'secure-api', 1_000);
    return;
  }

  updateRun(turn, { api: { kind: 'secure' }, apiGeneration: runOf(turn).apiGeneration + 1 });
  if (runOf(turn).services['apid']?.state !== 'Running')
    setService(turn, 'apid', 'Running', 'Started task apid (PID 60) for container apid');
  setHealth(turn, 'apid', { healthy: true });
  refreshStatus(turn);
}

const BOOT_PHASES: readonly (readonly [string, readonly string[]])[] = [
  ['memorySizeCheck', ['memorySizeCheck']],
  ['diskSizeCheck', ['diskSizeCheck']],
  ['env', ['setUserEnvVars', 'waitForCARoots']],
  ['dbus', ['startDBus']],
  ['ephemeral', ['mountEphemeralPartition']],
  ['userSetup', ['writeUserFiles']],
];

function startBootSequence(turn: Turn): void {
  const { config, version } = runOf(turn);
  if (config === undefined) return;

  updateRun(turn, { sequence: { name: 'boot', options: {} } });
  emit(turn, { kind: 'sequence', sequence: 'boot', action: 'start' });
  const { bootError } = machineOf(turn);

  for (const [phase, tasks] of BOOT_PHASES) {
    emit(turn, { kind: 'phase', phase, action: 'start' });
    for (const task of tasks) {
      emit(turn, { kind: 'task', task, action: 'start' });
      if (task === 'writeUserFiles' && bootError?.talos === runOf(turn).image.talos) {
        startJob(turn, 'boot-failed', turn.latencies.bootPause);
        return;
      }
      emit(turn, { kind: 'task', task, action: 'stop' });
    }

    emit(turn, { kind: 'phase', phase, action: 'stop' });
  }

  const isInstalled = machineOf(turn).installation !== undefined;
  const isContainer = machineOf(turn).definition.platform === 'container';
  if (!isInstalled && !isContainer && hasUnattendedInstall(version)) return;

  emit(turn, { kind: 'phase', phase: 'startEverything', action: 'start' });
  emit(turn, { kind: 'task', task: 'startAllServices', action: 'start' });
  startJob(turn, 'boot-timeout', turn.latencies.bootTimeout);
  startServices(turn, config.facts);
}

function startServices(turn: Turn, facts: ConfigFacts): void {
  const waits: readonly (readonly [string, string])[] = [
    [
      'kubelet',
      'Waiting for volumes /var/lib, /var/lib/kubelet to be mounted, service "cri" to be "up", time sync, network',
    ],
    ['cri', 'Waiting for volumes /var/lib, /var/lib/containerd to be mounted, network'],
    ...(facts.role === 'worker'
      ? []
      : ([['trustd', 'Waiting for service "containerd" to be "up", time sync, network']] as const)),
    ...(facts.role === 'worker' || hasEtcdControllers(runOf(turn).version)
      ? []
      : [['etcd', ETCD_WAITING_MESSAGE] as const]),
  ];

  for (const [id, message] of waits) {
    setService(turn, id, 'Starting', 'Starting service');
    setService(turn, id, 'Waiting', message);
  }

  if (facts.role !== 'worker') {
    updateRun(turn, { etcd: 'absent' });
    startJob(turn, 'trustd', turn.latencies.trustd);
  }

  for (const { id, missing } of extensionServices(runOf(turn), facts, machineOf(turn).definition))
    setService(turn, id, 'Waiting', `Waiting for ${['service "cri" to be "up"', 'network', ...missing].join(', ')}`);
  startJob(turn, 'cri', turn.latencies.cri);
}

function ensureCluster(turn: Turn, facts: ConfigFacts): void {
  if (turn.world.clusters[facts.clusterKey] !== undefined) return;
  const cluster = { id: facts.clusterKey, name: facts.clusterName, etcd: NO_ETCD, kubernetes: NO_KUBERNETES };
  turn.world = { ...turn.world, clusters: { ...turn.world.clusters, [cluster.id]: cluster } };
}
