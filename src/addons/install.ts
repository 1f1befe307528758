/** Applies the smallest change that an add-on needs: Helm runs only if the release differs, and a new token downloads no manifest. */
import { IchorError } from '../base/errors.ts';
import { tryParseVersion } from '../catalog/version.ts';
import { writeAppliedManifests } from '../kubernetes/addons/applied-manifests.ts';
import { applyAddon, type Addon, type AddonOutcome } from '../kubernetes/addons/apply.ts';
import { KindResolver } from '../kubernetes/addons/kinds.ts';
import { objectKey, referenceOf, isCrd, definedApis } from '../kubernetes/addons/manifests.ts';
import { baselineOf } from '../kubernetes/addons/stale-pods.ts';
import type { Manifest, LiveObject } from '../kubernetes/port.ts';
import { RECORD_FIELDS } from '../kubernetes/records.ts';
import { NO_GATEWAY_API, oldCrdsText, readGatewayApi, usesGatewayApi } from './cilium-gateway.ts';
import { chartVersion, isLocalChart, type ChartRequest, type ChartPreview } from './helm/commands.ts';
import { removeRecords, storageOf } from './helm/records.ts';
import { restoreObjects, uninstallRelease, upgradeRelease, type HelmRun, ensureNamespace } from './helm/release.ts';
import { findReleaseObjects, isOwnObject, type AddonObject, type LiveAddon } from './live-addon.ts';
import { extraObjects, isMissing, addonConfigReaders } from './observe.ts';
import { immutableChanges, immutableText, lostEdits, refuseEdits, refuseForeignObjects } from './obstacles.ts';
import { type Recipe, installsRelease } from './recipe.ts';
import { buildChartRequest, isOtherVersion, releaseChanges, wantedVersion } from './release-changes.ts';
import { changesRoot } from './root-sync.ts';
import { secretManifest, secretToApply } from './secrets.ts';
import type { AddonSources } from './sources.ts';
import { isBuiltIn } from '../kubernetes/built-in.ts';
import { isSyncObject } from './sync-now.ts';
import { readFirstSync } from '../kubernetes/addons/first-sync.ts';
import { ownerOf, FIELD_MANAGER } from '../kubernetes/addons/owner.ts';
import { admitCniAgents } from './pod-security.ts';
import { migratedDigest } from './recipes.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';
import { addonTitle } from '../kubernetes/addons/inventory.ts';

export interface InstallOptions {
  readonly recipeDigest: string;
  /** Allows overwriting manual edits to the add-on's objects. */
  readonly overwrites: boolean;
  /** Objects that have another owner may be adopted. */
  readonly adopts: boolean;
  /** If this is set, the add-on is repaired as it was installed, and changes to the recipe are ignored. */
  readonly onlyRepairs: boolean;
}

export interface Installation extends HelmRun, InstallOptions {
  readonly recipe: Recipe;
  readonly addon: LiveAddon;
  readonly sources: AddonSources;
  readonly digest: (text: string) => string;
  /** Renders the chart, or reads the manifests. */
  render(): Promise<ChartPreview>;
}

/** An add-on's core is the part that comes from its chart or manifests. */
type Core = Pick<Addon, 'objects' | 'retains' | 'releases' | 'installRelease' | 'removeRelease'>;

