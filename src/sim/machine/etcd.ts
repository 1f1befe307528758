/**
 * etcd on one machine: Bootstrap with all its refusals, joining as a learner, becoming a voter, leaving, recovery
 * (recordings 09, 11, 13; siderolabs/talos internal/app/machined/pkg/system/services/etcd.go).
 */
import {
  addLearner,
  bootstrapEtcd,
  hasQuorum,
  canServeRequests,
  memberOf,
  NO_ETCD,
  removeMember,
  updateMember,
  addLearnerError,
  memberRemovalError,
  type EtcdMember,
} from '../cluster/etcd.ts';
import {
  NO_KUBERNETES,
  updateNode,
  withoutObjects,
  type KubernetesCluster,
  withoutVips,
} from '../cluster/kubernetes.ts';
import {
  hasEtcdControllers,
  defaultEtcdImage,
  learnerPromotionMs,
  workerRefusesBootstrapAsUnimplemented,
} from '../versions.ts';
import { addressesOf } from './etcd-peers.ts';
import { advertisedIp, listenSubnetsOf, peerUrlOf } from './follow-place.ts';
import { refuse, type Refusal } from './refusal.ts';
import { ETCD_WAITING_MESSAGE, isHealthy, setHealth, setService } from './services.ts';
import { nodeNameOf, setStage, refreshStatus } from './status.ts';
import {
  clusterOf,
  clustersOf,
  drawHex,
  emit,
  endJob,
  hasJob,
  machineNow,
  machineOf,
  runOf,
  startJob,
  updateCluster,
  updateMachine,
  updateRun,
  type ClusterState,
  type Turn,
} from './turn.ts';
import { pullProblem } from './pull-problem.ts';
import { holdRestoredCa } from '../cluster/secret-objects.ts';
import { crashService } from './crash-loop.ts';
import { wrongEtcdValue } from './wrong-values.ts';

export interface BootstrapRequest {
  readonly recoverEtcd: boolean;
  readonly skipsHashCheck?: boolean;
}

/** The interval of the etcd service's health checks (HealthSettings). */
export const HEALTH_PERIOD_MS = 20_000;
/** The interval between attempts to join (buildInitialCluster). */
const JOIN_PERIOD_MS = 3_500;
const PROMOTE_PERIOD_MS = 15_000;
/** How long a new member keeps trying to become a voter (promoteMember). */
const PROMOTE_TIMEOUT_MS = 10 * 60_000;
/** The retry interval for image pulls (internal/pkg/containers/image/image.go). */
const PULL_PERIOD_MS = 5_000;
const PULL_TIMEOUT_MS = 20 * 60_000;

/** The refusals of Bootstrap that all versions have in common. */
export function bootstrapRefusal(turn: Turn): Refusal | undefined {
  const run = runOf(turn);
  if (run.config?.facts.role === 'worker') {
    return workerRefusesBootstrapAsUnimplemented(run.version)
      ? refuse('Unimplemented', 'bootstrap is only available on control plane nodes')
      : refuse('FailedPrecondition', 'bootstrap can only be performed on a control plane node');
  }

  if (!isHealthy(turn, 'cri') || run.sequence?.name === 'install')
    return refuse('FailedPrecondition', 'bootstrap is not available yet');

  return undefined;
}

