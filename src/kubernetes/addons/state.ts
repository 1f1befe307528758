/** Whether an object is ready, by the rules of kstatus, which Flux uses and Argo CD resembles. */
import { shellWord } from '../../base/shell-word.ts';
import { APPLICATIONS, isOfArgoCd, type ArgoApplication } from '../kinds/argocd.ts';
import { conditionOf, titleOf } from '../kinds/fields.ts';
import type { GitOpsObject } from '../kinds/gitops.ts';
import {
  conditionText,
  currentCondition,
  parseAnyKind,
  reportedCondition,
  type AnyObject,
  type ReportedCondition,
  type ReportingObject,
} from '../kinds/reported.ts';
import { parseWorkload, type WorkloadObject } from '../kinds/workloads.ts';
import type { LiveObject } from '../port.ts';
import { argoError, resourceCause, retriedSync, terminateArguments } from './argo-status.ts';

export type ObjectState =
  | { readonly kind: 'current' }
  | { readonly kind: 'progressing'; readonly why: string; readonly unreadyPods?: number }
  | { readonly kind: 'failed'; readonly why: string };

const CURRENT: ObjectState = { kind: 'current' };

/** The state of an object of any kind. */
export function stateOf(live: LiveObject): ObjectState {
  if (isOfArgoCd(live, 'Application')) return syncStateOf(APPLICATIONS.parse(live));

  // The workloads of OpenKruise, in `apps.kruise.io`, have the same fields. Those of another group only share a name.
  const byWorkload = /^apps[./]/.test(live.apiVersion) ? BY_WORKLOAD[live.kind] : undefined;
  const object = parseAnyKind(live);
  if (byWorkload === undefined) return reportedState(object);

  return onOneLine(unsettledState(object) ?? byWorkload(parseWorkload(live)));
}

/** The state of an object of Flux or Argo CD. */
export function syncStateOf(object: GitOpsObject): ObjectState {
  if (object.kind !== 'Application') return reportedState(object);

  return onOneLine(unsettledState(object) ?? application(object));
}

/** The state of an object that reports it in conditions. */
export function reportedState(object: ReportingObject): ObjectState {
  return onOneLine(unsettledState(object) ?? (BY_CONDITIONS[object.kind] ?? byReadyCondition)(object));
}

/** A line for each object that is not ready, with the reason. Nothing would end a wait for a suspended one, so it has none. */
export function unreadyLines(all: readonly LiveObject[]): readonly string[] {
  return all.flatMap((live) => {
    if (isOfArgoCd(live, 'Application')) return unsyncedLines([APPLICATIONS.parse(live)]);

    const state = stateOf(live);
    return state.kind === 'current' || isSuspended(parseAnyKind(live)) ? [] : `${titleOf(live)}: ${state.why}`;
  });
}

/** The same lines for objects of Flux and Argo CD. That of a sync which blocks a newer revision says how to end it. */
export function unsyncedLines(all: readonly GitOpsObject[]): readonly string[] {
  return all.flatMap((object) => {
    const state = syncStateOf(object);
    if (state.kind === 'current' || isSuspended(object)) return [];

    const line = `${titleOf(object)}: ${state.why}`;
    if (object.kind !== 'Application' || retriedSync(object)?.isOutdated !== true) return line;

    const words = terminateArguments(object.metadata.namespace ?? 'default', object.metadata.name);
    return `${line}; \`kubectl ${words.map((word) => shellWord(word)).join(' ')}\` ends that sync`;
  });
}

/** True for an object of Flux or Argo CD that its controller leaves alone. Its status is frozen, or was never written. */
export function isSuspended({ apiVersion, kind, metadata, spec }: GitOpsObject | AnyObject): boolean {
  if (kind === 'Application') return metadata.annotations['argocd.argoproj.io/skip-reconcile'] === 'true';

  return apiVersion.includes('.toolkit.fluxcd.io/') && 'suspend' in spec && spec.suspend;
}

/** Why a HelmRelease has failed. After a rollback, Ready says only that the rollback succeeded, and Stalled counts the attempts. */
export function releaseFailure(object: ReportingObject): string | undefined {
  if (object.kind !== 'HelmRelease' || currentCondition(object, 'Ready')?.status === 'True') return undefined;

  const results = ['Released', 'TestSuccess'].map((type) => currentCondition(object, type));
  const failure = results.find((result) => result?.status === 'False');

  return failure && conditionText(failure);
}

/** Controllers pass on multi-line errors, for example from SOPS, and leave a trailing colon if a server gave no reason. */
function onOneLine(state: ObjectState): ObjectState {
  if (state.kind === 'current') return state;

  return { ...state, why: state.why.replaceAll(/\s+/g, ' ').trim().replace(/:$/, '') };
}

