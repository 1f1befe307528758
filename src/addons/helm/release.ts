/** Installs, upgrades or removes a Helm release. Safe to rerun after a kill at any point. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { listField } from '../../base/record.ts';
import { claimObject, markedRelease, withHelmMarks } from '../../kubernetes/addons/claim.ts';
import { differsFrom } from '../../kubernetes/addons/edits.ts';
import { KindResolver, type FoundObject } from '../../kubernetes/addons/kinds.ts';
import { NEVER_PRUNED, objectKey, readManifests, type ObjectReference } from '../../kubernetes/addons/manifests.ts';
import { FIELD_MANAGER, HELM_MANAGER, ownerOf } from '../../kubernetes/addons/owner.ts';
import { readHelmHistory, runningRevision, type HelmRelease } from '../../kubernetes/helm-releases.ts';
import { map, objects, text } from '../../kubernetes/objects.ts';
import type { KubernetesSession, LiveObject, NamespacedName } from '../../kubernetes/port.ts';
import { RECORD_FIELDS, RECORDS } from '../../kubernetes/records.ts';
import { findReleaseObjects } from '../live-addon.ts';
import { changedValues, isOtherVersion } from '../release-changes.ts';
import { rollbackCommand, uninstallCommand, upgradeCommand, type ChartRequest } from './commands.ts';
import type { Helm } from './port.ts';
import { changeRecord, isIchorsRevision, moveRecords, releaseOutline, removeRecords, storageOf } from './records.ts';
import type { Report } from '../../base/report.ts';

export interface HelmRun {
  readonly helm: Helm;
  readonly session: KubernetesSession;
  readonly signal: AbortSignal;
  readonly report: Report;
}

export interface Upgrade {
  readonly chartRequest: ChartRequest;
  /** A keyed digest of the chart request and of a local chart's files. */
  readonly digest: string;
  /** The objects of the new revision, as the cluster has them now. */
  readonly objects: readonly FoundObject[];
  readonly running: HelmRelease | undefined;
  /** The objects of the running revision. */
  readonly former: readonly FoundObject[];
  /** The keys of edited objects that may be overwritten. */
  readonly overwritten: readonly string[];
}

export async function upgradeRelease(upgrade: Upgrade, run: HelmRun): Promise<void> {
  const { chartRequest, running } = upgrade;
  const { helm, session, signal, report } = run;
  const { objects: server } = session;
  const place = { name: chartRequest.release, namespace: chartRequest.namespace };
  for (const name of new Set([chartRequest.namespace, chartRequest.storage ?? chartRequest.namespace]))
    await ensureNamespace(name, run);
  if (running?.name === place.name) await moveRecords(server, storageOf(running), place.namespace, signal);
  const claimed = await prepareObjects(upgrade, place, run);
  await recoverFailedRelease(chartRequest, place, run);
  const revision = ((await readHelmHistory(server, place, { signal })).at(-1)?.revision ?? 0) + 1;
  report(`installing Helm release ${place.namespace}/${place.name} (revision ${revision})`);
  const labels = { [RECORDS.revision.name]: String(revision), [RECORD_FIELDS.digest]: upgrade.digest };
  await helm(upgradeCommand(chartRequest, labels), session, signal);
  const release = runningRevision(await readHelmHistory(server, place, { signal }));
  if (release?.status !== 'deployed' || !isIchorsRevision(release))
    throw new IchorError('failed', `Helm finished, but the release ${place.name} has no deployed revision ${revision}`);

  await restoreObjects(release, new Set([...claimed, ...upgrade.overwritten]), run);
  await moveRecords(server, place, chartRequest.storage ?? place.namespace, signal);
}

export async function ensureNamespace(name: string, { session: { objects: server }, signal }: HelmRun): Promise<void> {
  const address = { apiVersion: 'v1', plural: 'namespaces', name };
  if ((await server.get(address, { signal })) !== undefined) return;
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
  await server.apply(address, namespace, { manager: FIELD_MANAGER, force: false }, { signal });
}

/** Adopts existing objects into the release, and protects dropped objects that hold data. Returns the keys of objects that are new to Helm. */
async function prepareObjects(
  upgrade: Upgrade,
  place: NamespacedName,
  { session, signal }: HelmRun,
): Promise<readonly string[]> {
  const { objects: server } = session;
  const kinds = new KindResolver(server);
  const keysOf = (all: readonly FoundObject[]): ReadonlySet<string> =>
    new Set(all.map(({ reference }) => objectKey(reference)));
  const wanted = keysOf(upgrade.objects);
  const known = keysOf(upgrade.former);
  const claimed: string[] = [];

  for (const object of upgrade.objects) {
    const { address, live, reference } = await kinds.find(object.reference, { signal });
    if (address === undefined || live === undefined) continue;
    if (!isInRelease(live, place) || ownerOf(live).kind === 'ichor')
      await claimObject(server, { address, live }, place, signal);
    if (!known.has(objectKey(reference))) claimed.push(objectKey(reference));
  }

  for (const { address, live, reference } of upgrade.former)
    if (address && live && NEVER_PRUNED.has(live.kind) && !wanted.has(objectKey(reference)))
      await server.merge(address, { metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } } }, { signal });

  return claimed;
}