/** Bootstrap before Talos 1.15. */
export function bootstrap(turn: Turn, request: BootstrapRequest): Refusal | { readonly kind: 'accepted' } {
  const refusal = bootstrapRefusal(turn);
  if (refusal !== undefined) return refusal;
  if (runOf(turn).etcdDirectory) return refuse('AlreadyExists', 'etcd data directory is not empty');

  // Bootstrap first stops the service, which cancels a running pull and discards its progress.
  if (hasJob(turn, 'etcd-pull') && !hasImage(turn, etcdImageOf(turn)))
    setService(turn, 'etcd', 'Failed', `${PULL_FAILED} ${quotedEtcdImage(turn)}: context canceled`);
  else setService(turn, 'etcd', 'Finished', 'Service finished successfully');

  for (const job of ['etcd-pull', 'etcd-join', 'etcd-start', 'etcd-health', 'etcd-directory']) endJob(turn, job);
  setService(turn, 'etcd', 'Finished', 'Bootstrap requested');
  startEtcdService(turn);
  const { recoversEtcd: _, ...rest } = runOf(turn);
  const recovery = request.recoverEtcd
    ? { recoversEtcd: { skipsHashCheck: request.skipsHashCheck === true } }
    : undefined;
  updateMachine(turn, { run: { ...rest, ...recovery, isBootstrapping: true } });
  completeBoot(turn);

  return { kind: 'accepted' };
}

export function startEtcdService(turn: Turn): void {
  updateRun(turn, { etcd: 'starting' });
  setService(turn, 'etcd', 'Starting', 'Starting service');
  setService(turn, 'etcd', 'Waiting', ETCD_WAITING_MESSAGE);
}

const PULL_FAILED = 'Failed to run pre stage: failed to pull image';

export function etcdImageOf(turn: Turn): string {
  const { config, version } = runOf(turn);
  return config?.facts.images.etcd ?? defaultEtcdImage(version);
}

function quotedEtcdImage(turn: Turn): string {
  return JSON.stringify(etcdImageOf(turn));
}

export function hasImage(turn: Turn, image: string): boolean {
  return (machineOf(turn).installation ?? runOf(turn)).images.includes(image);
}

/** Returns false if the pull fails. The pull is retried, and the service fails after 20 minutes. */
export function isEtcdImagePulled(turn: Turn): boolean {
  const image = etcdImageOf(turn);
  const why = pullProblem(image, machineOf(turn).missingImages, runOf(turn).config?.facts.documents ?? []);
  if (why === undefined) return true;

  const { log, services } = runOf(turn);
  const text = `retrying error: failed to pull image "${image}": ${why}`;

  // The same error is logged once.
  if (!log.some((line) => line.text === text)) updateRun(turn, { log: [...log, { at: machineNow(turn), text }] });
  const since = services['etcd']?.notes.findLast(({ state }) => state === 'Preparing')?.at ?? machineNow(turn);

  if (machineNow(turn) - since < PULL_TIMEOUT_MS) startJob(turn, 'etcd-pull', PULL_PERIOD_MS);
  else {
    setService(turn, 'etcd', 'Failed', `${PULL_FAILED} "${image}": 1 error(s) occurred:\n\t${why}`);
    updateRun(turn, { etcd: 'failed' });
  }

  return false;
}

/** Starts etcd for a bootstrap. It creates its data directory, then answers, then becomes healthy. */
function startEtcdForBootstrap(turn: Turn): void {
  const why = restoreUpload(turn);
  if (why !== undefined) {
    setService(turn, 'etcd', 'Failed', `Failed to run pre stage: ${why}`);
    updateRun(turn, { etcd: 'failed' });
    return;
  }

  startJob(turn, 'etcd-directory', turn.latencies.etcdDirectory);
  startJob(turn, 'etcd-start', turn.latencies.etcdStart);
}

/** Restores the uploaded database and deletes the upload. Returns Talos' error text on failure. */
export function restoreUpload(turn: Turn): string | undefined {
  const { recoversEtcd, recovery, ...rest } = runOf(turn);
  if (recoversEtcd === undefined) return undefined;
  if (recovery === undefined) return 'error verifying snapshot: stat /var/lib/etcd.snapshot: no such file or directory';
  if (recovery.kind === 'broken') return `error verifying snapshot: ${recovery.why}`;
  if (recovery.checksum !== 'right' && !recoversEtcd.skipsHashCheck) {
    // The database is copied into the data directory before its checksum is verified, and stays there.
    updateRun(turn, { etcdDirectory: true });
    return `error recovering from the snapshot: ${recovery.checksum === 'none' ? 'snapshot missing hash but --skip-hash-check=false' : 'expected sha256 of the snapshot, got another'}`;
  }

  updateMachine(turn, { run: { ...rest, restored: recovery.objects } });
  return undefined;
}

