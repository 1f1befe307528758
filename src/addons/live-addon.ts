/** Reads an add-on's live state and determines its owner. The result contains secrets; `observe.ts` derives a secret-free observation. */
import { readAppliedManifests } from '../kubernetes/addons/applied-manifests.ts';
import { markedRelease } from '../kubernetes/addons/claim.ts';
import { titleParts, readInventory, type Inventory } from '../kubernetes/addons/inventory.ts';
import { KindResolver, type FoundObject } from '../kubernetes/addons/kinds.ts';
import { NEVER_PRUNED, objectKey, referenceOf, WORKLOADS } from '../kubernetes/addons/manifests.ts';
import { productOf, workloadVersion } from '../kubernetes/addons/observe.ts';
import { ownerOf, type Owner } from '../kubernetes/addons/owner.ts';
import { readHelmHistory, runningRevision, type HelmRelease } from '../kubernetes/helm-releases.ts';
import { map, text } from '../kubernetes/objects.ts';
import type { LiveObject, Manifest, NamespacedName, ObjectServer } from '../kubernetes/port.ts';
import { isIchorsRevision, releasedVersion, releaseOutline, storageOf } from './helm/records.ts';
import { hasUnversionedManifests, type Recipe, installsRelease, runsNoPods } from './recipe.ts';

export interface AddonObject extends FoundObject {
  /** The last applied manifest, if recorded. */
  readonly applied: Manifest | undefined;
}

export interface LiveAddon {
  readonly name: string;
  readonly inventory: Inventory | undefined;
  /** The running revision of the Helm release. */
  readonly release: HelmRelease | undefined;
  /** The newest revision, which may be failed or pending. */
  readonly latest: HelmRelease | undefined;
  readonly released: readonly AddonObject[];
  /** The objects that Ichor applies without Helm. */
  readonly plain: readonly AddonObject[];
  /** The live objects that decide who owns the add-on, such as its workloads. */
  readonly core: readonly LiveObject[];
  /** The add-on's owner, if that is not Ichor. It is also undefined if the add-on is not installed. */
  readonly otherOwner: Owner | undefined;
  readonly version: string | undefined;
}

export interface AddonQuery {
  readonly name: string;
  /** Undefined if the cluster file no longer names the add-on. */
  readonly recipe: Recipe | undefined;
  /** Git owns the add-on, so its plain objects are not read. CRDs can have megabytes. */
  readonly isLeftToGit?: boolean;
  readonly workloads: readonly LiveObject[];
}

export async function readLiveAddon(server: ObjectServer, query: AddonQuery, signal: AbortSignal): Promise<LiveAddon> {
  const { name, recipe } = query;
  const kinds = new KindResolver(server);
  const inventory = await readInventory(server, name, { signal });
  const main = findMainWorkload(query);

  const history = await findHistory(server, candidateReleases(inventory, recipe, main), signal);
  const release = runningRevision(history);
  const released = release ? await findReleaseObjects(kinds, releaseOutline(release), release.namespace, signal) : [];

  const listed = query.isLeftToGit === true ? undefined : inventory;
  const plain = await findPlainObjects({ server, kinds, signal }, name, listed?.objects ?? [], released);
  const foreign = await Promise.all((listed?.foreign ?? []).map((object) => kinds.find(object, { signal })));

  const core = [
    ...(main === undefined ? [] : [main]),
    ...(release === undefined && recipe !== undefined ? await plainFluxInstance(recipe, kinds, signal) : []),
    ...existing(released).filter(({ kind }) => !NEVER_PRUNED.has(kind)),
    ...existing([...plain, ...foreign]).filter(({ kind }) => isCoreKind(kind)),
  ];
  const addon = { name, inventory, release, latest: history.at(-1), released, plain };
  const otherOwner = recipe !== undefined && runsNoPods(recipe) ? undefined : findOtherOwner(addon, core);
  const version =
    recipe && main && release === undefined && hasUnversionedManifests(recipe)
      ? workloadVersion(main)
      : runningVersion({ ...addon, otherOwner }, core);

  return { ...addon, core: withoutDuplicates(core), otherOwner, version };
}