export function isInRelease(live: LiveObject, { name, namespace }: NamespacedName): boolean {
  const marked = markedRelease(live);
  return marked?.name === name && marked.namespace === namespace && !['flux', 'argocd'].includes(ownerOf(live).kind);
}

/** Cleans up after a killed or failed attempt. That attempt cannot still be running, because this run holds the Lease. */
async function recoverFailedRelease(chartRequest: ChartRequest, place: NamespacedName, run: HelmRun): Promise<void> {
  const { helm, session, signal, report } = run;
  const history = await readHelmHistory(session.objects, place, { signal });
  const latest = history.at(-1);
  const deployed = history.findLast(({ status }) => status === 'deployed');
  if (latest === undefined || latest === deployed) return;

  const info = map(latest.record, 'info');
  // Retrying a first install as an upgrade would run the wrong hooks.
  if (latest.revision === 1 || latest.status.startsWith('uninstall'))
    return removeRecords(session.objects, place, signal);

  if (latest.status !== 'failed')
    await changeRecord(session.objects, latest, { info: { ...info, status: 'failed' } }, signal);
  const isRetry =
    !isOtherVersion(latest.version, chartRequest.version) &&
    changedValues(latest.values, chartRequest.values).length === 0;
  if (deployed === undefined || isRetry || text(info, 'description')?.includes('pre-upgrade hooks') === true) return;

  // Roll back first. An upgrade starts from the last deployed revision, and would leave behind objects that the failed revision added.
  report(`Helm is rolling back the failed revision ${latest.revision} first`);
  await helm(rollbackCommand(place, deployed.revision), session, signal).catch((reason: unknown) => {
    if (!(reason instanceof IchorError) || reason.code !== 'failed') throw reason;
    report(`warning: settings of revision ${latest.revision} may remain, because ${messageOf(reason)}`, 'notice');
  });
}

/**
 * Reapplies the given objects from the release's manifest, without Helm, so a repair creates no revision and no new certificate. This also
 * repairs CRDs and custom objects, whose live state Helm ignores.
 */
export async function restoreObjects(
  release: HelmRelease,
  keys: ReadonlySet<string>,
  { session: { objects: server }, signal }: HelmRun,
): Promise<void> {
  if (keys.size === 0) return;

  const manifests = readManifests(release.manifest, `the Helm release ${release.name}`);
  for (const { address, live, applied, reference } of await findReleaseObjects(
    new KindResolver(server),
    manifests,
    release.namespace,
    signal,
  )) {
    if (address === undefined || !keys.has(objectKey(reference)) || (live && !differsFrom(applied, live))) continue;
    const applyOptions = { manager: HELM_MANAGER, force: true };
    await server.apply(address, withHelmMarks(applied, release), applyOptions, { signal, timeoutMs: 60_000 });
  }
}

/** Uninstalls a release, and returns the objects that are kept because they hold data. `announce` runs before the chart's clean-up hooks. */
export async function uninstallRelease(
  storage: NamespacedName,
  run: HelmRun,
  announce?: () => Promise<void>,
): Promise<readonly ObjectReference[]> {
  const { helm, session, signal } = run;
  const { objects: server } = session;
  const history = await readHelmHistory(server, storage, { signal });
  const latest = history.at(-1);
  if (latest === undefined) return [];

  const all = await findReleaseObjects(
    new KindResolver(server),
    history.flatMap(releaseOutline),
    latest.namespace,
    signal,
  );
  const own = [...new Map(all.map((object) => [objectKey(object.reference), object])).values()].filter(
    ({ live }) => live !== undefined && isInRelease(live, latest),
  );

  // Helm deletes whatever its record lists, even a CRD, or an object that has another owner by now.
  const toDelete = own.filter(({ reference }) => !NEVER_PRUNED.has(reference.kind));
  const manifest = toDelete.map(({ applied }) => `---\n${JSON.stringify(applied)}\n`).join('');
  await changeRecord(server, latest, { manifest }, signal);
  await moveRecords(server, storage, latest.namespace, signal);
  const hooks = objects(latest.record['hooks']).filter((hook) => listField(hook, 'events').includes('pre-delete'));
  const hasCleanedUp = hooks.length > 0 && hooks.every((hook) => text(map(hook, 'last_run'), 'phase') === 'Succeeded');
  if (!hasCleanedUp) await announce?.();
  await helm(uninstallCommand(latest, !hasCleanedUp), session, signal);

  return own.filter((object) => !toDelete.includes(object)).map(({ reference }) => reference);
}