/** After the pull, etcd resumes from its data directory, or else waits for a bootstrap or a cluster to join. */
export function etcdImagePulled(turn: Turn): void {
  const run = runOf(turn);
  if (run.isBootstrapping && run.etcd === 'starting') {
    startEtcdForBootstrap(turn);
    return;
  }

  const data = machineOf(turn).installation?.etcd;
  if (data === undefined) {
    updateRun(turn, { etcd: 'waiting' });
    return;
  }

  updateRun(turn, { etcd: 'starting' });
  startJob(turn, 'etcd-start', turn.latencies.etcdStart);
}

export function etcdDirectoryCreated(turn: Turn): void {
  updateRun(turn, { etcdDirectory: true });
}

/** Called when etcd starts answering, as the first member, a learner or a returning member. */
export function etcdStarted(turn: Turn): void {
  const cluster = clusterOf(turn);
  const run = runOf(turn);
  if (cluster === undefined) return;

  const lastLog = run.config && wrongEtcdValue(run.config.facts);
  if (lastLog !== undefined) {
    updateRun(turn, { etcd: 'failed' });
    return crashService(turn, { id: 'etcd', job: 'etcd-start', lastLog, health: 'context deadline exceeded' });
  }

  updateRun(turn, {
    etcdListensOn: listenSubnetsOf(turn),
    etcdStartedWith: addressesOf(turn, turn.name).map(({ ip }) => ip),
  });
  const known = memberOf(cluster.etcd, turn.name);

  if (run.isBootstrapping && machineOf(turn).installation?.etcd === undefined) {
    beginCluster(turn, cluster);
  } else if (known === undefined || (cluster.etcd.storage === '3.7' && !runsNewerEtcd(turn))) {
    // etcd refuses to start with this data, and the service tries again for ever.
    const why =
      known === undefined
        ? '1: the member has been permanently removed from the cluster'
        : '1: discovery failed: version "3.7.0" is not supported';
    setService(turn, 'etcd', 'Failed', `Task etcd exited with code ${why}`);
    updateRun(turn, { etcd: 'failed' });

    return;
  } else {
    updateCluster(turn, {
      ...cluster,
      etcd: updateMember(cluster.etcd, known.id, {
        ...newEtcdMember(turn, known.isLearner),
        id: known.id,
        since: known.since,
        peerUrl: known.peerUrl,
      }),
    });
    persistMembership(turn, cluster.id, known.id);
  }

  updateRun(turn, { etcd: 'running', etcdDirectory: true });
  setService(turn, 'etcd', 'Preparing', 'Creating service runner');
  setService(turn, 'etcd', 'Running', 'Started task etcd (PID 1841) for container etcd');
  startJob(turn, 'etcd-health', turn.latencies.etcdHealth);
  completeBoot(turn);
}

/** Bootstraps etcd. Talos does not check for an existing cluster, so this may create a second one with its own Kubernetes. */
function beginCluster(turn: Turn, around: ClusterState): void {
  const { restored } = runOf(turn);
  const member = newEtcdMember(turn, false);
  const isTaken = Object.entries(turn.world.machines).some(
    ([name, { installation }]) =>
      name !== turn.name &&
      installation?.etcd?.cluster === around.id &&
      around.etcd.members.some(({ id }) => id === installation.etcd?.memberId),
  );
  const key = runOf(turn).config?.facts.clusterKey ?? around.id;

  if (isTaken)
    updateCluster(turn, {
      ...around,
      kubernetes: updateNode(around.kubernetes, nodeNameOf(turn), { isKubeletUp: false, heardAt: turn.now }),
    });

  const before = isTaken
    ? {
        id: `${key}/${clustersOf(turn.world, key).length + 1}`,
        name: around.name,
        etcd: NO_ETCD,
        kubernetes: NO_KUBERNETES,
      }
    : around;
  const empty = withoutObjects(before.kubernetes);
  const kubernetes =
    restored === undefined
      ? empty
      : { ...withKubeletsDown(restored, turn.now), apiServers: empty.apiServers, vips: empty.vips };
  updateCluster(turn, { ...before, etcd: bootstrapEtcd(before.etcd, member), kubernetes });
  if (restored !== undefined) holdRestoredCa(turn);
  persistMembership(turn, before.id, member.id);
}

