/**
 * Installs an add-on by server-side apply, and prunes objects that the add-on no longer includes. Safe to rerun after a kill at any point.
 * Objects with other owners are left alone.
 */
import { catchCodes } from '../errors.ts';
import type { ApplyAnswer, LiveObject, Manifest, NamespacedName, ObjectServer } from '../port.ts';
import { conflictError, hasOtherWriters, isDefault } from './conflicts.ts';
import { readInventory, writeInventory, type Inventory } from './inventory.ts';
import { KindResolver } from './kinds.ts';
import {
  NEVER_PRUNED,
  objectKey,
  objectText,
  referenceOf,
  stageOf,
  STAGES,
  WORKLOADS,
  type ObjectReference,
} from './manifests.ts';
import { ADDON_ANNOTATION, FIELD_MANAGER, ownerOf, ownerText, type Owner } from './owner.ts';
import { stateOf } from './state.ts';
import { claimObject } from './claim.ts';

export interface Addon extends Pick<Inventory, 'releases' | 'baseline' | 'isSyncDue'> {
  /** The add-on's id, such as `cni` or `gitops`. */
  readonly name: string;
  /** The product and version for display, such as `cilium 1.18.12`. */
  readonly title: string;
  /** A digest of all inputs that define the add-on. */
  readonly digest: string;
  /** Namespaced objects must have their namespace set. */
  readonly objects: readonly Manifest[];
  /** Only create missing objects, without marking them as Ichor's. The inventory records just that the add-on was applied. */
  readonly onlyMissing?: true;
  /** The field manager of the add-on's operator. Its writes count as defaults, which Ichor's values replace. */
  readonly defaultedBy?: string;
  /** Selects inventory objects that must not be pruned, even though they are not in `objects`. */
  readonly retains?: (object: ObjectReference) => boolean;
  /** Selects which objects to adopt from other owners. */
  readonly takes?: (live: LiveObject) => boolean;
  /** Runs after the chart's CRDs and Secrets are applied, and before custom resources. */
  readonly installRelease?: () => Promise<void>;
  /** Uninstalls a Helm release that is in the inventory but not in `releases`. */
  readonly removeRelease?: (place: NamespacedName) => Promise<void>;
  /** The nodes on which the add-on has passed its test stay recorded. */
  readonly keepsProof?: boolean;
  /** A hook that runs as the last step before the add-on counts as applied. */
  readonly record?: () => Promise<void>;
}

export interface ApplyOptions {
  readonly signal: AbortSignal;
  /** Overwrites fields that others have changed. */
  readonly force: boolean;
}

export type AddonOutcome =
  | {
      readonly kind: 'applied';
      readonly leftAlone: readonly ForeignObject[];
      readonly kept: readonly ObjectReference[];
    }
  /** Some objects are applied; the others wait for something that is starting. */
  | { readonly kind: 'waiting'; readonly waitingFor: string };

export interface ForeignObject {
  readonly object: ObjectReference;
  readonly owner: Owner;
}

/** The timeout of a call. A busy API server needs many seconds for a large CRD, such as Argo CD's ApplicationSet (1.4 MB). */
const CALL_TIMEOUT_MS = 60_000;

interface Run extends ApplyOptions {
  readonly server: ObjectServer;
  readonly kinds: KindResolver;
  readonly addon: Addon;
}

export async function applyAddon(server: ObjectServer, addon: Addon, options: ApplyOptions): Promise<AddonOutcome> {
  const run: Run = { ...options, server, kinds: new KindResolver(server), addon };
  const { signal } = options;
  const before = await readInventory(server, addon.name, { signal });
  if (before?.digest !== undefined && !options.force) await refuseConflicts(run);
  const wanted = addon.onlyMissing === true ? [] : addon.objects.map(referenceOf);
  const keys = new Set(wanted.map(objectKey));
  const others = (listed: readonly ObjectReference[] = []): readonly ObjectReference[] =>
    listed.filter((object) => !keys.has(objectKey(object)));
  const former = others(before?.objects);
  const { title, digest, releases = [], baseline = {}, retains = () => false } = addon;
  const replaced = (before?.releases ?? []).filter((old) => !releases.some(({ name }) => name === old.name));
  const proved = addon.keepsProof === true ? before?.proved : undefined;
  const common = {
    title,
    baseline,
    proved,
    isSyncDue: addon.isSyncDue === true || before?.isSyncDue === true,
  };
  const begun = {
    objects: [...wanted, ...former],
    releases: [...releases, ...replaced],
    foreign: before?.foreign ?? [],
  };
  await writeInventory(server, addon.name, { ...common, ...begun }, { signal });
  const leftAlone = await applyStages(run);
  if (typeof leftAlone === 'string') return { kind: 'waiting', waitingFor: leftAlone };

  const kept = await prune(
    run,
    former.filter((object) => !retains(object)),
  );
  for (const place of replaced) await addon.removeRelease?.(place);
  await addon.record?.();
  const foreign = [...leftAlone.map(({ object }) => object), ...others(before?.foreign).filter(retains)];
  const foreignKeys = new Set(foreign.map(objectKey));
  const objects = [...wanted.filter((object) => !foreignKeys.has(objectKey(object))), ...former.filter(retains)];
  await writeInventory(server, addon.name, { ...common, digest, objects, releases, foreign }, { signal });

  return { kind: 'applied', leftAlone, kept };
}

