/** Whether an object is ready, by the rules of kstatus, which Flux uses and Argo CD resembles. */
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { objectText, referenceOf } from './manifests.ts';
import { shellWord } from '../../base/shell-word.ts';
import { resourceCause, retriedSync, terminateArguments } from './argo-status.ts';

export type ObjectState =
  | { readonly kind: 'current' }
  | { readonly kind: 'progressing'; readonly why: string; readonly unreadyPods?: number }
  | { readonly kind: 'failed'; readonly why: string };

type Json = Readonly<Record<string, unknown>>;

const CURRENT: ObjectState = { kind: 'current' };

/**
 * `why` is normalised to one line. Controllers pass on multi-line errors, for example from SOPS, and leave a trailing colon if a server gave no
 * reason.
 */
export function stateOf(object: LiveObject): ObjectState {
  const state = reportedState(object);
  if (state.kind === 'current') return state;
  return { ...state, why: state.why.replaceAll(/\s+/g, ' ').trim().replace(/:$/, '') };
}

/** True for an object of Flux or Argo CD that its controller leaves alone. Its status is frozen, or was never written. */
export function isSuspended(object: LiveObject): boolean {
  if (object.kind === 'Application')
    return object.metadata.annotations?.['argocd.argoproj.io/skip-reconcile'] === 'true';
  return object.apiVersion.includes('.toolkit.fluxcd.io/') && map(object, 'spec')['suspend'] === true;
}

/** The condition, unless it describes an earlier generation of the object. */
export function currentCondition(object: LiveObject, type: string): Condition | undefined {
  const generation = number(map(object, 'metadata'), 'generation');
  const found = conditionOf(map(object, 'status'), type);
  return (found?.generation ?? generation) === generation ? found : undefined;
}

/** Why a HelmRelease has failed. After a rollback, Ready says only that the rollback succeeded, and Stalled counts the attempts. */
export function releaseFailure(object: LiveObject): string | undefined {
  if (object.kind !== 'HelmRelease' || currentCondition(object, 'Ready')?.status === 'True') return undefined;
  const results = ['Released', 'TestSuccess'].map((type) => currentCondition(object, type));
  return results.find((result) => result?.status === 'False')?.text;
}

/** The error for which Argo CD cannot compare or sync an Application. */
export function argoError(object: LiveObject): string | undefined {
  const conditions = objects(map(object, 'status')['conditions']);
  return text(conditions.find((one) => text(one, 'type')?.endsWith('Error')) ?? {}, 'message');
}

function reportedState(object: LiveObject): ObjectState {
  const status = map(object, 'status');
  const ready = currentCondition(object, 'Ready');
  const isFailing = ready?.status === 'False';
  if (object.metadata['deletionTimestamp'] !== undefined)
    return progressing(`it is being deleted${isFailing ? `: ${ready.text}` : ''}`);

  const stalled = conditionOf(status, 'Stalled');
  const cause = releaseFailure(object);
  if (cause !== undefined) return { kind: stalled?.status === 'True' ? 'failed' : 'progressing', why: cause };

  const generation = number(map(object, 'metadata'), 'generation');
  const observed = number(status, 'observedGeneration');

  // A failing Flux object keeps an old `observedGeneration` and Reconciling=True, and gives its reason only in Ready.
  const isSeen = isFailing || (ready?.status === 'Unknown' && ready.generation !== undefined);
  if (observed !== undefined && generation !== undefined && observed !== generation)
    return progressing(isSeen ? ready.text : 'its controller has not seen the latest change yet');
  if (stalled?.status === 'True') return { kind: 'failed', why: stalled.text };

  const reconciling = conditionOf(status, 'Reconciling');
  if (reconciling?.status === 'True') return progressing((isFailing ? ready : reconciling).text);

  return (BY_KIND[object.kind] ?? byReadyCondition)(object, status);
}

const BY_KIND: Readonly<Record<string, (object: LiveObject, status: Json) => ObjectState>> = {
  DaemonSet: daemonSet,
  Deployment: deployment,
  StatefulSet: statefulSet,
  CustomResourceDefinition: (_, status) => {
    const names = conditionOf(status, 'NamesAccepted');
    if (names?.status === 'False') return { kind: 'failed', why: names.text };
    return conditionOf(status, 'Established')?.status === 'True' ? CURRENT : progressing('it is not served yet');
  },
  Job: (_, status) => {
    const failed = conditionOf(status, 'Failed');
    if (failed?.status === 'True') return { kind: 'failed', why: failed.text };
    return conditionOf(status, 'Complete')?.status === 'True' ? CURRENT : progressing('it has not finished yet');
  },
  APIService: (_, status) => byCondition(status, 'Available'),
  Application: application,
  Namespace: (_, status) => (text(status, 'phase') === 'Terminating' ? progressing('it is being deleted') : CURRENT),
  Service: () => CURRENT,
  PodDisruptionBudget: () => CURRENT,
};

