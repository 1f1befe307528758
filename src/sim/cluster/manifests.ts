/**
 * Stored objects, written by clients or by Talos from a control plane's manifests. Talos only creates missing objects; it never updates or
 * deletes one, even if it is removed from the config (siderolabs/talos k8s/manifest_apply.go).
 */
import { memoizeByObject } from '../../base/once.ts';
import { isRecord } from '../../base/record.ts';
import type { Tree } from '../machine/tree.ts';
import { textAt, textMapAt, treeAt } from '../machine/tree.ts';
import { clusterOf, runOf, type Turn } from '../machine/turn.ts';
import { existsIn } from '../versions.ts';
import { bootstrapManifests } from './bootstrap-manifests.ts';
import { KINDS, type ObjectPath } from './kinds.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { write, writtenObject } from './written-objects.ts';

const INVENTORY = 'talos-bootstrap-manifests-inventory';
const CONFIG_MAP = KINDS.find(({ kind }) => kind === 'ConfigMap');

/** Since 1.13 an inventory records the objects that Talos has created, so deleted ones are not recreated. */
export function applyManifests(turn: Turn): void {
  const { config, version } = runOf(turn);
  if (config === undefined) return;

  const hasInventory = existsIn(version, 13);
  const inventoryEntries = hasInventory ? inventoryOf(turn) : {};
  const added: string[] = [];

  for (const object of bootstrapManifests(config.facts, version).flatMap(({ objects }) => objects)) {
    const cluster = clusterOf(turn);
    const path = pathOf(object);
    if (cluster === undefined || path === undefined) continue;

    const key = inventoryKey(object, path);
    if (key in inventoryEntries) continue;

    if (writtenObject(cluster, path) === undefined)
      write(turn, path, {
        how: hasInventory ? 'apply' : 'create',
        manager: 'talos',
        body: JSON.stringify(hasInventory ? withInventoryAnnotation(object) : object),
      });

    added.push(key);
  }

  if (!hasInventory || added.length === 0 || CONFIG_MAP === undefined) return;

  const data = { ...inventoryEntries, ...Object.fromEntries(added.map((key) => [key, ''])) };
  const place = { kind: CONFIG_MAP, name: INVENTORY, namespace: 'kube-system' };
  const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: INVENTORY, namespace: 'kube-system' }, data };
  write(turn, place, { how: 'replace', manager: 'talos', body: JSON.stringify(map) });
}

function inventoryOf(turn: Turn): Tree {
  const cluster = clusterOf(turn);
  if (cluster === undefined || CONFIG_MAP === undefined) return {};
  return treeAt(writtenObject(cluster, { kind: CONFIG_MAP, name: INVENTORY, namespace: 'kube-system' }), 'data');
}

function pathOf(object: Tree): (ObjectPath & { readonly name: string }) | undefined {
  const name = textAt(object, 'metadata', 'name');
  const kind = KINDS.find(
    (known) => known.kind === textAt(object, 'kind') && known.apiVersion === textAt(object, 'apiVersion'),
  );
  if (name === undefined || kind === undefined) return undefined;

  return {
    kind,
    name,
    ...(kind.isNamespaced ? { namespace: textAt(object, 'metadata', 'namespace') ?? 'default' } : {}),
  };
}

/** The object's key in Talos' inventory, such as `kube-system_kube-proxy_apps_DaemonSet`. */
function inventoryKey(object: Tree, { kind, name = '', namespace = '' }: ObjectPath): string {
  const [group = '', version] = kind.apiVersion.split('/');
  return [namespace, name.replaceAll(':', '__'), version === undefined ? '' : group, textAt(object, 'kind')].join('_');
}

function withInventoryAnnotation(object: Tree): Tree {
  const metadata = treeAt(object, 'metadata');
  const annotations = { ...treeAt(metadata, 'annotations'), 'config.k8s.io/owning-inventory': INVENTORY };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** The stored objects of a kind, sorted by namespace and name. */
export function storedObjects(snapshot: ClusterSnapshot, kind: string): readonly KubernetesObject[] {
  const { written } = snapshot.cluster.kubernetes;

  return listsOf(written).getOrInsertComputed(kind, () => objectsOfKind(written, kind));
}

/** Each test pod asks for the same lists, and a write replaces `written` as a whole. */
const listsOf = memoizeByObject((_written: object) => new Map<string, readonly KubernetesObject[]>());

function objectsOfKind(written: Readonly<Record<string, Tree>>, kind: string): readonly KubernetesObject[] {
  return Object.entries(written)
    .filter(([, object]) => object['kind'] === kind)
    .toSorted(([left], [right]) => (left < right ? -1 : 1))
    .flatMap(([, object]) => {
      const name = textAt(object, 'metadata', 'name');
      return name === undefined ? [] : [manifestToObject(object, name)];
    });
}

function manifestToObject(manifest: Tree, name: string): KubernetesObject {
  const metadata = isRecord(manifest['metadata']) ? manifest['metadata'] : {};
  const namespace = textAt(metadata, 'namespace');
  const labels = textMapAt(metadata, 'labels');

  return {
    ...manifest,
    metadata: {
      ...metadata,
      name,
      ...(Object.keys(labels).length === 0 ? {} : { labels }),
      ...(namespace === undefined ? {} : { namespace }),
    },
  };
}
