/** Checks that inline manifests parse. Talos accepts a config with an invalid one, and only logs the failure. */
import { byRule } from '../../reference/rules/rules.ts';
import { configValues } from '../../talos/config-values.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { listAt, valueAt, type PatchDocument } from '../patch-facts.ts';
import { withOpenedTexts } from '../patch-texts.ts';
import type { Path } from '../tree.ts';
import { isRendered, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const inlineManifestRule: ConfigRule = {
  name: 'inline manifests are YAML',
  check: (cluster) =>
    cluster.nodes
      .filter(({ role }) => role === 'controlplane')
      .flatMap((node) =>
        cluster.patchesOf(node).documents.flatMap((document) => checkDocument(cluster, node, document)),
      ),
};

function checkDocument(cluster: ConfiguredCluster, node: NodeSpec, document: PatchDocument): readonly Finding[] {
  return manifestsIn(document).flatMap(({ name, text: written, path }) => {
    if (typeof written !== 'string') return [];

    // A variable is filled in before Talos reads the text.
    const text = withOpenedTexts(cluster, written);
    if (configValues(text.replaceAll(/\$\{[^}\n]*\}/g, 'x')) !== undefined) return [];
    if (!isRendered(cluster, node, text.split('${')[0] ?? text)) return [];

    const where = document.place(path);
    return {
      ...byRule('manifest-not-yaml'),
      message: `the inline manifest ${JSON.stringify(name)} is not YAML: Talos would create none of its objects`,
      hint: 'Look for an open bracket or quote, and for wrong indentation.',
      node: node.name,
      where,
    };
  });
}

interface InlineManifest {
  readonly name: unknown;
  readonly text: unknown;
  readonly path: Path;
}

function manifestsIn({ kind, name, value }: PatchDocument): readonly InlineManifest[] {
  if (kind === 'KubeInlineManifestConfig') return [{ name, text: value['manifest'], path: ['manifest'] }];
  return listAt(value, 'cluster', 'inlineManifests').map((entry, index) => ({
    name: valueAt(entry, 'name'),
    text: valueAt(entry, 'contents'),
    path: ['cluster', 'inlineManifests', index, 'contents'],
  }));
}