/** Prefers a workload in the add-on's own namespace, since another namespace may have an Argo CD of its own. */
function findMainWorkload({ recipe, workloads }: AddonQuery): LiveObject | undefined {
  if (recipe === undefined) return undefined;

  const candidates = workloads.filter((workload) => isMainWorkload(recipe, workload));
  return candidates.find(({ metadata }) => metadata.namespace === recipe.source.namespace) ?? candidates[0];
}

/** Looks up the `listed` objects that are not in the Helm release, each with the manifest that was last applied. */
async function findPlainObjects(
  {
    server,
    kinds,
    signal,
  }: { readonly server: ObjectServer; readonly kinds: KindResolver; readonly signal: AbortSignal },
  addon: string,
  listed: Inventory['objects'],
  released: readonly AddonObject[],
): Promise<readonly AddonObject[]> {
  if (listed.length === 0) return [];

  const manifests = await readAppliedManifests(server, addon, { signal });
  const applied = new Map(manifests.map((object) => [objectKey(referenceOf(object)), object]));
  const inRelease = new Set(released.map(({ reference }) => objectKey(reference)));

  return Promise.all(
    listed
      .filter((object) => !inRelease.has(objectKey(object)))
      .map(async (object) => ({ ...(await kinds.find(object, { signal })), applied: applied.get(objectKey(object)) })),
  );
}

function existing(objects: readonly FoundObject[]): readonly LiveObject[] {
  return objects.flatMap(({ live }) => live ?? []);
}

function withoutDuplicates(objects: readonly LiveObject[]): readonly LiveObject[] {
  return [...new Map(objects.map((live) => [live.metadata.uid, live])).values()];
}

/** Returns the object of the chart flux-instance, where Git has it as a plain manifest. That chart has no workload to tell its owner. */
async function plainFluxInstance(
  { item, source }: Recipe,
  kinds: KindResolver,
  signal: AbortSignal,
): Promise<readonly LiveObject[]> {
  if (item?.role !== 'flux' || source.kind !== 'chart' || !source.chart.endsWith('flux-instance')) return [];

  const reference = {
    apiVersion: 'fluxcd.controlplane.io/v1',
    kind: 'FluxInstance',
    namespace: source.namespace,
    name: 'flux',
  };
  const { live } = await kinds.find(reference, { signal });

  return live === undefined || markedRelease(live) !== undefined ? [] : [live];
}

/** Looks up the live object for each manifest. As in Helm, the namespace defaults to the release's. */
export function findReleaseObjects(
  kinds: KindResolver,
  manifests: readonly Manifest[],
  namespace: string,
  signal: AbortSignal,
): Promise<readonly (FoundObject & { readonly applied: Manifest })[]> {
  return Promise.all(
    manifests.map(async (object) => {
      const found = await kinds.find({ namespace, ...referenceOf(object) }, { signal });
      const { namespace: _, ...metadata } = object.metadata;
      const { apiVersion: __, kind: ___, ...place } = found.reference;
      return { ...found, applied: { ...object, metadata: { ...metadata, ...place } } };
    }),
  );
}

/** Workloads and their ConfigMaps determine who owns the add-on. A Git token or a sync object may have a different owner. */
function isCoreKind(kind: string): boolean {
  return WORKLOADS.has(kind) || kind === 'ConfigMap';
}

function isMainWorkload(recipe: Recipe, workload: LiveObject): boolean {
  const { name, product, source } = recipe;
  if (recipe.onlySyncs === true || runsNoPods(recipe)) return false;
  if (name === 'cni' || name === 'gitops') return productOf(workload) === product;

  const { namespace, name: own } = workload.metadata;
  // A namesake, such as Talos' own CoreDNS, is not the release.
  if (recipe.item !== undefined && source.kind === 'chart')
    return (
      namespace === source.namespace && workload.metadata.labels?.['app.kubernetes.io/instance'] === source.release
    );

  const isInstalled = source.kind === 'chart' || source.places.length > 0;
  const prefix = source.kind === 'chart' ? source.release : name;

  return (
    isInstalled &&
    namespace === source.namespace &&
    ['', '-manager', '-provisioner'].some((end) => own === prefix + end)
  );
}

