/** A renamed machine registers a new Node. This module carries the user's labels and taints over from the old one. */
import type { KubernetesCallOptions, LiveObject, ObjectServer } from './port.ts';
import { map, objects, text } from './objects.ts';

const nodeAddress = (name: string) => ({ apiVersion: 'v1', plural: 'nodes', name });

/**
 * Copies missing labels and taints from the old Node to the new Node, then deletes the old Node. Rejects with `world-moved` if the new Node
 * changes meanwhile.
 */
export async function inheritNode(
  server: ObjectServer,
  from: string,
  to: string,
  options: KubernetesCallOptions,
): Promise<void> {
  const [former, present] = await Promise.all([
    server.get(nodeAddress(from), options),
    server.get(nodeAddress(to), options),
  ]);
  if (former === undefined || present === undefined) return;

  const labels = missingLabels(former, present);
  const taints = missingTaints(former, present);

  if (Object.keys(labels).length + taints.length > 0)
    await server.merge(
      nodeAddress(to),
      {
        metadata: { resourceVersion: present.metadata.resourceVersion, labels },
        ...(taints.length === 0 ? {} : { spec: { taints: [...taintsOf(present), ...taints] } }),
      },
      options,
    );

  await server.remove(nodeAddress(from), former.metadata.uid, options);
}

function missingLabels(former: LiveObject, present: LiveObject): Readonly<Record<string, string>> {
  const own = present.metadata.labels ?? {};
  const made = keysOwnedByTalos(former, 'labels');

  return Object.fromEntries(
    Object.entries(former.metadata.labels ?? {}).filter(([key]) => !made.has(key) && own[key] === undefined),
  );
}

/** Skips condition taints such as `node.kubernetes.io/unreachable`, which Kubernetes manages. */
function missingTaints(former: LiveObject, present: LiveObject): readonly unknown[] {
  const keys = new Set(taintsOf(present).map((taint) => text(taint, 'key')));
  const made = keysOwnedByTalos(former, 'taints');
  return taintsOf(former).filter((taint) => {
    const key = text(taint, 'key') ?? '';
    return !key.startsWith('node.kubernetes.io/') && !made.has(key) && !keys.has(key);
  });
}

/** The list is written back as a whole, so each taint keeps all its fields. */
function taintsOf(node: LiveObject): ReturnType<typeof objects> {
  return objects(map(node, 'spec')['taints']);
}

/** The keys that Talos lists as coming from the config. Talos writes them to the new Node itself (siderolabs/talos k8s/node_apply.go). */
function keysOwnedByTalos({ metadata }: LiveObject, kind: 'labels' | 'taints'): ReadonlySet<string> {
  try {
    const keys: unknown = JSON.parse(metadata.annotations?.[`talos.dev/owned-${kind}`] ?? '[]');
    return new Set(Array.isArray(keys) ? keys.map(String) : []);
  } catch {
    return new Set();
  }
}
