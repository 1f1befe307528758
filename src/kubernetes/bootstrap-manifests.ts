/**
 * Talos' own manifests (flannel, kube-proxy, CoreDNS, inline ones) and the objects that a cluster has of them. Talos makes an object once and never changes
 * it: another version of it comes only by this. What somebody else owns, or has edited where the manifest says otherwise, is told and left alone; nothing
 * is removed.
 */
import { isRecord } from '../record.ts';
import { Kinds } from './addons/kinds.ts';
import { objectText, referenceOf } from './addons/manifests.ts';
import { ownerOf, ownerText } from './addons/owner.ts';
import { stateOf } from './addons/state.ts';
import type { ApplyAnswer, KubernetesCallOptions, LiveObject, Manifest, ObjectAddress, ObjectServer } from './port.ts';

export interface ManifestLook {
  /** `DaemonSet kube-system/kube-proxy` */
  readonly object: string;
  /** `behind`: the manifest has another value. `absent`: somebody has removed it. */
  readonly state: 'same' | 'behind' | 'foreign' | 'edited' | 'absent';
  /** Of `foreign` and `edited`: whose it is, or who has changed what. */
  readonly why?: string;
  /** Of a workload: the image of its first container, now and by the manifest. */
  readonly image?: string;
  readonly wantedImage?: string;
  /** Why it is not ready. */
  readonly unready?: string;
}

/** Talos itself, and talosctl in its name. */
const TALOS: ReadonlySet<string> = new Set(['talos', 'talosctl']);

export function lookAtManifests(
  server: ObjectServer,
  manifests: readonly Manifest[],
  options: KubernetesCallOptions,
): Promise<readonly ManifestLook[]> {
  const kinds = new Kinds(server);
  return Promise.all(
    manifests.filter(isKept).map(async (manifest) => (await compare(server, kinds, manifest, options)).look),
  );
}

/** Brings those that are behind up to their manifests; returns their names. */
export async function syncManifests(
  server: ObjectServer,
  manifests: readonly Manifest[],
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const kinds = new Kinds(server);
  const changed: string[] = [];
  for (const manifest of manifests.filter(isKept)) {
    const { look, change } = await compare(server, kinds, manifest, options);
    if (look.state !== 'behind' || change === undefined) continue;
    await server.apply(change.place, change.object, { manager: 'talos', force: true }, options);
    changed.push(look.object);
  }
  return changed;
}

/** Tokens of kubelets go with a rotation. */
function isKept({ kind }: Manifest): boolean {
  return kind !== 'Secret';
}

interface Comparison {
  readonly look: ManifestLook;
  readonly change?: { readonly place: ObjectAddress; readonly object: Manifest };
}

async function compare(
  server: ObjectServer,
  kinds: Kinds,
  manifest: Manifest,
  options: KubernetesCallOptions,
): Promise<Comparison> {
  const reference = referenceOf(manifest);
  const object = objectText(reference);
  const place = await kinds.addressOf(reference, options);
  const live = place === undefined ? undefined : await server.get(place, options);
  if (place === undefined || live === undefined) return { look: { object, state: 'absent' } };
  const images = { ...named('image', imageOf(live)), ...named('wantedImage', imageOf(manifest)) };
  const state = stateOf(live);
  const head = { object, ...images, ...(state.kind === 'current' ? {} : { unready: state.why }) };
  // A person marks an object before Helm or Argo CD adopts it. Marks that a rendered chart has brought into Talos' manifest say nothing.
  const brought = ownerOf({ metadata: { ...manifest.metadata, uid: '', resourceVersion: '' } }, { isMarkEnough: true });
  const owner = ownerOf(live, { isMarkEnough: brought.kind === 'other' });
  if (owner.kind !== 'talos') return { look: { ...head, state: 'foreign', why: `it belongs to ${ownerText(owner)}` } };
  const wanted = ownedAs(live, manifest, place);
  const edits = await editsOf(server, place, wanted, options);
  if (edits !== undefined) return { look: { ...head, state: 'edited', why: edits } };
  const applied = await server.apply(place, wanted, { manager: 'talos', force: true, dryRun: true }, options);
  if (applied.kind === 'conflict' || isSame(live, applied.object)) return { look: { ...head, state: 'same' } };
  return { look: { ...head, state: 'behind' }, change: { place, object: wanted } };
}

function named<K extends string>(key: K, value: string | undefined): { readonly [P in K]?: string } {
  const result: { [P in K]?: string } = {};
  if (value !== undefined) result[key] = value;
  return result;
}

/** Talos marks what it has made; without the mark it would no longer count as Talos'. */
function ownedAs({ metadata }: LiveObject, manifest: Manifest, { namespace }: ObjectAddress): Manifest {
  const mark = metadata.annotations?.[OWNING_INVENTORY];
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

const OWNING_INVENTORY = 'config.k8s.io/owning-inventory';

/** Fields that others have set to another value than the manifest. */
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
  const foreign = answer.fields.filter(({ manager }) => !TALOS.has(manager));
  if (foreign.length === 0) return undefined;
  const managers = [...new Set(foreign.map(({ manager }) => manager))].join(', ');
  return `${managers} has changed ${foreign.map(({ field }) => field).join(', ')}`;
}

/** Bookkeeping of the server aside. */
function isSame(live: LiveObject, applied: LiveObject): boolean {
  return contentOf(live) === contentOf(applied);
}

function contentOf({ metadata, ...object }: LiveObject): string {
  const { managedFields: _, resourceVersion: __, generation: ___, ...own } = metadata;
  const { status: ____, ...content } = object;
  return sorted({ ...content, metadata: own });
}

function sorted(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    isRecord(inner)
      ? Object.fromEntries(Object.entries(inner).toSorted(([left], [right]) => (left < right ? -1 : 1)))
      : inner,
  );
}

function imageOf(workload: Manifest): string | undefined {
  const spec = fieldOf(fieldOf(fieldOf(workload, 'spec'), 'template'), 'spec');
  const containers = fieldOf(spec, 'containers');
  const image = Array.isArray(containers) ? fieldOf(containers[0], 'image') : undefined;
  return typeof image === 'string' ? image : undefined;
}

function fieldOf(value: unknown, key: string): unknown {
  return isRecord(value) ? value[key] : undefined;
}
