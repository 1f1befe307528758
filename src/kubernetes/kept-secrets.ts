/** Reads Secrets that must outlive the cluster, such as sealing keys. Returns them and their namespaces in a form that another cluster accepts. */
import { matchesGlob } from '../base/glob.ts';
import { IchorError } from '../base/errors.ts';
import { NAMESPACES } from './kinds/cluster.ts';
import { SECRETS, type Secret } from './kinds/config.ts';
import { namespacedName, type KubernetesObject } from './kinds/fields.ts';
import { listKind } from './kinds/kind.ts';
import type { Manifest, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

/** Each pattern is NAMESPACE/NAME, where `*` matches anything. Rejects if a pattern matches no Secret. */
export async function readKeptSecrets(
  server: ObjectServer,
  patterns: readonly string[],
  signal: AbortSignal,
): Promise<readonly Manifest[]> {
  const [secrets, namespaces] = await Promise.all([
    listKind(server, SECRETS, { signal }),
    listKind(server, NAMESPACES, { signal }),
  ]);
  const found = new Map<string, Secret>();

  for (const pattern of patterns) {
    const own = secrets.filter((secret) => matchesGlob(pattern, namespacedName(secret)));
    if (own.length === 0)
      throw new IchorError('not-found', `the cluster has no Secret ${pattern}, so nothing was saved`, {
        hint: 'Write each entry of `keep.secrets` as NAMESPACE/NAME. `kubectl get secrets -A` lists all Secrets.',
      });
    for (const secret of own) found.set(namespacedName(secret), secret);
  }

  const kept = [...found.values()];
  const used = new Set(kept.map(({ metadata }) => metadata.namespace));

  return [
    ...namespaces.filter(({ metadata }) => used.has(metadata.name)).map(toPortableManifest),
    ...kept.map((secret) => ({
      ...toPortableManifest(secret),
      data: secret.data,
      ...(secret.type && { type: secret.type }),
    })),
  ];
}

/** Drops cluster-specific fields: ids, owners, finalizers and kubectl's annotations. */
function toPortableManifest({ kind, metadata: { name, namespace, labels, annotations } }: KubernetesObject): Manifest {
  const { 'kubectl.kubernetes.io/last-applied-configuration': _, [RECORDS.addon.name]: __, ...notes } = annotations;

  return {
    apiVersion: 'v1',
    kind,
    metadata: {
      name,
      ...(namespace !== undefined && { namespace }),
      ...(Object.keys(labels).length > 0 && { labels }),
      ...(Object.keys(notes).length > 0 && { annotations: notes }),
    },
  };
}
