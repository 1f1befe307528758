/**
 * Keeps Argo CD and Flux from restoring a suspended budget. Pauses the budget's manager and all its parents, since a parent would unpause its
 * child. The same call saves the old setting in an annotation, so any later run can resume the managers.
 */
import { IchorError } from '../base/errors.ts';
import { isRecord } from '../base/record.ts';
import { ownerOf } from './addons/owner.ts';
import { changeObject, type ObjectChange } from './change-object.ts';
import { APPLICATION_SETS, APPLICATIONS } from './kinds/argocd.ts';
import { titleOf } from './kinds/fields.ts';
import { HELM_RELEASES, KUSTOMIZATIONS } from './kinds/flux.ts';
import type { Kind } from './kinds/kind.ts';
import { map, objects as records, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

const PAUSED = RECORDS.paused.name;
const PAUSED_BY = RECORDS.pausedBy.name;

interface PausableKind {
  readonly kind: string;
  /** The objects stay raw, since a pause saves and restores settings that the kind does not declare. */
  readonly of: Pick<Kind, 'apiVersion' | 'plural'>;
  /** The path in `spec` of the field that controls syncing. */
  readonly path: readonly [string] | readonly [string, string];
  /** The value of the field while it is paused; null: the field is absent. */
  readonly paused: unknown;
}

/** Listed in resume order, parents last. */
const PAUSABLE_KINDS: readonly PausableKind[] = [
  { kind: 'HelmRelease', of: HELM_RELEASES, path: ['suspend'], paused: true },
  { kind: 'Kustomization', of: KUSTOMIZATIONS, path: ['suspend'], paused: true },
  { kind: 'Application', of: APPLICATIONS, path: ['syncPolicy', 'automated'], paused: null },
  // `create-only` still creates Applications, but leaves existing ones alone.
  { kind: 'ApplicationSet', of: APPLICATION_SETS, path: ['syncPolicy', 'applicationsSync'], paused: 'create-only' },
];

interface Manager {
  readonly level: PausableKind;
  readonly object: LiveObject;
}

/** Returns the objects that this call paused, such as `Application argocd/apps`. */
export async function pauseGitOps(
  objects: ObjectServer,
  managed: LiveObject,
  holder: string,
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const managers = await managersOf(objects, managed, options);
  const paused: string[] = [];

  // Pause from the top down, so that no parent can undo a pause.
  for (const { level, object: found } of managers.toReversed()) {
    const pause = (object: LiveObject): ObjectChange | undefined => {
      if (annotationOf(object) !== undefined || isPaused(level, syncFieldValue(level, object))) return undefined;
      const [field, inner] = level.path;
      const annotations = { [PAUSED]: JSON.stringify(syncSettingToSave(level, object)), [PAUSED_BY]: holder };
      return { annotations, spec: { [field]: inner === undefined ? level.paused : { [inner]: level.paused } } };
    };
    if (await changeObject(objects, addressOf(level, found), pause, options)) paused.push(titleOf(found));
  }

  return paused;
}

/** Resumes all paused objects, keeping any setting that was changed in the meantime. */
export async function resumeGitOps(objects: ObjectServer, options: KubernetesCallOptions): Promise<void> {
  const annotations = { [PAUSED]: null, [PAUSED_BY]: null };
  for (const { level, object: found } of await pausedObjects(objects, options)) {
    const resume = (object: LiveObject): ObjectChange | undefined => {
      if (annotationOf(object) === undefined) return undefined;
      const isAsLeft = JSON.stringify(syncFieldValue(level, object)) === JSON.stringify(level.paused);
      return isAsLeft
        ? { annotations, spec: { [level.path[0]]: restorePatch(level, savedSyncSetting(level, object)) } }
        : { annotations };
    };
    await changeObject(objects, addressOf(level, found), resume, options);
  }
}

export interface PausedGitOps {
  /** `Application argocd/apps` */
  readonly object: string;
  /** The run that paused the object. */
  readonly by: string;
}

export async function pausedGitOps(
  objects: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly PausedGitOps[]> {
  return (await pausedObjects(objects, options)).map(({ object }) => ({
    object: titleOf(object),
    by: object.metadata.annotations?.[PAUSED_BY] ?? 'somebody',
  }));
}

async function pausedObjects(objects: ObjectServer, options: KubernetesCallOptions): Promise<readonly Manager[]> {
  const lists = await Promise.all(PAUSABLE_KINDS.map((level) => objects.list(selectionOf(level), options)));
  return PAUSABLE_KINDS.flatMap((level, index) =>
    (lists[index] ?? []).flatMap((object) => (annotationOf(object) === undefined ? [] : { level, object })),
  );
}

/** The object's chain of managers, nearest first. A self-managing one appears once. */
async function managersOf(
  objects: ObjectServer,
  managed: LiveObject,
  options: KubernetesCallOptions,
): Promise<readonly Manager[]> {
  const found: Manager[] = [];
  let next = await managerOf(objects, managed, options);

  while (next !== undefined && !found.some(({ object }) => object.metadata.uid === next?.object.metadata.uid)) {
    found.push(next);
    next = await managerOf(objects, next.object, options);
  }

  return found;
}

async function managerOf(
  objects: ObjectServer,
  managed: LiveObject,
  options: KubernetesCallOptions,
): Promise<Manager | undefined> {
  const { namespace = '' } = managed.metadata;
  const maker = records(managed.metadata['ownerReferences']).find(({ kind }) => kind === 'ApplicationSet');
  if (maker !== undefined) return find(objects, 'ApplicationSet', `${namespace}/${text(maker, 'name') ?? ''}`, options);

  const owner = ownerOf(managed, { isMarkEnough: true });
  if (owner.kind === 'flux') return find(objects, owner.by, owner.name, options);
  if (owner.kind !== 'argocd') return undefined;

  const level = PAUSABLE_KINDS.find(({ kind }) => kind === 'Application');
  // An Application outside Argo CD's namespace is tracked as NAMESPACE_NAME.
  const object = (level === undefined ? [] : await objects.list(selectionOf(level), options)).find(({ metadata }) =>
    [metadata.name, `${metadata.namespace}_${metadata.name}`].includes(owner.application),
  );

  return level === undefined || object === undefined ? undefined : { level, object };
}

async function find(
  objects: ObjectServer,
  kind: string,
  place: string,
  options: KubernetesCallOptions,
): Promise<Manager | undefined> {
  const level = PAUSABLE_KINDS.find((one) => one.kind === kind);
  const [namespace = '', name = ''] = place.split('/');
  if (level === undefined || name === '') return undefined;

  const object = await objects.get({ ...selectionOf(level), namespace, name }, options);
  return object === undefined ? undefined : { level, object };
}

function isPaused({ kind, paused }: PausableKind, value: unknown): boolean {
  if (kind === 'Application') return value === null || (isRecord(value) && value['enabled'] === false);
  return value === paused;
}

function syncFieldValue({ path: [field, inner] }: PausableKind, object: LiveObject): unknown {
  const spec = map(object, 'spec');
  return (inner === undefined ? spec[field] : map(spec, field)[inner]) ?? null;
}

function syncSettingToSave({ path: [field] }: PausableKind, object: LiveObject): unknown {
  return map(object, 'spec')[field] ?? null;
}

/** The saved value as a merge patch: null removes a field that was absent. */
function restorePatch({ path: [, inner] }: PausableKind, saved: unknown): unknown {
  if (inner === undefined || !isRecord(saved)) return saved ?? null;
  return { [inner]: saved[inner] ?? null };
}

function annotationOf({ metadata }: LiveObject): string | undefined {
  return metadata.annotations?.[PAUSED];
}

/** Throws if the annotation is damaged. Taking the setting as absent would delete an Application's whole sync policy. */
function savedSyncSetting({ path: [field] }: PausableKind, object: LiveObject): unknown {
  try {
    return JSON.parse(annotationOf(object) ?? 'null');
  } catch {
    throw new IchorError(
      'failed',
      `${titleOf(object)} cannot be resumed, because its annotation ${PAUSED} is not JSON`,
      {
        hint: `Set its \`spec.${field}\` as it was before the pause, and run this again.`,
      },
    );
  }
}

function selectionOf({ of: { apiVersion, plural } }: PausableKind): Omit<ObjectAddress, 'name'> {
  return { apiVersion, plural };
}

function addressOf(level: PausableKind, { metadata: { namespace, name } }: LiveObject): ObjectAddress {
  return { ...selectionOf(level), name, ...(namespace === undefined ? {} : { namespace }) };
}
