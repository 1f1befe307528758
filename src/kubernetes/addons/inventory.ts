/**
 * The inventory: one ConfigMap per add-on that lists the objects Ichor has installed. An entry is added before its object is created, and dropped
 * after the object is deleted, so a killed run never loses track of an object.
 */
import type { ConfigMapObject } from '../kinds/config.ts';
import type { KubernetesCallOptions, NamespacedName, ObjectServer } from '../port.ts';
import { objectKey, type ObjectReference } from './manifests.ts';
import { getRecord, putRecord, RECORD_FIELDS, recordAddress, RECORDS, removeRecord } from '../records.ts';
import type { Baseline } from './stale-pods.ts';

export interface Inventory {
  readonly objects: readonly ObjectReference[];
  /** The digest of the last complete apply; absent while an apply is in progress. */
  readonly digest?: string;
  /** The add-on's Helm releases, with the namespace of their Secrets. There are two while one replaces the other. */
  readonly releases?: readonly NamespacedName[];
  /** Objects of the add-on that have other owners. */
  readonly foreign?: readonly ObjectReference[];
  /** Workload digests from before the change. Saved first, so that a killed run does not forget a pending restart. */
  readonly baseline?: Baseline;
  /** Name and version of the add-on, for people and for the next run: `cilium 1.18.12`. */
  readonly title: string;
  /** The nodes on which the add-on has passed its test since the last apply. For the CNI, any earlier pass counts. */
  readonly proved?: readonly string[];
  /** The source or login of the GitOps root has changed, and no run has seen a sync since. Saved before the change. */
  readonly isSyncDue?: boolean;
}

interface TitleParts {
  readonly product: string;
  readonly version?: string;
}

/** The stored form of an inventory's `title`. */
export function addonTitle({ product, version }: TitleParts): string {
  return version ? `${product} ${version}` : product;
}

export function titleParts(title: string): TitleParts {
  const [product = '', version] = title.split(' ');

  return { product, version };
}

const DIGEST = RECORD_FIELDS.digest;
const TITLE = RECORD_FIELDS.title;
const PROVED = RECORD_FIELDS.proved;

export async function readInventory(
  server: ObjectServer,
  addon: string,
  options?: KubernetesCallOptions,
): Promise<Inventory | undefined> {
  const found = await getRecord(server, RECORDS.inventory, { ...options, suffix: addon });
  return found === undefined ? undefined : inventoryOf(found);
}

export async function writeInventory(
  server: ObjectServer,
  addon: string,
  { objects, digest, title, proved, releases = [], foreign = [], baseline = {}, isSyncDue }: Inventory,
  options?: KubernetesCallOptions,
): Promise<void> {
  const annotations = {
    [TITLE]: title,
    ...(digest === undefined ? {} : { [DIGEST]: digest }),
    ...linesAt(
      RECORD_FIELDS.releases,
      releases.map(({ namespace, name }) => `${namespace}/${name}`),
    ),
    ...linesAt(RECORD_FIELDS.foreign, foreign.map(formatInventoryLine)),
    ...linesAt(
      RECORD_FIELDS.baseline,
      Object.entries(baseline).map((entry) => entry.join('=')),
    ),
    ...(proved === undefined ? {} : { [PROVED]: proved.join(' ') }),
    ...(isSyncDue === true && { [RECORD_FIELDS.syncDue]: 'true' }),
  };
  const labels = { 'app.kubernetes.io/managed-by': 'ichor' };
  const data = Object.fromEntries(objects.map((object) => [objectKey(object), formatInventoryLine(object)]));
  await putRecord(server, RECORDS.inventory, { data, labels, annotations }, { ...options, suffix: addon });
}

/** Names of all add-ons that have an inventory in the cluster. */
export async function installedAddons(
  server: ObjectServer,
  options?: KubernetesCallOptions,
): Promise<readonly string[]> {
  const { name: prefix, ...place } = recordAddress(RECORDS.inventory);
  const found = await server.list(place, options);
  return found.flatMap(({ metadata }) =>
    metadata.name.startsWith(prefix) ? [metadata.name.slice(prefix.length)] : [],
  );
}

export async function deleteInventory(
  server: ObjectServer,
  addon: string,
  options?: KubernetesCallOptions,
): Promise<void> {
  await removeRecord(server, RECORDS.inventory, { ...options, suffix: addon });
}

function inventoryOf({ metadata: { annotations }, data }: ConfigMapObject): Inventory {
  const { [DIGEST]: digest, [PROVED]: proved } = annotations;
  const listed = Object.values(data).flatMap((line) => parseInventoryLine(line) ?? []);
  const linesOf = (key: string): readonly string[] => annotations[key]?.split('\n') ?? [];
  const releases = linesOf(RECORD_FIELDS.releases).map((line) => line.split('/'));

  return {
    title: annotations[TITLE] ?? '',
    objects: listed.filter((object) => listedRelease(object).length === 0),
    releases: [
      ...releases.map(([namespace = '', name = '']) => ({ namespace, name })),
      ...listed.flatMap(listedRelease),
    ],
    foreign: linesOf(RECORD_FIELDS.foreign).flatMap((line) => parseInventoryLine(line) ?? []),
    baseline: Object.fromEntries(linesOf(RECORD_FIELDS.baseline).map((line) => line.split('='))),
    digest,
    proved: proved === undefined ? undefined : proved.split(' ').filter(Boolean),
    isSyncDue: RECORD_FIELDS.syncDue in annotations ? true : undefined,
  };
}

/** Recognises a Helm release by its Secret. Version 1 of the inventory format listed that Secret among the objects. */
function listedRelease({ kind, name, namespace = 'default' }: ObjectReference): readonly NamespacedName[] {
  const [, release] = /^sh\.helm\.release\.v1\.(.+)\.v1$/.exec(name) ?? [];
  return kind === 'Secret' && release !== undefined ? [{ namespace, name: release }] : [];
}

function linesAt(key: string, lines: readonly string[]): Readonly<Record<string, string>> {
  return lines.length === 0 ? {} : { [key]: [...new Set(lines)].join('\n') };
}

/** Formats an inventory line, such as `apps/v1 DaemonSet kube-system cilium`. None of the fields can contain a space. */
function formatInventoryLine({ apiVersion, kind, namespace, name }: ObjectReference): string {
  return [apiVersion, kind, ...(namespace === undefined ? [] : [namespace]), name].join(' ');
}

function parseInventoryLine(line: string): ObjectReference | undefined {
  const [apiVersion, kind, ...place] = line.split(' ');
  const name = place.at(-1);
  if (apiVersion === undefined || kind === undefined || name === undefined) return undefined;
  const [namespace] = place.length > 1 ? place : [];
  return { apiVersion, kind, name, ...(namespace === undefined ? {} : { namespace }) };
}

/** The digest prefix of an add-on that was installed from its definition in Git. */
export const FROM_GIT = 'git/';
