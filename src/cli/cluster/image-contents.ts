/** The content of the installers that a spec names: simulated machines cannot look into an image, and get it from here. */
import { parseInstallerImage, PUBLIC_FACTORY } from '../../images/urls.ts';
import type { SimFactories } from '../../sim/factory/factories.ts';
import type { ImageContent } from '../../sim/machine/turn.ts';
import type { Cluster } from '../../spec/model.ts';
import { createImagePlanner } from '../../images/node-image.ts';

/** Schematics that the spec only names by their id: they must have been submitted before, or the id would not be known. */
export function rememberNamed(cluster: Cluster, factories: SimFactories): void {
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

/** By reference. The content of a custom installer is assumed to be as the spec describes it. */
export function imageContents(cluster: Cluster): ReadonlyMap<string, ImageContent> {
  const planOf = createImagePlanner(cluster);
  return new Map(
    cluster.nodes.flatMap((node): readonly (readonly [string, ImageContent])[] => {
      const { talos, extensions, kernelArgs, schematic, schematicId, urls } = planOf(node);
      const installer = parseInstallerImage(urls.installer);
      if (installer.kind === 'custom') return [[urls.installer, { talos, extensions }]];
      const isOwn = schematic !== undefined && installer.kind === 'factory' && installer.schematicId === schematicId;
      return isOwn
        ? [
            [
              urls.installer,
              { talos, extensions, kernelArgs, ...(schematic.overlay && { overlay: schematic.overlay }) },
            ],
          ]
        : [];
    }),
  );
}
