/**
 * Uninstalls an add-on: deletes the inventory's objects that Ichor still owns, in reverse install order. Safe to rerun after a kill at any
 * point.
 */
import { titleOf } from '../kinds/fields.ts';
import { listKind } from '../kinds/kind.ts';
import { CLAIMS, STORAGE_CLASSES } from '../kinds/storage.ts';
import type { Manifest, NamespacedName, ObjectServer } from '../port.ts';
import { deleteInventory, readInventory } from './inventory.ts';
import { KindResolver } from './kinds.ts';
import {
  NEVER_PRUNED,
  objectKey,
  objectText,
  referenceOf,
  stageOf,
  STAGES,
  type ObjectReference,
} from './manifests.ts';
import { FIELD_MANAGER, ownerOf } from './owner.ts';
import { writeAppliedManifests } from './applied-manifests.ts';

export interface AddonRemovalOptions {
  /** All volumes of this provisioner need the add-on, whatever their StorageClass. */
  readonly provisioner?: string;
  /** Objects that confirm to the add-on that its removal is intended. */
  readonly announcement?: readonly Manifest[];
  /** The objects of the add-on's Helm release. */
  readonly released?: readonly ObjectReference[];
  /** Removes a Helm release, and returns the objects that stay. */
  readonly uninstall?: (
    place: NamespacedName,
    confirmRemoval: () => Promise<void>,
  ) => Promise<readonly ObjectReference[]>;
}

export type RemovalOutcome =
  /** `kept` lists the objects whose deletion would destroy data. */
  | { readonly kind: 'removed'; readonly kept: readonly ObjectReference[] }
  | { readonly kind: 'waiting'; readonly waitingFor: string };

interface Removal extends AddonRemovalOptions {
  readonly server: ObjectServer;
  readonly kinds: KindResolver;
  readonly addon: string;
  readonly objects: readonly ObjectReference[];
  readonly signal: AbortSignal;
}

export async function removeAddon(
  server: ObjectServer,
  addon: string,
  signal: AbortSignal,
  wants: AddonRemovalOptions = {},
): Promise<RemovalOutcome> {
  const inventory = await readInventory(server, addon, { signal });
  if (inventory === undefined) return { kind: 'removed', kept: [] };

  const { objects } = inventory;
  const removal: Removal = { ...wants, server, kinds: new KindResolver(server), addon, objects, signal };
  const user = await findDependentClaim(removal);
  if (user !== undefined)
    return { kind: 'waiting', waitingFor: `${user} to be deleted first: its volume needs this add-on` };

  const kept: ObjectReference[] = [];
  const released = new Set(wants.released?.map(objectKey));
  const plain = objects.filter((object) => !released.has(objectKey(object)));

  for (const stage of STAGES.toReversed()) {
    for (const place of stage === 'workloads' ? (inventory.releases ?? []) : [])
      kept.push(...((await wants.uninstall?.(place, () => confirmRemoval(removal))) ?? []));
    for (const object of plain.filter((candidate) => stageOf(candidate) === stage).toReversed()) {
      const outcome = await removeObject(removal, object);
      if (outcome === 'kept') kept.push(object);
      if (outcome === 'going') return { kind: 'waiting', waitingFor: `${objectText(object)} to be gone` };
    }
  }

  await writeAppliedManifests(server, addon, [], { signal });
  await deleteInventory(server, addon, { signal });
  return { kind: 'removed', kept };
}

/** Finds a claim that depends on this add-on. Without its provisioner, a volume can be neither used nor deleted. */
async function findDependentClaim({
  server,
  objects,
  released = [],
  provisioner,
  signal,
}: Removal): Promise<string | undefined> {
  const own = [...objects, ...released].flatMap(({ kind, name }) => (kind === 'StorageClass' ? [name] : []));
  const others = provisioner === undefined ? [] : await listKind(server, STORAGE_CLASSES, { signal });
  const made = others.filter((found) => found.provisioner === provisioner).map(({ metadata }) => metadata.name);
  const classes = new Set([...own, ...made]);
  if (classes.size === 0) return undefined;

  const claims = await listKind(server, CLAIMS, { signal });
  const used = claims.find(({ spec }) => classes.has(spec.storageClassName ?? ''));

  return used && titleOf(used);
}

async function confirmRemoval({ server, kinds, signal, announcement = [] }: Removal): Promise<void> {
  for (const object of announcement) {
    const address = await kinds.addressOf(referenceOf(object), { signal });
    if (address !== undefined) await server.apply(address, object, { manager: FIELD_MANAGER, force: true }, { signal });
  }
}

async function removeObject(
  { server, kinds, addon, signal }: Removal,
  object: ObjectReference,
): Promise<'gone' | 'kept' | 'going'> {
  const { address, live } = await kinds.find(object, { signal });
  if (address === undefined || live === undefined) return 'gone';

  const owner = ownerOf(live);
  if (owner.kind !== 'ichor' || owner.addon !== addon) return 'gone';
  if (NEVER_PRUNED.has(object.kind)) return 'kept';

  if (live.metadata['deletionTimestamp'] === undefined) await server.remove(address, live.metadata.uid, { signal });
  // Wait for a custom resource to disappear: its controller must finish cleaning up before being removed itself.
  return stageOf(object) === 'custom' && (await server.get(address, { signal })) !== undefined ? 'going' : 'gone';
}