/** Applies the add-on. Of one that has another owner and is not adopted, only the extra objects and Secrets are applied. */
export async function install(run: Installation): Promise<AddonOutcome> {
  const { recipe, addon, session, signal } = run;
  const server = session.objects;
  const isForeign = staysForeign(run);
  const unserved = isForeign ? undefined : await findUnservedKind(run);
  if (unserved !== undefined) return { kind: 'waiting', waitingFor: unserved };

  const core = isForeign || recipe.onlySyncs === true ? unchangedCore(addon) : await prepareCore(run);
  const extras = await withoutSecondSync(isForeign ? extraObjects(recipe) : recipe.objects, run);
  const manifests = [...core.objects, ...extras];
  const objects = [...manifests, ...(await secretManifests(run))];

  const wanted: Addon = {
    ...core,
    ...identityAfterInstall(run),
    objects,
    isSyncDue: await changesRoot(objects, run, { addon, server, signal }),
    baseline: baselineOf(addonConfigReaders(addon), addon.inventory?.baseline ?? {}, run.digest),
    keepsProof: recipe.name === 'cni',
    takes: (live) => mayTake(live, run),
    onlyMissing: recipe.onlyMissing,
    defaultedBy: recipe.defaultedBy,
    record: () => recordManifests(manifests, core, run),
  };

  if (recipe.item?.role === 'secrets' || recipe.onlySyncs === true) await ensureNamespacesOf(objects, run);

  return applyAddon(server, wanted, { signal, force: run.overwrites || run.adopts });
}

function staysForeign({ addon, adopts }: Installation): boolean {
  return addon.otherOwner !== undefined && !adopts;
}

function secretManifests({ recipe, session, signal, sources }: Installation): Promise<readonly Manifest[]> {
  return Promise.all(
    (recipe.secrets ?? []).map(async (secret) => {
      const { live } = await new KindResolver(session.objects).find(referenceOf(secretManifest(secret)), { signal });
      return secretToApply(secret, live, sources);
    }),
  );
}

/** An add-on that is only repaired, or that has another owner, keeps its version and its digest. */
function identityAfterInstall(run: Installation): Pick<Addon, 'name' | 'title' | 'digest'> {
  const { recipe, addon } = run;
  const staysAsInstalled = staysForeign(run) || run.onlyRepairs;
  const version = staysAsInstalled ? addon.version : wantedVersion(recipe, addon.version);

  return {
    name: recipe.name,
    title: addonTitle({ product: recipe.product, version }),
    digest: (staysAsInstalled ? addon.inventory?.digest : undefined) ?? run.recipeDigest,
  };
}

/** Returns true if the install may write an object that exists already. */
function mayTake(live: LiveObject, run: Installation): boolean {
  const { recipe, addon, adopts } = run;
  if (adopts) return true;
  if (staysForeign(run)) return false;

  return isOwnObject(addon, live) || isBareNamespace(live, recipe) || isMovedSecret(live, recipe);
}

/** Stores the applied manifests in the cluster, with the earlier ones that `core` retains. */
async function recordManifests(manifests: readonly Manifest[], core: Core, run: Installation): Promise<void> {
  const { recipe, addon, session, signal } = run;
  // A copy of the chain's Secrets would outlive their rotation in Git.
  if (recipe.item?.role === 'secrets' || recipe.onlyMissing === true) return;

  const retained = addon.plain.flatMap(({ applied, reference }) =>
    applied && core.retains?.(reference) ? applied : [],
  );
  const byKey = new Map([...retained, ...manifests].map((object) => [objectKey(referenceOf(object)), object]));
  await writeAppliedManifests(session.objects, recipe.name, [...byKey.values()], { signal });
}

/** An operator of the chain may create its CRDs some time after its pod is ready. Helm would fail at once. */
async function findUnservedKind(run: Installation): Promise<string | undefined> {
  const { recipe, addon } = run;
  if (recipe.item === undefined || recipe.name === 'cni' || !installsRelease(recipe) || addon.release !== undefined)
    return undefined;

  const { crds, objects } = await run.render();
  const own = new Set([...crds, ...objects].flatMap(definedApis));
  const custom = objects.filter(({ apiVersion, kind }) => !isBuiltIn(apiVersion) && !own.has(`${apiVersion}/${kind}`));
  const missing = (await findLiveObjects(custom, run)).find(({ address }) => address === undefined)?.reference;

  return missing && `the kind ${missing.kind} (${missing.apiVersion}) to be served`;
}

