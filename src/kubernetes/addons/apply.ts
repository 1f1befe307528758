/**
 * Puts an add-on into the cluster by server-side apply, and removes what it does not have any more. Killed anywhere and run again, the result is
 * the same. Objects of other owners are left alone.
 */
import { unless } from '../errors.ts';
import type { ApplyAnswer, LiveObject, Manifest, ObjectServer } from '../port.ts';
import { conflictError, hasOtherWriters, isDefault } from './conflicts.ts';
import { readInventory, writeInventory } from './inventory.ts';
import { Kinds } from './kinds.ts';
import {
  NEVER_PRUNED,
  objectKey,
  objectText,
  referenceOf,
  stageOf,
  STAGES,
  WORKLOADS,
  type ObjectReference,
  type Stage,
} from './manifests.ts';
import { ADDON_ANNOTATION, FIELD_MANAGER, ownerOf, ownerText, type Owner } from './owner.ts';
import { stateOf } from './state.ts';

export interface Addon {
  /** `cni`, `gitops`. */
  readonly name: string;
  /** `cilium 1.18.12` */
  readonly title: string;
  /** Of everything that decides what the add-on is. */
  readonly digest: string;
  /** For the inventory. */
  readonly settings?: string;
  /** Each with its namespace where its kind has one. */
  readonly objects: readonly Manifest[];
  /** Existing objects are not changed, and new ones get no owner: the inventory only records that this was done. */
  readonly onlyMissing?: true;
  /** The field manager of its own operator: what that has written are defaults, which Ichor's values replace. */
  readonly defaultedBy?: string;
}

export interface ApplyOptions {
  readonly signal: AbortSignal;
  /** Takes fields back that others have changed since. */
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

/** A busy server needs many seconds for one definition: that of ApplicationSets has 1.4 MB. */
const LONGEST_CALL_MS = 60_000;

interface Run extends ApplyOptions {
  readonly server: ObjectServer;
  readonly kinds: Kinds;
  readonly addon: Addon;
}

export async function applyAddon(server: ObjectServer, addon: Addon, options: ApplyOptions): Promise<AddonOutcome> {
  const run: Run = { ...options, server, kinds: new Kinds(server), addon };
  const { signal } = options;
  const before = await readInventory(server, addon.name, { signal });
  if (before?.digest !== undefined && !options.force) await refuseConflicts(run);
  const wanted = addon.onlyMissing === true ? [] : addon.objects.map(referenceOf);
  const keys = new Set(wanted.map(objectKey));
  const former = (before?.objects ?? []).filter((object) => !keys.has(objectKey(object)));
  await writeInventory(server, addon.name, { title: addon.title, objects: [...wanted, ...former] }, { signal });
  const leftAlone: ForeignObject[] = [];
  for (const stage of STAGES) {
    const objects = addon.objects.filter((object) => stageOf(object) === stage);
    const obstacle = objects.length === 0 ? undefined : await obstacleTo(stage, run);
    if (obstacle !== undefined) return { kind: 'waiting', waitingFor: obstacle };
    for (const object of objects) {
      const outcome = await applyObject(run, object);
      if (typeof outcome === 'string') return { kind: 'waiting', waitingFor: outcome };
      if (outcome !== undefined) leftAlone.push({ object: referenceOf(object), owner: outcome });
    }
  }
  const kept = await prune(run, former);
  const foreign = new Set(leftAlone.map(({ object }) => objectKey(object)));
  const own = wanted.filter((object) => !foreign.has(objectKey(object)));
  const { title, digest, settings } = addon;
  await writeInventory(
    server,
    addon.name,
    { title, digest, objects: own, ...(settings !== undefined && { settings }) },
    { signal },
  );
  return { kind: 'applied', leftAlone, kept };
}

/** A webhook or an aggregated API without a backend blocks writes in the whole cluster. */
async function obstacleTo(stage: Stage, run: Run): Promise<string | undefined> {
  if (stage !== 'webhooks') return undefined;
  for (const object of run.addon.objects.filter(({ kind }) => WORKLOADS.has(kind))) {
    const reference = referenceOf(object);
    const live = await read(run, reference);
    const state = live === undefined ? undefined : stateOf(live);
    if (state?.kind !== 'current') return `${objectText(reference)} (${state?.why ?? 'it is gone'})`;
  }
  return undefined;
}

/** Undefined when it is applied; its owner when it belongs to somebody else; or the reason to wait. */
async function applyObject(run: Run, object: Manifest, dryRun = false): Promise<Owner | string | undefined> {
  const { server, kinds, addon, force, signal } = run;
  const reference = referenceOf(object);
  const address = await kinds.addressOf(reference, { signal });
  if (address === undefined) return `the kind ${object.kind} (${object.apiVersion}) to be served`;
  const call = { signal, timeoutMs: LONGEST_CALL_MS };
  const live = await server.get(address, call);
  if (live !== undefined && addon.onlyMissing === true) return undefined;
  if (dryRun && (live === undefined || !hasOtherWriters(live))) return undefined;
  const owner = live === undefined ? undefined : ownerOf(live);
  if (owner !== undefined && !(owner.kind === 'ichor' && owner.addon === addon.name)) return owner;
  const mark = addon.onlyMissing === true ? {} : { [ADDON_ANNOTATION]: addon.name };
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

/** A change is refused before any of it is applied. Other failures of a dry run prove nothing: a definition may be about to change. */
async function refuseConflicts(run: Run): Promise<void> {
  for (const object of run.addon.objects)
    await unless(['failed', 'unreachable', 'not-found'], applyObject(run, object, true), undefined);
}

/** Removes what is Ichor's still. Returns what was kept although it is not wanted any more. */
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

async function read({ server, kinds, signal }: Run, object: ObjectReference): Promise<LiveObject | undefined> {
  const address = await kinds.addressOf(object, { signal });
  return address === undefined ? undefined : server.get(address, { signal });
}

/** `DaemonSet kube-system/cilium belongs to Flux (HelmRelease kube-system/cilium)` */
export function foreignText({ object, owner }: ForeignObject): string {
  return `${objectText(object)} belongs to ${ownerText(owner)}`;
}
