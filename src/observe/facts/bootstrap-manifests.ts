/** Talos' own manifests, as a control plane would apply them now. They hold tokens: they must not leave the call that reads them. */
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import type { CallOptions, ResourceCalls } from '../../talos-api/port.ts';

const MANIFESTS = { namespace: 'controlplane', type: 'Manifests.kubernetes.talos.dev' } as const;

export async function readBootstrapManifests(
  session: Pick<ResourceCalls, 'listResources'>,
  options: CallOptions,
): Promise<readonly Manifest[]> {
  const resources = await session.listResources(MANIFESTS, options);
  return resources.flatMap(({ metadata: { id }, spec }) =>
    readManifests(
      JSON.stringify({ apiVersion: 'v1', kind: 'List', metadata: { name: id }, items: spec }),
      `manifest ${id}`,
    ),
  );
}