/** Leaves out Ichor's sync objects if the chain has brought its own. */
async function withoutSecondSync(
  objects: readonly Manifest[],
  { recipe, addon, session, signal }: Installation,
): Promise<readonly Manifest[]> {
  if (recipe.onlySyncs !== true || addon.plain.some(({ reference }) => isSyncObject(reference))) return objects;
  const { hasOtherRoot } = await readFirstSync(session.objects, signal);
  return hasOtherRoot ? objects.filter((object) => !isSyncObject(object)) : objects;
}

async function ensureNamespacesOf(objects: readonly Manifest[], run: Installation): Promise<void> {
  for (const name of new Set(objects.flatMap(({ metadata }) => metadata.namespace ?? [])))
    await ensureNamespace(name, run);
}

/** A Secret may come from a renamed file or from `gitops`. Its former add-on must not delete it. */
function isMovedSecret(live: LiveObject, { item }: Recipe): boolean {
  const owner = ownerOf(live);
  return item?.role === 'secrets' && owner.kind === 'ichor' && live.kind !== 'Namespace';
}

/** A namespace that was made only to hold a Secret or a release still needs the labels of the add-on that declares it. */
function isBareNamespace(live: LiveObject, { item }: Recipe): boolean {
  const owner = ownerOf(live);
  if (live.kind !== 'Namespace' || owner.kind !== 'other') return false;
  if (item?.role !== 'namespaces' && owner.managers.some((manager) => manager !== FIELD_MANAGER)) return false;
  const { labels, annotations } = live.metadata;
  return Object.keys({ ...labels, ...annotations }).every((key) => key === 'kubernetes.io/metadata.name');
}

function unchangedCore({ inventory }: LiveAddon): Core {
  return { objects: [], retains: () => true, releases: inventory?.releases ?? [] };
}

async function prepareCore(run: Installation): Promise<Core> {
  const { recipe, addon, session, signal } = run;
  const chartRequest = buildChartRequest(recipe, addon);
  const removeRelease: Core['removeRelease'] = async (place) => void (await uninstallRelease(place, run));
  if (chartRequest !== undefined)
    return {
      removeRelease,
      ...(await (needsHelm(chartRequest, run) ? prepareUpgrade(chartRequest, run) : prepareRepair(run))),
    };

  const isUpToDate = hasRecipe(run) && !addon.plain.some(isMissing);
  if (isUpToDate && !run.overwrites && !run.adopts) return unchangedCore(addon);

  const { objects } = await run.render();
  const found =
    recipe.onlyMissing === true || addon.plain.length === 0
      ? []
      : await findLiveObjects([...objects, ...recipe.objects], run);
  await refuseImmutable(
    found.filter(({ live }) => live && (run.adopts || isOwnObject(addon, live))),
    run,
  );
  const { release, otherOwner } = addon;
  if (release === undefined || otherOwner === undefined) return { objects, removeRelease };

  // A later `helm uninstall` must not delete what Ichor has adopted.
  return { objects, installRelease: () => removeRecords(session.objects, storageOf(release), signal) };
}

function hasRecipe({ addon, recipe, recipeDigest, digest }: Installation): boolean {
  return migratedDigest(addon.inventory?.digest, recipe, digest) === recipeDigest;
}

function needsHelm(chartRequest: ChartRequest, run: Installation): boolean {
  const { recipe, addon } = run;
  if (addon.release === undefined || addon.otherOwner !== undefined) return true;
  if (run.onlyRepairs) return false;
  if (releaseChanges(recipe, addon).length > 0 || isOtherVersion(addon.version, chartRequest.version)) return true;
  if (hasRecipe(run)) return false;

  // Compare digests, because Helm's record does not reveal a changed local chart, version range or null value.
  const recorded = addon.release.secret.metadata.labels?.[RECORD_FIELDS.digest];
  return recorded === undefined ? isLocalChart(chartRequest) : recorded !== chartRequestDigest(chartRequest, run);
}

/** Hashes the chart's name, version, values and local files. The repository is omitted, so switching to a mirror keeps the digest. */
function chartRequestDigest({ chart, version, values }: ChartRequest, { recipe, digest }: Installation): string {
  return digest(JSON.stringify([chart.split('/').at(-1), version, values, recipe.contents]));
}