/** A DaemonSet with no desired pods is ready: charts ship DaemonSets for node types that a cluster may not have. */
function daemonSet(_: LiveObject, status: Json): ObjectState {
  const desired = number(status, 'desiredNumberScheduled');
  if (number(status, 'observedGeneration') === undefined || desired === undefined) return progressing('no pods yet');

  const [updated, ready, available] = ['updatedNumberScheduled', 'numberReady', 'numberAvailable'].map(
    (name) => number(status, name) ?? 0,
  );
  const least = Math.min(updated ?? 0, ready ?? 0, available ?? 0);
  if (least >= desired) return CURRENT;

  return { kind: 'progressing', why: `ready on ${least} of ${desired} nodes`, unreadyPods: desired - least };
}

/** The state of an Argo CD Application, which has no Ready condition. */
function application(object: LiveObject, status: Json): ObjectState {
  const sync = text(map(status, 'sync'), 'status');
  const health = text(map(status, 'health'), 'status');

  // After a revert the Application is in sync and healthy, but the retries of the bad commit still block every later one.
  const retried = retriedSync(object);
  if (retried !== undefined) return { kind: 'failed', why: argoError(object) ?? retried.why };

  // Suspended is the health of a CronJob or Deployment that Git has paused.
  if (sync === 'Synced' && (health === 'Healthy' || health === 'Suspended')) return CURRENT;

  const operation = map(status, 'operationState');
  const why = argoError(object) ?? resourceCause(status) ?? text(operation, 'message') ?? 'no sync has finished yet';
  if (['Error', 'Failed'].includes(text(operation, 'phase') ?? '')) return { kind: 'failed', why };

  return progressing(`sync ${sync ?? 'Unknown'}, health ${health ?? 'Unknown'}: ${why}`);
}

function deployment(object: LiveObject, status: Json): ObjectState {
  if (hasWorkingCiliumOperator(object, status)) return CURRENT;

  const progress = conditionOf(status, 'Progressing');
  if (progress?.reason === 'ProgressDeadlineExceeded') return { kind: 'failed', why: progress.text };

  const wanted = number(map(object, 'spec'), 'replicas') ?? 1;
  return replicas(
    status,
    wanted,
    Math.min(number(status, 'availableReplicas') ?? 0, number(status, 'updatedReplicas') ?? 0),
  );
}

/**
 * Cilium's chart asks for two operators on different nodes, and only their leader works. So one is enough, as on a cluster whose other nodes
 * have not joined yet. While an old replica is left, the available one may be that.
 */
function hasWorkingCiliumOperator({ metadata }: LiveObject, status: Json): boolean {
  const isRolledOut = number(status, 'updatedReplicas') === number(status, 'replicas');

  return metadata.name === 'cilium-operator' && isRolledOut && (number(status, 'availableReplicas') ?? 0) > 0;
}

function statefulSet(object: LiveObject, status: Json): ObjectState {
  const wanted = number(map(object, 'spec'), 'replicas') ?? 1;
  if (text(status, 'currentRevision') !== text(status, 'updateRevision')) return progressing('an update is under way');
  return replicas(status, wanted, number(status, 'readyReplicas') ?? 0);
}

function replicas(status: Json, wanted: number, ready: number): ObjectState {
  const total = number(status, 'replicas') ?? 0;
  if (ready < wanted) return progressing(`${ready} of ${wanted} replicas are ready`);
  return total > wanted ? progressing(`${total - wanted} old replicas are terminating`) : CURRENT;
}

/** Most operators' objects have a Ready condition. An object with no conditions counts as ready. */
function byReadyCondition(_: LiveObject, status: Json): ObjectState {
  return conditionOf(status, 'Ready') === undefined ? CURRENT : byCondition(status, 'Ready');
}

function byCondition(status: Json, type: string): ObjectState {
  const condition = conditionOf(status, type);
  if (condition?.status === 'True') return CURRENT;
  return progressing(condition?.text ?? `it is not ${type} yet`);
}

interface Condition {
  readonly status: string;
  readonly reason: string;
  readonly text: string;
  /** The object's generation when the condition was written. */
  readonly generation: number | undefined;
}

function conditionOf(status: Json, type: string): Condition | undefined {
  const found = objects(status['conditions']).find((condition) => text(condition, 'type') === type);
  if (found === undefined) return undefined;

  const reason = text(found, 'reason') ?? '';
  return {
    status: text(found, 'status') ?? 'Unknown',
    reason,
    text: text(found, 'message') || reason || type,
    generation: number(found, 'observedGeneration'),
  };
}

/** A line for each object that is not ready, with the reason. Nothing would end a wait for a suspended one, so it has none. */
export function unreadyLines(all: readonly LiveObject[]): readonly string[] {
  return all.flatMap((object) => {
    const state = stateOf(object);
    if (state.kind === 'current' || isSuspended(object)) return [];
    const line = `${objectText(referenceOf(object))}: ${state.why}`;
    if (retriedSync(object)?.isOutdated !== true) return line;
    const words = terminateArguments(object.metadata.namespace ?? 'default', object.metadata.name);
    return `${line}; \`kubectl ${words.map((word) => shellWord(word)).join(' ')}\` ends that sync`;
  });
}

function progressing(why: string): ObjectState {
  return { kind: 'progressing', why };
}