/** Returns the objects of other owners, or the reason to wait. */
async function applyStages(run: Run): Promise<readonly ForeignObject[] | string> {
  const { addon } = run;
  const leftAlone: ForeignObject[] = [];

  for (const stage of STAGES) {
    const objects = addon.objects.filter((object) => stageOf(object) === stage);
    if (stage === 'workloads' && addon.installRelease !== undefined) {
      const unserved = await firstUnready(run, (kind) => kind === 'CustomResourceDefinition');
      if (unserved !== undefined) return unserved;
      await addon.installRelease();
    }

    // A webhook or an aggregated API without a backend blocks writes in the whole cluster.
    const backend =
      stage === 'webhooks' && objects.length > 0 ? await firstUnready(run, (kind) => WORKLOADS.has(kind)) : undefined;
    if (backend !== undefined) return backend;

    for (const object of objects) {
      const outcome = await applyObject(run, object);
      if (typeof outcome === 'string') return outcome;
      if (outcome !== undefined) leftAlone.push({ object: referenceOf(object), owner: outcome });
    }
  }

  return leftAlone;
}

async function firstUnready(
  { addon, kinds, signal }: Run,
  counts: (kind: string) => boolean,
): Promise<string | undefined> {
  for (const object of addon.objects.filter(({ kind }) => counts(kind))) {
    const { live, reference } = await kinds.find(referenceOf(object), { signal });
    const state = live === undefined ? undefined : stateOf(live);
    if (state?.kind !== 'current') return `${objectText(reference)} (${state?.why ?? 'it is gone'})`;
  }
  return undefined;
}

/** Returns undefined if applied, the owner if the object belongs to somebody else, or a reason to wait. */
async function applyObject(run: Run, object: Manifest, dryRun = false): Promise<Owner | string | undefined> {
  const { server, kinds, addon, force, signal } = run;
  const reference = referenceOf(object);
  const address = await kinds.addressOf(reference, { signal });
  if (address === undefined) return `the kind ${object.kind} (${object.apiVersion}) to be served`;

  const call = { signal, timeoutMs: CALL_TIMEOUT_MS };
  const live = await server.get(address, call);
  if (live !== undefined && addon.onlyMissing === true) return undefined;
  if (dryRun && (live === undefined || !hasOtherWriters(live))) return undefined;

  const owner = live === undefined ? undefined : ownerOf(live);
  if (live !== undefined && !(owner?.kind === 'ichor' && owner.addon === addon.name)) {
    if (dryRun || addon.takes?.(live) !== true) return owner;
    await claimObject(server, { address, live }, { addon: addon.name }, signal);
  }

  const mark = addon.onlyMissing !== true && { [ADDON_ANNOTATION]: addon.name };
  const annotations = { ...object.metadata.annotations, ...mark };
  const { namespace } = address;
  const metadata = { ...object.metadata, annotations, ...(namespace === undefined ? {} : { namespace }) };
  const send = (isForced: boolean): Promise<ApplyAnswer> =>
    server.apply(address, { ...object, metadata }, { manager: FIELD_MANAGER, force: isForced, dryRun }, call);
  const answer = await send(force);
  if (answer.kind !== 'conflict') return undefined;

  const edits = answer.fields.filter((conflict) => !isDefault(conflict, addon.defaultedBy, { object, live }));
  if (edits.length > 0) throw conflictError(addon.name, reference, edits);

  await send(true);
  return undefined;
}

/** Refuses a conflicting change before anything is applied. Other dry-run errors are ignored, since a CRD may be about to change. */
async function refuseConflicts(run: Run): Promise<void> {
  for (const object of run.addon.objects)
    await catchCodes(['failed', 'unreachable', 'not-found'], applyObject(run, object, true), undefined);
}

/** Deletes objects that the add-on no longer includes, if Ichor still owns them. Returns the objects that were kept because they hold data. */
async function prune(run: Run, former: readonly ObjectReference[]): Promise<readonly ObjectReference[]> {
  const kept: ObjectReference[] = [];
  for (const object of former.toReversed()) {
    const address = await run.kinds.addressOf(object, { signal: run.signal });
    const live = address === undefined ? undefined : await run.server.get(address, { signal: run.signal });
    if (address === undefined || live === undefined) continue;

    const owner = ownerOf(live);
    if (owner.kind !== 'ichor' || owner.addon !== run.addon.name) continue;

    if (NEVER_PRUNED.has(object.kind)) kept.push(object);
    else await run.server.remove(address, live.metadata.uid, { signal: run.signal });
  }

  return kept;
}

/** `DaemonSet kube-system/cilium belongs to Flux (HelmRelease kube-system/cilium)` */
export function foreignText({ object, owner }: ForeignObject): string {
  return `${objectText(object)} belongs to ${ownerText(owner)}`;
}
