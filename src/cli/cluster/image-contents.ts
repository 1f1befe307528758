/** Describes the contents of a spec's installers for simulated machines, which cannot inspect real images. */
import { parseInstallerImage, PUBLIC_FACTORY } from '../../images/urls.ts';
import type { SimFactories } from '../../sim/factory/factories.ts';
import type { ImageContent } from '../../sim/machine/turn.ts';
import type { Cluster } from '../../spec/model.ts';
import { createImagePlanner } from '../../images/node-image.ts';
import { gatesOf } from '../../spec/node-features.ts';

/** Adds schematics that the spec names only by id to the simulated Image Factory. The real factory issued the ids, so it knows them. */
export function registerPinnedSchematics(cluster: Cluster, factories: SimFactories): void {
  const planOf = createImagePlanner(cluster);
  for (const node of cluster.nodes) {
    const { schematic, schematicId, urls } = planOf(node);
    const own = factories.at(new URL(node.image.factory ?? PUBLIC_FACTORY).host);
    if (schematic === undefined) own.rememberId(schematicId);
    if (node.boot.media?.schematic !== undefined) own.rememberId(node.boot.media.schematic);
    const installer = parseInstallerImage(urls.installer);
    const isNamed = schematic === undefined || (installer.kind === 'factory' && installer.schematicId !== schematicId);
    if (installer.kind === 'factory' && isNamed) factories.at(installer.host).rememberId(installer.schematicId);
  }
}

/** Image contents keyed by installer reference. A custom installer is assumed to match the spec. */
export function imageContents(cluster: Cluster): ReadonlyMap<string, ImageContent> {
  const planOf = createImagePlanner(cluster);
  const files = awaitedFiles(cluster);

  return new Map(
    cluster.nodes.flatMap((node): readonly (readonly [string, ImageContent])[] => {
      const { talos, extensions, kernelArgs, schematic, schematicId, urls } = planOf(node);
      const installer = parseInstallerImage(urls.installer);
      if (installer.kind === 'custom') return [[urls.installer, { talos, extensions, kernelArgs, files }]];

      const isOwn = schematic !== undefined && installer.kind === 'factory' && installer.schematicId === schematicId;
      return isOwn ? [[urls.installer, { talos, extensions, kernelArgs, overlay: schematic.overlay }]] : [];
    }),
  );
}

/** The files that features wait for, and that only an extension can bring. Nodes may share an installer, so all of them count. */
function awaitedFiles(cluster: Cluster): Readonly<Record<string, string>> {
  const conditions = cluster.nodes.flatMap((node) => gatesOf(cluster, node)).flatMap(({ gate }) => gate.until);
  return Object.fromEntries(
    conditions.filter(({ path }) => path.startsWith('/usr/local/')).map(({ path, contains = '' }) => [path, contains]),
  );
}
