/** Tells the objects of Flux and Argo CD that need a person from those that are suspended, at work, or waiting for another object. */
import { revisionsIn, type ArgoApplication } from '../kinds/argocd.ts';
import { titleOf, writtenAt } from '../kinds/fields.ts';
import type { FluxObject, FluxReference } from '../kinds/flux.ts';
import type { GitOpsObject } from '../kinds/gitops.ts';
import { conditionText, currentCondition } from '../kinds/reported.ts';
import { isSuspended, releaseFailure, syncStateOf } from './state.ts';
import { applicationSetError, argoError, resourceName, resourcesWithHealth, retriedSync } from './argo-status.ts';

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
export function unsyncedObjects(all: readonly GitOpsObject[], now = Infinity): readonly UnsyncedObject[] {
  const byName = new Map(all.map((object) => [titleOf(object), object]));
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

function judge(live: GitOpsObject, all: ReadonlyMap<string, GitOpsObject>, now: number): UnsyncedObject | undefined {
  const object = titleOf(live);
  if (isSuspended(live)) return { object, state: 'suspended', why: 'it is suspended' };
  if (live.kind === 'ApplicationSet') {
    const error = applicationSetError(live);
    return error === undefined ? undefined : { object, state: 'failed', why: error };
  }

  if (syncStateOf(live).kind === 'current') return undefined;

  const why = whyOf(live);
  const isOfArgoCd = live.kind === 'Application';
  const failure = isOfArgoCd ? argoFailure(live) : fluxFailure(live);
  const outdated = isOfArgoCd && retriedSync(live)?.isOutdated === true && { retriesOlderRevision: true as const };
  if (failure !== undefined) return { object, state: 'failed', why: failure, ...outdated };
  if (isOfArgoCd && awaitsManualSync(live)) return { object, state: 'suspended', why: 'its automatic sync is off' };

  const isNew = !hasApplied(live) && { isNew: true as const };
  return now - workingSince(live, all) < PATIENCE_MINUTES * 60_000
    ? { object, state: 'progressing', why, ...isNew }
    : { object, state: 'failed', why: `${why} (for over ${PATIENCE_MINUTES} minutes)`, ...isNew };
}

function fluxFailure(live: FluxObject): string | undefined {
  const ready = currentCondition(live, 'Ready');
  const hasFailed = syncStateOf(live).kind === 'failed' || releaseFailure(live) !== undefined;
  if (hasFailed || (ready?.status === 'False' && !isWaiting(live))) return whyOf(live);

  // A retry resets the conditions. From Flux 2.7 on, the history of a Kustomization keeps the last result.
  const result = live.kind === 'Kustomization' ? live.status.history[0]?.lastReconciledStatus : undefined;
  const isRetry = ready?.status === 'Unknown' && result?.endsWith('Failed') === true;
  return isRetry ? `${result}, and Flux is trying again` : undefined;
}

function argoFailure(live: ArgoApplication): string | undefined {
  const { sync, health, operationState: operation } = live.status;
  if (hasOwnError(live) || health.status === 'Degraded') return whyOf(live);

  // Self-healing repeats a sync that never ends the difference, so its start time shows no stall.
  const isSameRevision = revisionsIn(sync).join() === revisionsIn(operation.syncResult).join();
  const isFutile = sync.status === 'OutOfSync' && operation.phase === 'Succeeded' && isSameRevision;

  return isFutile && !awaitsManualSync(live) ? whyOf(live) : undefined;
}

function hasOwnError(live: ArgoApplication): boolean {
  return syncStateOf(live).kind === 'failed' || argoError(live) !== undefined;
}

function awaitsManualSync({ spec, status }: ArgoApplication): boolean {
  const isAutomatic = spec.syncPolicy.automated?.enabled === true;

  return !isAutomatic && status.operationState.phase !== 'Running' && status.sync.status === 'OutOfSync';
}

/** Flux sets Ready to False also while an object waits for a dependency, or for its source after a reboot. */
function isWaiting(live: FluxObject): boolean {
  const ready = currentCondition(live, 'Ready');
  if (ready?.status !== 'False') return false;

  return (
    /^(DependencyNotReady|SourceNotReady|NoSourceArtifact)$/.test(ready.reason) ||
    /artifact not found/i.test(conditionText(ready))
  );
}

/** The dependencies and sources of a waiting object. */
function awaitedBy(live: GitOpsObject | undefined): readonly string[] {
  if (live === undefined || live.kind === 'ApplicationSet') return [];
  if (live.kind === 'Application') return degradedChildren(live);
  if (!isWaiting(live) || releaseFailure(live) !== undefined) return [];

  const { kind, spec } = live;
  const dependencies = 'dependsOn' in spec ? spec.dependsOn.map((one) => referredTo(live, { ...one, kind })) : [];
  const chart = live.kind === 'HelmRelease' ? live.status.helmChart : undefined;

  return [...dependencies, ...sourcesOf(live), ...(chart === undefined ? [] : [`HelmChart ${chart}`])];
}

/** The Applications and ApplicationSets whose failure a parent only repeats. */
function degradedChildren(live: ArgoApplication): readonly string[] {
  const degraded = hasOwnError(live) ? [] : resourcesWithHealth(live, 'Degraded');

  return degraded.every(({ kind }) => /^Application(Set)?$/.test(kind)) ? degraded.map(resourceName) : [];
}

function sourcesOf(live: FluxObject): readonly string[] {
  if (live.kind === 'FluxInstance') return [];

  const references =
    live.kind === 'HelmRelease' ? [live.spec.chartRef, live.spec.chart.spec.sourceRef] : [live.spec.sourceRef];
  return references.flatMap((one) => (one === undefined ? [] : referredTo(live, one)));
}

function referredTo({ metadata }: FluxObject, { kind, namespace = metadata.namespace, name }: FluxReference): string {
  return `${kind} ${namespace}/${name}`;
}

/** When the object's present work began. A time that every retry or refresh renews would hide a stall. */
function workingSince(live: FluxObject | ArgoApplication, all: ReadonlyMap<string, GitOpsObject>): number {
  const { creationTimestamp, deletionTimestamp } = live.metadata;
  if (live.kind === 'Application') {
    const { health, operationState } = live.status;
    return Math.max(creationTimestamp, deletionTimestamp, health.lastTransitionTime, operationState.startedAt);
  }

  const isUnapplied =
    live.kind === 'Kustomization' && live.status.lastAttemptedRevision !== live.status.lastAppliedRevision;
  const times = isUnapplied
    ? sourcesOf(live).map((name) => fetchedAt(all.get(name)))
    : live.status.conditions.map(({ lastTransitionTime }) => lastTransitionTime);

  return Math.max(writtenAt(live), deletionTimestamp, ...times);
}

function fetchedAt(source: GitOpsObject | undefined): number {
  return source !== undefined && 'artifact' in source.status ? source.status.artifact.lastUpdateTime : 0;
}

/** Flux reports the generation -1 until its first success. */
function hasApplied({ kind, status }: FluxObject | ArgoApplication): boolean {
  return kind === 'Application' ? status.history.length > 0 : (status.observedGeneration ?? 0) > 0;
}

function whyOf(live: GitOpsObject): string {
  const state = syncStateOf(live);
  return state.kind === 'current' ? 'in sync' : state.why;
}
