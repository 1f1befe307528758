/** Tells the objects of Flux and Argo CD that need a person from those that are suspended, at work, or waiting for another object. */
import { map, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';
import { objectText, referenceOf } from './manifests.ts';
import { argoError, currentCondition, isSuspended, releaseFailure, stateOf } from './state.ts';
import { applicationSetError, resourceName, resourcesWithHealth, retriedSync } from './argo-status.ts';

/** An object of Flux or Argo CD that is not known to be in sync. */
export interface UnsyncedObject {
  /** `HelmRelease default/echo` */
  readonly object: string;
  /** `failed`: it reports an error, or makes no progress. `blocked`: it waits for a failed object. */
  readonly state: 'failed' | 'blocked' | 'progressing' | 'suspended';
  readonly why: string;
  /** The failed object for which a blocked one waits. */
  readonly blockedBy?: string;
  /** The tool has never applied it. */
  readonly isNew?: true;
  /** Argo CD retries the failed sync of an older revision, and so does not try the newest. */
  readonly retriesOlderRevision?: true;
  /** Present if the Git server refuses the fetch for a known cause. */
  readonly advice?: FetchAdvice;
}

export interface FetchAdvice {
  /** Names the repository, and the key, token or branch to correct. Objects with the same text have the same fault. */
  readonly text: string;
  /** The SOPS file and the key under which a new token belongs. */
  readonly store?: { readonly file: string; readonly key: string };
}

/** Work without an error counts as normal for this long. A large release on slow disks takes many minutes. */
const PATIENCE_MINUTES = 30;
const ORDER: readonly UnsyncedObject['state'][] = ['failed', 'blocked', 'progressing', 'suspended'];

/** Returns failed objects first, and otherwise keeps the order. Without `now`, work in progress cannot be told from a stall, and counts as one. */
export function unsyncedObjects(all: readonly LiveObject[], now = Infinity): readonly UnsyncedObject[] {
  const byName = new Map(all.map((object) => [nameOf(object), object]));
  const own = new Map(all.flatMap((object) => judge(object, byName, now) ?? []).map((one) => [one.object, one]));
  const awaited = new Map<string, ReadonlySet<string>>();

  for (const name of own.keys()) {
    const found = new Set([name]);
    for (const next of found)
      for (const need of awaitedBy(byName.get(next)))
        if (own.get(next)?.state !== 'suspended' && (own.get(need)?.state ?? 'suspended') !== 'suspended')
          found.add(need);
    awaited.set(name, found);
  }

  // An object at the end of a chain of waits, or in a cycle, answers for itself.
  const isOrigin = (name: string): boolean =>
    [...(awaited.get(name) ?? [])].every((other) => awaited.get(other)?.has(name));

  return [...own.values()]
    .map((one): UnsyncedObject => {
      const live = byName.get(one.object);
      if (live === undefined || isOrigin(one.object)) return one;

      const waiting = { ...one, why: whyOf(live) };
      const blockedBy = [...(awaited.get(one.object) ?? [])].find(
        (other) => own.get(other)?.state === 'failed' && isOrigin(other),
      );

      return blockedBy === undefined
        ? { ...waiting, state: 'progressing' }
        : { ...waiting, state: 'blocked', blockedBy };
    })
    .toSorted((left, right) => ORDER.indexOf(left.state) - ORDER.indexOf(right.state));
}

function judge(live: LiveObject, all: ReadonlyMap<string, LiveObject>, now: number): UnsyncedObject | undefined {
  const object = nameOf(live);
  if (isSuspended(live)) return { object, state: 'suspended', why: 'it is suspended' };
  if (live.kind === 'ApplicationSet') {
    const error = applicationSetError(live);
    return error === undefined ? undefined : { object, state: 'failed', why: error };
  }

  if (stateOf(live).kind === 'current') return undefined;

  const why = whyOf(live);
  const failure = live.kind === 'Application' ? argoFailure(live) : fluxFailure(live);
  const outdated = retriedSync(live)?.isOutdated === true && { retriesOlderRevision: true as const };
  if (failure !== undefined) return { object, state: 'failed', why: failure, ...outdated };
  if (awaitsManualSync(live)) return { object, state: 'suspended', why: 'its automatic sync is off' };

  const isNew = !hasApplied(live) && { isNew: true as const };
  return now - workingSince(live, all) < PATIENCE_MINUTES * 60_000
    ? { object, state: 'progressing', why, ...isNew }
    : { object, state: 'failed', why: `${why} (for over ${PATIENCE_MINUTES} minutes)`, ...isNew };
}

function fluxFailure(live: LiveObject): string | undefined {
  const ready = currentCondition(live, 'Ready');
  const hasFailed = stateOf(live).kind === 'failed' || releaseFailure(live) !== undefined;
  if (hasFailed || (ready?.status === 'False' && !isWaiting(live))) return whyOf(live);

  // A retry resets the conditions. From Flux 2.7 on, the history of a Kustomization keeps the last result.
  const [last = {}] = objects(map(live, 'status')['history']);
  const result = text(last, 'lastReconciledStatus');
  const isRetry = ready?.status === 'Unknown' && result?.endsWith('Failed') === true;
  return isRetry ? `${result}, and Flux is trying again` : undefined;
}

function argoFailure(live: LiveObject): string | undefined {
  if (stateOf(live).kind === 'failed' || argoError(live) !== undefined) return whyOf(live);

  const status = map(live, 'status');
  if (text(map(status, 'health'), 'status') === 'Degraded') return whyOf(live);

  // Self-healing repeats a sync that never ends the difference, so its start time shows no stall.
  const sync = map(status, 'sync');
  const operation = map(status, 'operationState');
  const result = map(operation, 'syncResult');
  const isSameRevision = ['revision', 'revisions'].every((key) => String(sync[key]) === String(result[key]));
  const isFutile = text(sync, 'status') === 'OutOfSync' && text(operation, 'phase') === 'Succeeded' && isSameRevision;

  return isFutile && !awaitsManualSync(live) ? whyOf(live) : undefined;
}

function awaitsManualSync(live: LiveObject): boolean {
  const policy = map(map(live, 'spec'), 'syncPolicy');
  const isAutomatic = Boolean(policy['automated']) && map(policy, 'automated')['enabled'] !== false;
  const status = map(live, 'status');
  const isIdle = text(map(status, 'operationState'), 'phase') !== 'Running';
  return !isAutomatic && isIdle && text(map(status, 'sync'), 'status') === 'OutOfSync';
}

/** Flux sets Ready to False also while an object waits for a dependency, or for its source after a reboot. */
function isWaiting(live: LiveObject): boolean {
  const { status, reason = '', text: message = '' } = currentCondition(live, 'Ready') ?? {};
  const waits = /^(DependencyNotReady|SourceNotReady|NoSourceArtifact)$/.test(reason);
  return status === 'False' && (waits || /artifact not found/i.test(message));
}

/** The dependencies and sources of a waiting object. */
function awaitedBy(live: LiveObject | undefined): readonly string[] {
  if (live?.kind === 'Application') return degradedChildren(live);
  if (live === undefined || !isWaiting(live) || releaseFailure(live) !== undefined) return [];

  const dependencies = objects(map(live, 'spec')['dependsOn']).map((one) =>
    referredTo(live, { ...one, kind: live.kind }),
  );
  const chart = text(map(live, 'status'), 'helmChart');

  return [...dependencies, ...sourcesOf(live), ...(chart === undefined ? [] : [`HelmChart ${chart}`])];
}

/** The Applications and ApplicationSets whose failure a parent only repeats. */
function degradedChildren(live: LiveObject): readonly string[] {
  if (stateOf(live).kind === 'failed' || argoError(live) !== undefined) return [];
  const names = resourcesWithHealth(map(live, 'status'), 'Degraded').map(resourceName);
  return names.every((name) => /^Application(Set)? /.test(name)) ? names : [];
}

function sourcesOf(live: LiveObject): readonly string[] {
  const spec = map(live, 'spec');
  const references = [spec['sourceRef'], spec['chartRef'], map(map(spec, 'chart'), 'spec')['sourceRef']];
  return objects(references).map((one) => referredTo(live, one));
}

function referredTo({ metadata }: LiveObject, reference: Readonly<Record<string, unknown>>): string {
  return `${text(reference, 'kind')} ${text(reference, 'namespace') ?? metadata.namespace}/${text(reference, 'name')}`;
}

/** When the object's present work began. A time that every retry or refresh renews would hide a stall. */
function workingSince(live: LiveObject, all: ReadonlyMap<string, LiveObject>): number {
  const status = map(live, 'status');
  const { creationTimestamp, deletionTimestamp, managedFields } = live.metadata;
  const times = [creationTimestamp, deletionTimestamp];

  if (live.kind === 'Application')
    times.push(map(status, 'health')['lastTransitionTime'], map(status, 'operationState')['startedAt']);
  else {
    const isUnapplied = status['lastAttemptedRevision'] !== status['lastAppliedRevision'];
    const writes = objects(managedFields).filter(({ subresource }) => subresource === undefined);
    times.push(
      ...writes.map(({ time }) => time),
      ...(live.kind === 'Kustomization' && isUnapplied
        ? sourcesOf(live).map((name) => map(map(all.get(name) ?? {}, 'status'), 'artifact')['lastUpdateTime'])
        : objects(status['conditions']).map(({ lastTransitionTime }) => lastTransitionTime)),
    );
  }

  return Math.max(...times.map((time) => Date.parse(String(time)) || 0));
}

/** Flux reports the generation -1 until its first success. */
function hasApplied(live: LiveObject): boolean {
  const status = map(live, 'status');
  return live.kind === 'Application' ? objects(status['history']).length > 0 : Number(status['observedGeneration']) > 0;
}

function whyOf(live: LiveObject): string {
  const state = stateOf(live);
  return state.kind === 'current' ? 'in sync' : state.why;
}

function nameOf(live: LiveObject): string {
  return objectText(referenceOf(live));
}