/** A restored Node keeps its status from the snapshot until its kubelet reports or the grace period ends. */
function withKubeletsDown(kubernetes: KubernetesCluster, now: number): KubernetesCluster {
  const nodes = Object.values(kubernetes.nodes).map((node) => ({ ...node, isKubeletUp: false, heardAt: now }));
  return { ...kubernetes, nodes: Object.fromEntries(nodes.map((node) => [node.name, node])) };
}

/** Runs the health check. It reads a key, which works only on a voter with a leader. */
export function checkEtcd(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  if (cluster === undefined || member === undefined || runOf(turn).etcd !== 'running') return;

  const message = member.isLearner
    ? 'etcdserver: rpc not supported for learner'
    : canServeRequests(cluster.etcd, turn.name)
      ? undefined
      : 'context deadline exceeded';
  setHealth(turn, 'etcd', message === undefined ? { healthy: true } : { healthy: false, message });
  if (message !== undefined) startJob(turn, 'etcd-health', HEALTH_PERIOD_MS);
}

/** Joins the cluster as a learner, and retries later if etcd refuses. */
export function joinEtcd(turn: Turn): void {
  const cluster = clusterOf(turn);
  if (cluster === undefined || !hasQuorum(cluster.etcd) || runOf(turn).etcd !== 'waiting') return;

  // Talos first removes a stale member with the same name. After a rename the old member stays, and etcd refuses a second one at its address.
  const stale = cluster.etcd.members.find(({ name }) => name === nodeNameOf(turn));
  const isStuck = stale !== undefined && memberRemovalError(cluster.etcd, stale.id) !== undefined;
  const others = stale === undefined || isStuck ? cluster.etcd : removeMember(cluster.etcd, stale.id);
  const peerUrl = peerUrlOf(turn);
  if (isStuck || peerUrl === undefined || addLearnerError(others, peerUrl) !== undefined) {
    if (others !== cluster.etcd) updateCluster(turn, { ...cluster, etcd: others });
    startJob(turn, 'etcd-join', JOIN_PERIOD_MS);
    return;
  }

  const member = { ...newEtcdMember(turn, true), name: '', clientUrl: '', isUp: false };
  updateCluster(turn, { ...cluster, etcd: addLearner(others, member) });
  updateRun(turn, { etcd: 'starting' });
  persistMembership(turn, cluster.id, member.id);
  if (hasEtcdControllers(runOf(turn).version)) return startEtcdService(turn);

  startJob(turn, 'etcd-start', 300);

  // Promotion is requested by the process that joined, so a learner that reboots is never promoted.
  startJob(turn, 'etcd-promote', Math.max(0, learnerPromotionMs(runOf(turn).version) - turn.latencies.etcdJoin));
}

/** Promotes the learner to a voter. While etcd has no quorum, retries every 15 s for up to ten minutes. */
export function promoteLearner(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  if (cluster === undefined || member === undefined || !member.isLearner) return;
  if (hasQuorum(cluster.etcd) && member.isUp)
    updateCluster(turn, { ...cluster, etcd: updateMember(cluster.etcd, member.id, { isLearner: false }) });
  else if (turn.now - member.since < PROMOTE_TIMEOUT_MS) startJob(turn, 'etcd-promote', PROMOTE_PERIOD_MS);
}

