/**
 * The controllers that manage etcd from Talos 1.15 on. They decide how the node gets its data, and only then start the service
 * (siderolabs/talos controllers/etcd/membership.go and service.go).
 */
import { hasQuorum, memberOf, updateMember } from '../cluster/etcd.ts';
import { bootstrapRefusal, dropMember, restoreUpload, startEtcdService, type BootstrapRequest } from './etcd.ts';
import { refuse, type Refusal } from './refusal.ts';
import { setService } from './services.ts';
import {
  clusterOf,
  endJob,
  hasJob,
  logLine,
  machineOf,
  runOf,
  startJob,
  updateCluster,
  updateMachine,
  updateRun,
  type Turn,
} from './turn.ts';

/** The controller sees a request only after its current attempt to join, which takes up to 15 seconds. */
const REQUEST_DELAY_MS = 5_000;
const PROMOTE_PERIOD_MS = 2_000;

export function requestBootstrap(turn: Turn, request: BootstrapRequest): Refusal | { readonly kind: 'accepted' } {
  const { recoversEtcd: _, ...run } = runOf(turn);
  logLine(turn, 'bootstrap request received');

  const refusal = bootstrapRefusal(turn);
  if (refusal !== undefined) return refusal;
  if (run.etcd === 'absent') return refuse('FailedPrecondition', 'etcd is not ready yet');
  if (run.etcd === 'left')
    return refuse(
      'FailedPrecondition',
      'etcd member left the cluster, the machine should be rebooted to join the cluster back',
    );

  if (run.etcd !== 'waiting') return refuse('AlreadyExists', 'etcd data directory is not empty');

  const recovery = request.recoverEtcd && { recoversEtcd: { skipsHashCheck: request.skipsHashCheck === true } };
  updateMachine(turn, { run: { ...run, ...recovery, bootstrapRequest: 'pending' } });
  startJob(turn, 'etcd-bootstrap', REQUEST_DELAY_MS);

  return { kind: 'accepted' };
}

/** A failed recovery fails no service. The node deletes what it has restored, and goes back to waiting. */
export function handleBootstrapRequest(turn: Turn): void {
  updateRun(turn, { bootstrapRequest: 'handled' });
  if (runOf(turn).etcd !== 'waiting') return;

  const why = restoreUpload(turn);
  if (why !== undefined) {
    updateRun(turn, { etcdDirectory: false, recoveryError: `failed to recover etcd from the snapshot: ${why}` });
    return;
  }

  endJob(turn, 'etcd-join');
  updateRun(turn, { isBootstrapping: true, recoveryError: undefined });
  startEtcdService(turn);
}

/** Runs whenever the node's containers can start. */
export function reconcileMembership(turn: Turn): void {
  const { etcd, services } = runOf(turn);
  const cluster = clusterOf(turn);
  const member = cluster && memberOf(cluster.etcd, turn.name);

  if (etcd === 'running' && member?.isLearner === true && !hasJob(turn, 'etcd-promote') && canPromote(turn))
    startJob(turn, 'etcd-promote', PROMOTE_PERIOD_MS);
  if (etcd !== 'absent' || services['trustd'] === undefined) return;

  // The data of an interrupted learner is disposable.
  if (member?.isLearner === true) {
    dropMember(turn);
    updateRun(turn, { etcdDirectory: false });
  }

  if (machineOf(turn).installation?.etcd === undefined) updateRun(turn, { etcd: 'waiting' });
  else startEtcdService(turn);
}

function canPromote(turn: Turn): boolean {
  const cluster = clusterOf(turn);
  return cluster !== undefined && hasQuorum(cluster.etcd) && memberOf(cluster.etcd, turn.name)?.isUp === true;
}

/** Restarts etcd for new settings, whatever that does to the quorum. */
export function restartEtcd(turn: Turn): void {
  const { etcdCa: _, ...run } = runOf(turn);
  if (run.services['etcd'] === undefined || run.etcd === 'left') return;

  const cluster = clusterOf(turn);
  const member = cluster && memberOf(cluster.etcd, turn.name);
  if (cluster !== undefined && member !== undefined)
    updateCluster(turn, { ...cluster, etcd: updateMember(cluster.etcd, member.id, { isUp: false, quota: undefined }) });

  updateMachine(turn, { run });
  for (const job of ['etcd-pull', 'etcd-start', 'etcd-health']) endJob(turn, job);
  setService(turn, 'etcd', 'Stopping', 'Sending SIGTERM to task etcd (PID 1841, container etcd)');
  setService(turn, 'etcd', 'Finished', 'Service finished successfully');
  startEtcdService(turn);
}
