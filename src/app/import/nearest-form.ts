/**
 * Renders a node in the form that its config has. An upgrade does not rewrite a config, and other tools write fields where Talos has
 * documents: compared with the form of a new node, every such config would differ everywhere.
 */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor, tagOf } from '../../catalog/version.ts';
import { earlierReleases, OLDEST } from '../../catalog/versions.ts';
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

/** Throws the reason for the node's own version when no form can be rendered. */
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
        const form = renderInFormOf(talos, node, (older) => renderer.render(older, image, forms));
        const documents = mapDocuments(form.documents, etcdAsFields);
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

/** Newest first. A config of a Talos that is too old is compared with the oldest form. */
function versionsFor({ talos }: NodeSpec): readonly string[] {
  return [talos, ...(isAtLeastMinor(talos, OLDEST.minor) ? earlierReleases(talos) : [tagOf(OLDEST.patch)])];
}

/** A deletion weighs more: it shows a setting that Talos generates in this form and the original never had. */
function distance(rendered: readonly Document[], original: readonly Document[]): number {
  return configChanges(rendered, original).reduce((sum, { kind }) => sum + (kind === 'delete' ? 3 : 1), 0);
}