/** etcd's error text if it would refuse to remove this machine's member. Undefined if removal is allowed or there is no member. */
export function etcdLeaveError(turn: Turn): string | undefined {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  return cluster === undefined || member === undefined ? undefined : memberRemovalError(cluster.etcd, member.id);
}

/** Removes this machine's member and its data. */
export function dropMember(turn: Turn): void {
  const cluster = clusterOf(turn);
  const member = cluster === undefined ? undefined : memberOf(cluster.etcd, turn.name);
  if (cluster === undefined || member === undefined) return;

  // A former member cannot resign from the VIP's election, so the others wait for its lease to expire.
  const kubernetes = withoutVips(cluster.kubernetes, turn.name, turn.now + turn.latencies.vipLease);
  updateCluster(turn, { ...cluster, kubernetes, etcd: removeMember(cluster.etcd, member.id) });

  const { installation } = machineOf(turn);
  if (installation === undefined) return;

  const { etcd: _, ...rest } = installation;
  updateMachine(turn, { installation: rest });
}

export function enableDowngrade(turn: Turn): void {
  const cluster = clusterOf(turn);
  // The leader changes the cluster's version only while it knows the version of every member.
  if (cluster?.etcd.storage === '3.7' && cluster.etcd.members.every(({ isUp }) => isUp))
    updateCluster(turn, { ...cluster, etcd: { ...cluster.etcd, storage: 'downgraded' } });
}

/** Leaves the etcd cluster and deletes the data directory. etcd stays stopped until a reboot. */
export function leaveEtcdCluster(turn: Turn): void {
  dropMember(turn);
  updateRun(turn, { etcd: 'left', etcdDirectory: false });
  if (runOf(turn).services['etcd'] === undefined) return;

  setService(turn, 'etcd', 'Stopping', 'Sending SIGTERM to task etcd (PID 1841, container etcd)');
  setService(turn, 'etcd', 'Finished', 'Service finished successfully');
  refreshStatus(turn);
}

/** Ends the boot sequence once all required services are up. */
export function completeBoot(turn: Turn): void {
  const run = runOf(turn);
  if (run.stage !== 'booting' || run.sequence?.name !== 'boot' || run.kubelet !== 'healthy') return;

  const waitsForEtcd = run.config?.facts.role === 'controlplane' && !hasEtcdControllers(run.version);
  if (waitsForEtcd && !run.isBootstrapping && run.etcd !== 'running') return;

  // The last task of the boot waits for every service, including extension services.
  if (Object.entries(run.services).some(([id, { state }]) => id.startsWith('ext-') && state === 'Waiting')) return;

  endJob(turn, 'boot-timeout');
  emit(turn, { kind: 'task', task: 'startAllServices', action: 'stop' });
  emit(turn, { kind: 'phase', phase: 'startEverything', action: 'stop' });
  emit(turn, { kind: 'sequence', sequence: 'boot', action: 'stop' });
  const { sequence: _, ...rest } = runOf(turn);
  updateMachine(turn, { run: rest });
  setStage(turn, 'running');
}

function newEtcdMember(turn: Turn, isLearner: boolean): EtcdMember {
  const ip = advertisedIp(turn) ?? '127.0.0.1';
  const host = ip.includes(':') ? `[${ip}]` : ip;

  return {
    id: drawHex(turn, 'etcd', 8),
    name: nodeNameOf(turn),
    machine: turn.name,
    peerUrl: `https://${host}:2380`,
    clientUrl: `https://${host}:2379`,
    isLearner,
    isUp: true,
    since: turn.now,
    isNewer: runsNewerEtcd(turn),
  };
}

function runsNewerEtcd(turn: Turn): boolean {
  return /:v?3\.7\./.test(etcdImageOf(turn));
}

function persistMembership(turn: Turn, cluster: string, memberId: string): void {
  const { installation } = machineOf(turn);
  if (installation !== undefined)
    updateMachine(turn, { installation: { ...installation, etcd: { cluster, memberId } } });
}