/** The rules for every kind. Undefined once the object's controller has finished with its latest change. */
function unsettledState(object: ReportingObject): ObjectState | undefined {
  const { generation, deletionTimestamp } = object.metadata;
  const ready = currentCondition(object, 'Ready');
  const isFailing = ready?.status === 'False';
  if (deletionTimestamp > 0) return progressing(`it is being deleted${isFailing ? `: ${conditionText(ready)}` : ''}`);

  const stalled = reportedCondition(object, 'Stalled');
  const cause = releaseFailure(object);
  if (cause !== undefined) return { kind: stalled?.status === 'True' ? 'failed' : 'progressing', why: cause };

  // A failing Flux object keeps an old `observedGeneration` and Reconciling=True, and gives its reason only in Ready.
  const isSeen = isFailing || (ready?.status === 'Unknown' && ready.observedGeneration !== undefined);
  const { observedGeneration = generation } = object.status;
  if (generation > 0 && observedGeneration !== generation)
    return progressing(isSeen ? conditionText(ready) : 'its controller has not seen the latest change yet');
  if (stalled?.status === 'True') return failed(stalled);

  const reconciling = reportedCondition(object, 'Reconciling');
  return reconciling?.status === 'True' ? progressing(conditionText(isFailing ? ready : reconciling)) : undefined;
}

const BY_CONDITIONS: Readonly<Record<string, (object: ReportingObject) => ObjectState>> = {
  CustomResourceDefinition: (object) => {
    const names = reportedCondition(object, 'NamesAccepted');
    if (names?.status === 'False') return failed(names);

    return reportedCondition(object, 'Established')?.status === 'True' ? CURRENT : progressing('it is not served yet');
  },
  Job: (object) => {
    const failure = reportedCondition(object, 'Failed');
    if (failure?.status === 'True') return failed(failure);

    return reportedCondition(object, 'Complete')?.status === 'True' ? CURRENT : progressing('it has not finished yet');
  },
  APIService: (object) => byCondition(object, 'Available'),
  Service: () => CURRENT,
  PodDisruptionBudget: () => CURRENT,
};

/** Most operators' objects have a Ready condition. An object with no conditions counts as ready. */
function byReadyCondition(object: ReportingObject): ObjectState {
  return reportedCondition(object, 'Ready') === undefined ? CURRENT : byCondition(object, 'Ready');
}

function byCondition(object: ReportingObject, type: string): ObjectState {
  const condition = reportedCondition(object, type);
  if (condition === undefined) return progressing(`it is not ${type} yet`);

  return condition.status === 'True' ? CURRENT : progressing(conditionText(condition));
}

/** An Application of Argo CD has no Ready condition. */
function application(object: ArgoApplication): ObjectState {
  const { sync, health, operationState: operation } = object.status;

  // After a revert the Application is in sync and healthy, but the retries of the bad commit still block every later one.
  const retried = retriedSync(object);
  if (retried !== undefined) return { kind: 'failed', why: argoError(object) ?? retried.why };

  // Suspended is the health of a CronJob or Deployment that Git has paused.
  if (sync.status === 'Synced' && ['Healthy', 'Suspended'].includes(health.status)) return CURRENT;

  const why = argoError(object) ?? resourceCause(object) ?? operation.message ?? 'no sync has finished yet';
  if (['Error', 'Failed'].includes(operation.phase)) return { kind: 'failed', why };

  return progressing(`sync ${sync.status}, health ${health.status}: ${why}`);
}

const BY_WORKLOAD: Readonly<Record<string, (workload: WorkloadObject) => ObjectState>> = {
  DaemonSet: daemonSet,
  Deployment: deployment,
  StatefulSet: statefulSet,
};

/** A DaemonSet with no desired pods is ready: charts ship DaemonSets for node types that a cluster may not have. */
function daemonSet({ status }: WorkloadObject): ObjectState {
  const desired = status.desiredNumberScheduled;
  if (status.observedGeneration === 0 || desired === undefined) return progressing('no pods yet');

  const least = Math.min(status.updatedNumberScheduled, status.numberReady, status.numberAvailable);
  if (least >= desired) return CURRENT;

  return { kind: 'progressing', why: `ready on ${least} of ${desired} nodes`, unreadyPods: desired - least };
}

function deployment(workload: WorkloadObject): ObjectState {
  if (isWorkingCiliumOperator(workload)) return CURRENT;

  const progress = conditionOf(workload, 'Progressing');
  if (progress?.reason === 'ProgressDeadlineExceeded')
    return { kind: 'failed', why: progress.message || progress.reason };

  return replicas(workload, Math.min(workload.status.availableReplicas, workload.status.updatedReplicas));
}

/**
 * Cilium's chart asks for two operators on different nodes, and only their leader works. So one is enough, as on a cluster whose other nodes
 * have not joined yet. While an old replica is left, the available one may be that.
 */
function isWorkingCiliumOperator({ metadata, status }: WorkloadObject): boolean {
  const isRolledOut = status.updatedReplicas === status.replicas;

  return metadata.name === 'cilium-operator' && isRolledOut && status.availableReplicas > 0;
}

function statefulSet(workload: WorkloadObject): ObjectState {
  const { currentRevision, updateRevision, readyReplicas } = workload.status;

  return currentRevision === updateRevision ? replicas(workload, readyReplicas) : progressing('an update is under way');
}

function replicas({ spec, status }: WorkloadObject, ready: number): ObjectState {
  if (ready < spec.replicas) return progressing(`${ready} of ${spec.replicas} replicas are ready`);

  const old = status.replicas - spec.replicas;
  return old > 0 ? progressing(`${old} old replicas are terminating`) : CURRENT;
}

function progressing(why: string): ObjectState {
  return { kind: 'progressing', why };
}

function failed(condition: ReportedCondition): ObjectState {
  return { kind: 'failed', why: conditionText(condition) };
}
