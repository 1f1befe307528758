/** Whether an object is ready, by the rules of kstatus, which Flux uses and Argo CD resembles. */
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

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

function reportedState(object: LiveObject): ObjectState {
  const status = map(object, 'status');
  if (object.metadata['deletionTimestamp'] !== undefined) return progressing('it is being deleted');
  const [generation, observed] = [number(map(object, 'metadata'), 'generation'), number(status, 'observedGeneration')];
  // A failing Flux object keeps an old `observedGeneration` and Reconciling=True, and gives its reason only in Ready.
  const ready = conditionOf(status, 'Ready');
  const isFailing = ready?.status === 'False' && (ready.generation ?? generation) === generation;
  if (observed !== undefined && generation !== undefined && observed !== generation)
    return progressing(isFailing ? ready.text : 'its controller has not seen the latest change yet');
  const stalled = conditionOf(status, 'Stalled');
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
function application(_: LiveObject, status: Json): ObjectState {
  const [sync, health] = [text(map(status, 'sync'), 'status'), text(map(status, 'health'), 'status')];
  if (sync === 'Synced' && health === 'Healthy') return CURRENT;
  const trouble = objects(status['conditions']).find((condition) => (text(condition, 'type') ?? '').endsWith('Error'));
  const operation = map(status, 'operationState');
  const why = text(trouble ?? {}, 'message') ?? text(operation, 'message') ?? 'no sync has finished yet';
  if (['Error', 'Failed'].includes(text(operation, 'phase') ?? '')) return { kind: 'failed', why };
  return progressing(`sync ${sync ?? 'Unknown'}, health ${health ?? 'Unknown'}: ${why}`);
}

function deployment(object: LiveObject, status: Json): ObjectState {
  const progress = conditionOf(status, 'Progressing');
  if (progress?.reason === 'ProgressDeadlineExceeded') return { kind: 'failed', why: progress.text };
  const wanted = number(map(object, 'spec'), 'replicas') ?? 1;
  return replicas(
    status,
    wanted,
    Math.min(number(status, 'availableReplicas') ?? 0, number(status, 'updatedReplicas') ?? 0),
  );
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

function progressing(why: string): ObjectState {
  return { kind: 'progressing', why };
}
