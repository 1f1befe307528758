/** Renders a node's machine config with secrets redacted, and shows the origin of each value. */
import { isPair, isScalar, parseAllDocuments, visit } from 'yaml';
import { createNodeRenderer, renderInput } from '../../observe/machine-config/render-nodes.ts';
import { layerText, sourceLayersByLine } from '../../render/annotate.ts';
import { replay } from '../../render/provenance.ts';
import { createRedactor, secretValuesOf } from '../../secrets/redact.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { sampleOf, samplesFor, secretsOf } from '../../spec/node-features.ts';
import type { Host } from '../environment/host.ts';
import { throwawayBundle } from '../credentials/secrets.ts';
import { LEGACY_KIND } from '../../talos/settings/setting.ts';
import { hasFreeName, isDiskSelector, looksPublic, SECRET, shownArgument } from '../../talos/settings/shown.ts';

export interface ConfigLine {
  readonly text: string;
  readonly origin: { readonly text: string; readonly isDefault: boolean } | undefined;
}

/**
 * Renders the config with sample secrets and redacts them. Also redacts every value that a plan would hide, since a patch may contain a
 * plaintext password.
 */
export async function shownConfig(host: Host, cluster: Cluster, node: NodeSpec): Promise<readonly ConfigLine[]> {
  const secrets = { bundle: await throwawayBundle(host, node.talos), features: samplesFor(cluster) };
  const madeUp = [...secretValuesOf(secrets.bundle), secrets.bundle.cluster.id, ...secretsOf(cluster).map(sampleOf)];
  const config = withHiddenValues(
    createNodeRenderer(cluster, secrets)(node).config,
    createRedactor(madeUp).holdsSecret,
  );
  const setters = sourceLayersByLine(config, replay(renderInput(cluster, node, secrets)));

  return config
    .trimEnd()
    .split('\n')
    .map((text, index) => {
      const layer = setters.get(index + 1);
      return { text, origin: layer && { text: layerText(layer), isDefault: layer.kind === 'talos' } };
    });
}

function withHiddenValues(config: string, isMadeUp: (text: string) => boolean): string {
  const texts = parseAllDocuments(config).map((document) => {
    const kind = String(document.get('kind') ?? LEGACY_KIND);
    dropComments(document);
    visit(document, {
      Collection: (_, collection) => dropComments(collection),
      Scalar(role, scalar, above) {
        dropComments(scalar);
        const { value } = scalar;
        if (role === 'key' || value === null || value === '' || typeof value === 'boolean') return;

        const keys = above.flatMap((one) => (isPair(one) && isScalar(one.key) ? String(one.key.value) : []));
        const text = String(value);
        const plain = isDiskSelector(keys) ? text : shownArgument(text);
        const shown =
          looksPublic(hasFreeName({ document: kind, keys }) ? [] : keys, text) && !isMadeUp(text) ? plain : SECRET;
        if (shown !== text) Object.assign(scalar, { value: shown, type: 'PLAIN', tag: undefined });
      },
    });

    return document.toString({ directives: false, lineWidth: 0 });
  });
  return texts.join('---\n');
}

/** Unknown documents are passed through verbatim, and their comments may contain passwords. */
function dropComments(node: { comment?: string | null; commentBefore?: string | null }): void {
  Object.assign(node, { comment: null, commentBefore: null });
}
