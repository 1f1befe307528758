/**
 * Syncs the objects of Talos' own manifests (flannel, kube-proxy, CoreDNS, inline ones), which Talos creates once and never updates. Objects
 * with another owner or a conflicting edit are reported and left alone. Nothing is removed.
 */
import { fieldsOf, isRecord, type Fields } from '../base/record.ts';
import { KindResolver } from './addons/kinds.ts';
import { objectText, referenceOf } from './addons/manifests.ts';
import { ownerOf, ownerText } from './addons/owner.ts';
import { stateOf } from './addons/state.ts';
import { patchObject } from './change-object.ts';
import { map, objects, text } from './objects.ts';
import type {
  ApplyAnswer,
  KubernetesCallOptions,
  LiveObject,
  Manifest,
  ObjectAddress,
  ObjectServer,
  PatchOperation,
} from './port.ts';

export interface ManifestStatus {
  /** `DaemonSet kube-system/kube-proxy` */
  readonly object: string;
  /** `behind`: the object differs from its manifest. `absent`: somebody has removed the object. */
  readonly state: 'same' | 'behind' | 'foreign' | 'edited' | 'absent';
  /** The owner of a `foreign` object, or who changed what in an `edited` one. */
  readonly why?: string;
  /** A workload's first container image: the live one, and the manifest's. */
  readonly image?: string;
  readonly wantedImage?: string;
  /**
   * True if Talos (up to 1.12) created the object without server-side apply. Until field ownership is migrated, an apply cannot remove fields,
   * and the state `same` is unreliable.
   */
  readonly isCreated?: true;
  /** Why the object is not ready. */
  readonly unready?: string;
}

/** The field managers of Talos and talosctl. */
const TALOS_FIELD_MANAGERS: ReadonlySet<string> = new Set(['talos', 'talosctl']);

export function compareManifests(
  server: ObjectServer,
  manifests: readonly Manifest[],
  options: KubernetesCallOptions,
): Promise<readonly ManifestStatus[]> {
  const kinds = new KindResolver(server);
  return Promise.all(
    manifests
      .filter(shouldSync)
      .map(async (manifest) => (await compare(server, kinds, manifest, options)).manifestStatus),
  );
}

/** Updates outdated objects from their manifests, and returns their names. */
export async function syncManifests(
  server: ObjectServer,
  manifests: readonly Manifest[],
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const kinds = new KindResolver(server);
  const changed: string[] = [];

  for (const manifest of manifests.filter(shouldSync)) {
    const first = await compare(server, kinds, manifest, options);
    const isTaken = first.manifestStatus.isCreated === true && first.change !== undefined;
    if (isTaken) await patchObject(server, first.change.place, takeOverOf, options);
    const { manifestStatus, change } = isTaken ? await compare(server, kinds, manifest, options) : first;
    if (manifestStatus.state !== 'behind' || change === undefined) continue;

    await server.apply(change.place, change.object, { manager: 'talos', force: true }, options);
    changed.push(manifestStatus.object);
  }

  return changed;
}

export interface MissingObject {
  /** `DaemonSet kube-system/kube-proxy` */
  readonly object: string;
  /** The id of Talos' manifest: `10-kube-proxy`. */
  readonly manifest: string;
}

/** Lists the manifest objects that the cluster lacks. `manifests` is keyed by manifest id. Read-only. */
export async function findMissing(
  server: ObjectServer,
  manifests: ReadonlyMap<string, readonly Manifest[]>,
  options: KubernetesCallOptions,
): Promise<readonly MissingObject[]> {
  const kinds = new KindResolver(server);
  const answers = [...manifests].flatMap(([manifest, all]) =>
    all.map(referenceOf).map(async (reference) => {
      const place = await kinds.addressOf(reference, options);
      const isMissing = place !== undefined && (await server.get(place, options)) === undefined;
      return isMissing ? [{ object: objectText(reference), manifest }] : [];
    }),
  );

  return (await Promise.all(answers)).flat();
}

/** Creates the named objects the way Talos does, so that Talos owns them again. Existing objects are left alone. */
export async function restoreObjects(
  server: ObjectServer,
  manifests: readonly Manifest[],
  names: readonly string[],
  options: KubernetesCallOptions,
): Promise<void> {
  const kinds = new KindResolver(server);
  for (const manifest of manifests.filter((one) => names.includes(objectText(referenceOf(one))))) {
    const place = await kinds.addressOf(referenceOf(manifest), options);
    if (place === undefined || (await server.get(place, options)) !== undefined) continue;

    await server.apply(
      place,
      withInventoryAnnotation(TALOS_INVENTORY, manifest, place),
      { manager: 'talos', force: false },
      options,
    );
  }
}

/** Skips kubelet bootstrap tokens, which a rotation replaces. */
function shouldSync(manifest: Manifest): boolean {
  return manifest.kind !== 'Secret' || manifest['type'] !== 'bootstrap.kubernetes.io/token';
}

interface Comparison {
  readonly manifestStatus: ManifestStatus;
  readonly change?: Change;
}

interface Change {
  readonly place: ObjectAddress;
  readonly object: Manifest;
}

function isCreation(entry: Fields): boolean {
  return entry['manager'] === 'talos' && entry['operation'] === 'Update' && entry['subresource'] === undefined;
}

