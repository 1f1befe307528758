/** Reads Talos' bootstrap manifests from a control plane. They contain tokens, so callers must not store or log them. */
import { manifestsIn } from '../../kubernetes/addons/manifests.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import type { CallOptions, ResourceCalls } from '../../talos-api/port.ts';
import type { Resource } from '../../talos-api/resource.ts';
import { createMemo } from '../../base/once.ts';

const MANIFESTS = { namespace: 'controlplane', type: 'Manifests.kubernetes.talos.dev' } as const;

export async function readBootstrapManifests(
  session: Pick<ResourceCalls, 'listResources'>,
  options: CallOptions,
): Promise<readonly Manifest[]> {
  return (await session.listResources(MANIFESTS, options)).flatMap(manifestObjects);
}

/**
 * Talos' built-in manifests, keyed by id such as `10-kube-proxy`. Inline and extra manifests are left out, because they often hold temporary
 * objects, such as a CNI install Job.
 */
export async function readBuiltInManifests(
  session: Pick<ResourceCalls, 'listResources'>,
  options: CallOptions,
): Promise<ReadonlyMap<string, readonly Manifest[]>> {
  const resources = (await session.listResources(MANIFESTS, options)).filter(({ metadata }) =>
    /^(05-flannel|(01|1\d)-[a-z-]+)$/.test(metadata.id),
  );
  return new Map(
    resources.map((resource) => [resource.metadata.id, parsed(resource.specYaml, () => manifestObjects(resource))]),
  );
}

/** Caches parsed manifests: they seldom change, but a long-running service reads them on every poll. */
const parsed = createMemo<readonly Manifest[]>(256);

function manifestObjects({ metadata: { id }, spec }: Resource): readonly Manifest[] {
  return manifestsIn({ apiVersion: 'v1', kind: 'List', metadata: { name: id }, items: spec }, `manifest ${id}`);
}
