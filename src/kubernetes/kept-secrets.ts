/** Reads Secrets that must outlive the cluster, such as sealing keys. Returns them and their namespaces in a form that another cluster accepts. */
import { matchesGlob } from '../base/glob.ts';
import { IchorError } from '../base/errors.ts';
import { map, text } from './objects.ts';
import type { LiveObject, Manifest, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

/** Each pattern is NAMESPACE/NAME, where `*` matches anything. Rejects if a pattern matches no Secret. */
export async function readKeptSecrets(
  server: ObjectServer,
  patterns: readonly string[],
  signal: AbortSignal,
): Promise<readonly Manifest[]> {
  const [secrets, namespaces] = await Promise.all(
    ['secrets', 'namespaces'].map((plural) => server.list({ apiVersion: 'v1', plural }, { signal })),
  );
  const found = new Map<string, LiveObject>();

  for (const pattern of patterns) {
    const own = (secrets ?? []).filter((secret) => matchesGlob(pattern, namespacedName(secret)));
    if (own.length === 0)
      throw new IchorError('not-found', `the cluster has no Secret ${pattern}, so nothing was saved`, {
        hint: 'Write each entry of `keep.secrets` as NAMESPACE/NAME. `kubectl get secrets -A` lists all Secrets.',
      });
    for (const secret of own) found.set(namespacedName(secret), secret);
  }

  const used = new Set([...found.values()].map(({ metadata }) => metadata.namespace));
  return [...(namespaces ?? []).filter(({ metadata }) => used.has(metadata.name)), ...found.values()].map(
    toPortableManifest,
  );
}

function namespacedName({ metadata: { namespace = '', name } }: LiveObject): string {
  return `${namespace}/${name}`;
}

/** Drops cluster-specific fields: ids, owners, finalizers and kubectl's annotations. */
function toPortableManifest(live: LiveObject): Manifest {
  const { name, namespace, labels, annotations = {} } = live.metadata;
  const { 'kubectl.kubernetes.io/last-applied-configuration': _, [RECORDS.addon.name]: __, ...notes } = annotations;
  const type = text(live, 'type');

  return {
    apiVersion: 'v1',
    kind: live.kind,
    metadata: {
      name,
      ...(namespace === undefined ? {} : { namespace }),
      ...(labels === undefined ? {} : { labels }),
      ...(Object.keys(notes).length === 0 ? {} : { annotations: notes }),
    },
    ...(live.kind === 'Secret' ? { data: map(live, 'data') } : {}),
    ...(type === undefined ? {} : { type }),
  };
}
