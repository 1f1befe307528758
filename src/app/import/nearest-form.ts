/**
 * Renders a node in the config format closest to its existing config. Upgrades do not rewrite configs, and other tools write legacy fields, so
 * a comparison with the newest format would differ everywhere.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor, tagOf } from '../../catalog/version.ts';
import { earlierReleases, OLDEST, releaseWithTables } from '../../catalog/versions.ts';
import { createImagePlanner } from '../../images/node-image.ts';
import { formsIn } from '../../observe/machine-config/running-forms.ts';
import { renderInFormOf } from '../../render/earlier-form.ts';
import { legacyFieldsIn } from '../../render/legacy-fields.ts';
import { createRenderer, type RendererInput } from '../../render/renderer.ts';
import { configChanges } from '../../spec/import/config-patch.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { jsonText } from '../../spec/import/draft.ts';
import { mapDocuments, type Document } from '../../talos/documents-text.ts';
import { etcdAsFields } from '../../talos/etcd-documents.ts';
import { splitNewerDocuments } from '../../observe/machine-config/newer-documents.ts';
import { withoutNewPin } from './without-pin.ts';

/** If no format can be rendered, the renderer throws the error for the node's own Talos version. */
export function createFormRenderer(
  input: RendererInput,
): (node: NodeSpec, original: readonly Document[]) => readonly Document[] {
  const renderer = createRenderer(input);
  const planOf = createImagePlanner(input.cluster);

  return (node, original) => {
    const { urls, modules, sysctls, kernelArgs } = planOf(node);
    const image = { installer: urls.installer, modules, sysctls, kernelArgs };
    const forms = {
      legacyFields: legacyFieldsIn(original.map(({ value }) => value)),
      asDocument: formsIn(original.map(({ value }) => jsonText(value)).join('\n---\n')),
    };
    const refusals: IchorError[] = [];
    const rendered = versionsFor(node).flatMap((talos) => {
      try {
        // As in a plan, documents that this format lacks are added beside it.
        const { patches, newerKinds } = splitNewerDocuments(node.patches, releaseWithTables(talos).minor);
        const form = renderInFormOf(talos, { ...node, patches }, (older) => renderer.render(older, image, forms));
        const newer =
          newerKinds.size === 0
            ? []
            : renderer.render(node, image, forms).documents.filter(({ kind = '' }) => newerKinds.has(kind));
        const documents = mapDocuments([...withoutNewPin(form, original), ...newer], etcdAsFields);

        return [{ documents, distance: distance(documents, original) }];
      } catch (reason) {
        if (!(reason instanceof IchorError)) throw reason;
        refusals.push(reason);
        return [];
      }
    });
    const [nearest] = rendered.toSorted((left, right) => left.distance - right.distance);
    if (nearest === undefined) throw refusals[0];

    return nearest.documents;
  };
}

/** The Talos versions whose formats are tried, newest first. An unsupported old version uses the oldest known format. */
function versionsFor({ talos }: NodeSpec): readonly string[] {
  return [talos, ...(isAtLeastMinor(talos, OLDEST.minor) ? earlierReleases(talos) : [tagOf(OLDEST.patch)])];
}

/** Scores the difference between two configs. Deletions weigh more: they mean that this format generates a setting that the original never had. */
function distance(rendered: readonly Document[], original: readonly Document[]): number {
  return configChanges(rendered, original).reduce((sum, { kind }) => sum + (kind === 'delete' ? 3 : 1), 0);
}