function candidateReleases(inventory?: Inventory, recipe?: Recipe, main?: LiveObject): readonly NamespacedName[] {
  const marked = main && markedRelease(main);
  const fluxNamespace = main?.metadata.labels?.['helm.toolkit.fluxcd.io/namespace'];

  return [
    ...(inventory?.releases ?? []),
    ...(marked === undefined ? [] : [marked, { ...marked, namespace: fluxNamespace ?? marked.namespace }]),
    ...(recipe?.source.kind === 'chart' && installsRelease(recipe)
      ? [{ name: recipe.source.release, namespace: recipe.source.namespace }]
      : []),
  ];
}

async function findHistory(
  server: ObjectServer,
  places: readonly NamespacedName[],
  signal: AbortSignal,
): Promise<readonly HelmRelease[]> {
  for (const place of places) {
    const history = await readHelmHistory(server, place, { signal });
    if (runningRevision(history) !== undefined) return history;
  }
  return [];
}

/** Returns true if Ichor applied the object, either directly or through a Helm release. */
export function isOwnObject({ name, inventory }: Pick<LiveAddon, 'name' | 'inventory'>, live: LiveObject): boolean {
  const owner = ownerOf(live);
  if (owner.kind === 'ichor') return owner.addon === name;
  if (owner.kind === 'flux' || owner.kind === 'argocd') return false;
  return inventory?.releases?.some((release) => release.name === markedRelease(live)?.name) === true;
}

/** A GitOps tool owns the add-on if it manages any core object. Otherwise the author of the last Helm revision owns it. */
function findOtherOwner(
  addon: Omit<LiveAddon, 'core' | 'otherOwner' | 'version'>,
  core: readonly LiveObject[],
): Owner | undefined {
  const { inventory, latest } = addon;
  const owners = core.filter((live) => !isOwnObject(addon, live)).map((live) => ownerOf(live));
  const tool = owners.find(({ kind }) => kind === 'flux' || kind === 'argocd');
  if (tool !== undefined) return tool;
  if (latest !== undefined) {
    const { namespace, name } = storageOf(latest);
    // A rollback after a failed upgrade is part of that upgrade.
    const isRecovery =
      inventory !== undefined &&
      inventory.digest === undefined &&
      text(map(latest.record, 'info'), 'description')?.startsWith('Rollback') === true;
    if (isIchorsRevision(latest) || isRecovery) return undefined;

    // A release of only CRDs has no core object that would name its HelmRelease.
    const others = core.length > 0 ? [] : addon.released.flatMap(({ live }) => (live ? ownerOf(live) : []));
    return others.find(({ kind }) => kind === 'flux') ?? { kind: 'helm', release: `${namespace}/${name}` };
  }

  const hasOwn = core.some((live) => isOwnObject(addon, live));
  const isUnfinished = inventory !== undefined && inventory.digest === undefined;
  return owners.find(({ kind }) => kind === 'helm') ?? (hasOwn || isUnfinished ? undefined : owners[0]);
}

/** Returns the installed version. Argo CD and kustomize leave a stale Helm record behind, so for them the version is read from the workloads. */
function runningVersion(
  { inventory, release, latest, otherOwner }: Omit<LiveAddon, 'core' | 'version'>,
  core: readonly LiveObject[],
): string | undefined {
  const recorded = inventory && titleParts(inventory.title).version;
  if (otherOwner === undefined) return release === undefined ? recorded : releasedVersion(release, recorded);

  const usesHelm =
    otherOwner.kind === 'helm' ||
    (otherOwner.kind === 'flux' &&
      otherOwner.by === 'HelmRelease' &&
      latest !== undefined &&
      !isIchorsRevision(latest));
  const workload = core.find(({ kind }) => WORKLOADS.has(kind));
  const shown = workload && workloadVersion(workload);

  return usesHelm ? (release?.version ?? shown) : (shown ?? release?.version);
}
