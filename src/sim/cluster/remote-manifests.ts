/** Manifests that Talos would download. The simulator fetches none, so it must assume that they bring what the cluster needs. */
import { listAt, textAt } from '../machine/tree.ts';
import type { World } from '../machine/turn.ts';

export function remoteManifests({ machines }: World): readonly string[] {
  return Object.values(machines)
    .flatMap(({ run }) => run?.config?.facts.documents ?? [])
    .flatMap((document) =>
      document['kind'] === 'KubeExternalManifestConfig'
        ? [textAt(document, 'url')]
        : [...listAt(document, 'cluster', 'extraManifests'), ...listAt(document, 'cluster', 'network', 'cni', 'urls')],
    )
    .map(String);
}