/** Migrates field ownership to server-side apply, as kubectl does. No value changes. */
function takeOverOf(live: LiveObject): readonly PatchOperation[] | undefined {
  const entries = objects(live.metadata.managedFields);
  if (!entries.some(isCreation)) return undefined;

  const own = entries.filter(
    (entry) => isCreation(entry) || (entry['manager'] === 'talos' && entry['operation'] === 'Apply'),
  );
  const fieldsV1 = own.map((entry) => entry['fieldsV1']).reduce(mergeFieldSets, {});
  const value = [...entries.filter((entry) => !own.includes(entry)), { ...own[0], operation: 'Apply', fieldsV1 }];

  return [{ op: 'replace', path: '/metadata/managedFields', value }];
}

function mergeFieldSets(one: unknown, other: unknown): Fields {
  const left = fieldsOf(one);
  const right = fieldsOf(other);
  return Object.fromEntries(
    Object.keys({ ...left, ...right }).map((key) => [key, mergeFieldSets(left[key], right[key])]),
  );
}

async function compare(
  server: ObjectServer,
  kinds: KindResolver,
  manifest: Manifest,
  options: KubernetesCallOptions,
): Promise<Comparison> {
  const reference = referenceOf(manifest);
  const object = objectText(reference);
  const place = await kinds.addressOf(reference, options);
  const live = place === undefined ? undefined : await server.get(place, options);
  if (place === undefined || live === undefined) return { manifestStatus: { object, state: 'absent' } };

  const images = { image: imageOf(live), wantedImage: imageOf(manifest) };
  const state = stateOf(live);
  const head = { object, ...images, unready: state.kind === 'current' ? undefined : state.why };

  // Users add ownership labels before Helm or Argo CD adopts an object, so the labels alone count. The exception is a rendered chart in Talos'
  // manifest, which already carries such labels.
  const ownerInManifest = ownerOf(
    { metadata: { ...manifest.metadata, uid: '', resourceVersion: '' } },
    { isMarkEnough: true },
  );
  const owner = ownerOf(live, { isMarkEnough: ownerInManifest.kind === 'other' });
  if (owner.kind !== 'talos')
    return { manifestStatus: { ...head, state: 'foreign', why: `it belongs to ${ownerText(owner)}` } };

  const wanted = withInventoryAnnotation(live.metadata.annotations?.[OWNING_INVENTORY], manifest, place);
  const edits = await editsOf(server, place, wanted, options);
  if (edits !== undefined) return { manifestStatus: { ...head, state: 'edited', why: edits } };

  const applied = await server.apply(place, wanted, { manager: 'talos', force: true, dryRun: true }, options);
  const isBehind = applied.kind !== 'conflict' && !isSame(live, applied.object);
  const created = objects(live.metadata.managedFields).some(isCreation) ? { isCreated: true as const } : {};

  return {
    manifestStatus: { ...head, ...created, state: isBehind ? 'behind' : 'same' },
    change: { place, object: wanted },
  };
}

/** Adds the inventory annotation, without which the object would no longer count as owned by Talos. */
function withInventoryAnnotation(mark: string | undefined, manifest: Manifest, { namespace }: ObjectAddress): Manifest {
  const annotations = { ...manifest.metadata.annotations, ...(mark === undefined ? {} : { [OWNING_INVENTORY]: mark }) };
  const { namespace: _, annotations: __, ...rest } = manifest.metadata;

  return {
    ...manifest,
    metadata: {
      ...rest,
      ...(namespace === undefined ? {} : { namespace }),
      ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    },
  };
}

const TALOS_INVENTORY = 'talos-bootstrap-manifests-inventory';
const OWNING_INVENTORY = 'config.k8s.io/owning-inventory';

/** Fields that other managers have changed from the manifest's value. */
async function editsOf(
  server: ObjectServer,
  place: ObjectAddress,
  wanted: Manifest,
  options: KubernetesCallOptions,
): Promise<string | undefined> {
  const answer: ApplyAnswer = await server.apply(
    place,
    wanted,
    { manager: 'talos', force: false, dryRun: true },
    options,
  );
  if (answer.kind === 'applied') return undefined;

  const foreign = answer.fields.filter(({ manager }) => !TALOS_FIELD_MANAGERS.has(manager));
  if (foreign.length === 0) return undefined;

  const managers = [...new Set(foreign.map(({ manager }) => manager))].join(', ');
  return `${managers} has changed ${foreign.map(({ field }) => field).join(', ')}`;
}

/** The controller of Deployments raises it shortly after each change, and so perhaps between a read and a dry run. */
const REVISION = 'deployment.kubernetes.io/revision';

/** Compares two objects, ignoring server-managed fields. */
function isSame(live: LiveObject, applied: LiveObject): boolean {
  return contentOf(live) === contentOf(applied);
}

function contentOf({ metadata, ...object }: LiveObject): string {
  const { managedFields: _, resourceVersion: __, generation: ___, ...own } = metadata;
  const { status: ____, ...content } = object;
  const annotations = { ...own.annotations, [REVISION]: undefined };
  return sortedJson({ ...content, metadata: { ...own, annotations } });
}

function sortedJson(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    isRecord(inner)
      ? Object.fromEntries(Object.entries(inner).toSorted(([left], [right]) => (left < right ? -1 : 1)))
      : inner,
  );
}

/** The object may be of any kind. */
function imageOf(object: Manifest): string | undefined {
  const [container = {}] = objects(map(map(map(object, 'spec'), 'template'), 'spec')['containers']);

  return text(container, 'image');
}