async function prepareUpgrade(chartRequest: ChartRequest, run: Installation): Promise<Core> {
  const { recipe, addon, adopts } = run;
  const preview = await run.render();
  if (usesGatewayApi(recipe)) await checkGatewayApi(chartRequest, run);
  const objects = await findLiveObjects(preview.objects, run, chartRequest.namespace);
  if (!adopts) refuseForeignObjects(addon, objects, { name: chartRequest.release, namespace: chartRequest.namespace });
  if (!adopts && !run.overwrites) refuseEdits(addon, objects);
  await refuseImmutable(objects, run);
  const upgrade = {
    chartRequest,
    digest: chartRequestDigest(chartRequest, run),
    objects,
    running: addon.release,
    former: addon.released,
    overwritten: editedKeys(addon, objects),
  };

  return {
    objects: preview.crds,
    releases: [{ name: chartRequest.release, namespace: chartRequest.storage ?? chartRequest.namespace }],
    async installRelease() {
      if (recipe.name === 'cni' && addon.release === undefined) await admitCniAgents(chartRequest.namespace, run);
      // A chart may put an object, such as a dashboard, into a namespace that Git would create later.
      if (recipe.follows !== undefined)
        await ensureNamespacesOf(
          objects.flatMap(({ applied }) => applied ?? []),
          run,
        );

      await upgradeRelease(upgrade, run);
    },
  };
}

async function checkGatewayApi(chartRequest: ChartRequest, run: Installation): Promise<void> {
  const { helm, session, signal, addon } = run;
  const isExact = tryParseVersion(chartRequest.version ?? '') !== undefined;
  const version = (isExact ? chartRequest.version : await chartVersion(helm, chartRequest, session, signal)) ?? '';
  const { hasCrds, missing, newlyMissing } = await readGatewayApi(session.objects, addon, version, signal);
  if (!hasCrds) return run.report(NO_GATEWAY_API);
  if (missing.length === 0) return;

  const { message, hint } = oldCrdsText(version, missing);
  if (newlyMissing.length > 0) throw new IchorError('refused', message, { hint: `Cilium was not changed. ${hint}` });

  run.report(`${message}. Update them, and restart the Deployment cilium-operator`, 'notice');
}

async function prepareRepair(run: Installation): Promise<Core> {
  const { addon } = run;
  const { release, released, plain } = addon;
  const keys = released.map(({ reference }) => objectKey(reference));
  const broken = [
    ...released.filter(isMissing).map(({ reference }) => objectKey(reference)),
    ...(run.overwrites ? editedKeys(addon, released) : []),
  ];
  const preview = plain.some((object) => isMissing(object) && isCrd(object.reference)) ? await run.render() : undefined;
  const unlisted = preview?.objects.filter((object) => isCrd(object) && !keys.includes(objectKey(referenceOf(object))));

  return {
    objects: [...(preview?.crds ?? []), ...(unlisted ?? [])],
    retains: (object) => (preview === undefined && isCrd(object)) || keys.includes(objectKey(object)),
    releases: release === undefined ? [] : [storageOf(release)],
    installRelease: async () => release && restoreObjects(release, new Set(broken), run),
  };
}

function editedKeys(addon: LiveAddon, objects: readonly AddonObject[]): readonly string[] {
  return objects.filter((object) => lostEdits(addon, object).length > 0).map(({ reference }) => objectKey(reference));
}

function findLiveObjects(
  objects: readonly Manifest[],
  { session, signal }: Installation,
  namespace = 'default',
): Promise<readonly AddonObject[]> {
  return findReleaseObjects(new KindResolver(session.objects), objects, namespace, signal);
}

async function refuseImmutable(objects: readonly AddonObject[], { session, signal }: Installation): Promise<void> {
  const [change] = await immutableChanges(session.objects, objects, signal);
  if (change === undefined) return;
  const { message, hint } = immutableText(change);
  throw new IchorError('refused', message, { hint: `${NOTHING_CHANGED} ${hint}` });
}
