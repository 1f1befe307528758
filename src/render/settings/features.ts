/**
 * Renders the documents that features need. Their containerd settings are merged into one fragment: up to Talos 1.13 there is a single file for
 * them, and a second entry would stop the node from booting.
 */
import { stringify } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { featuresOf, manifestsOf, type ResolvedFeature } from '../../spec/node-features.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { talosDocument, type Fragment, type Setting } from '../setting.ts';
import { mergeTables, renderToml } from '../toml.ts';

export interface FeatureInput {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  /** The cluster's features, with their secrets resolved. */
  readonly features: readonly ResolvedFeature[];
  /** Whether to include the feature settings that are deferred during bring-up. Set once the node meets their preconditions (gates). */
  readonly hasHeldBack?: boolean;
}

export function featureSettings(
  { cluster, node, features, hasHeldBack = false }: FeatureInput,
  minor: TalosMinor,
): readonly Setting[] {
  const own = featuresOf(cluster, node, features);
  const isLast = ({ definition }: (typeof own)[number]): boolean => definition.mergesLast === true;
  const ordered = [...own.filter((feature) => !isLast(feature)), ...own.filter(isLast)];
  const configured = ordered.map(({ feature, definition, use }) => {
    const config = definition.config?.(use) ?? {};
    const isHeldBack = !hasHeldBack && definition.gate?.(use) !== undefined;

    return {
      from: ['features', feature.name],
      documents: config.documents ?? [],
      containerd: isHeldBack ? undefined : config.containerd,
    };
  });
  const settings: Setting[] = configured.flatMap(({ from, documents }) =>
    documents.map((document) => ({ from, fragments: [document] })),
  );
  let tables: Fragment = {};
  const from: string[] = ['features'];

  for (const { from: source, containerd } of configured) {
    if (containerd === undefined) continue;

    tables = mergeTables(tables, containerd, (path) => {
      throw new IchorError(
        'invalid-input',
        `${source.join('.')} and another feature of ${node.name} both set ${path} of containerd's configuration`,
      );
    });
    from.push(source.at(-1) ?? '');
  }

  if (from.length > 1)
    settings.push({ from: from.slice(0, 2), fragments: [containerdFragment(renderToml(tables), minor)] });
  return node.role === 'controlplane' ? [...settings, ...manifestSettings(cluster, minor)] : settings;
}

/** All control planes get the same manifests; the first control plane applies them. */
function manifestSettings(cluster: Cluster, minor: TalosMinor): readonly Setting[] {
  return manifestsOf(cluster).map(({ feature, objects }) => {
    const name = `feature-${feature}`;
    const text = objects.map((object) => stringify(object)).join('---\n');
    const fragment: Fragment = isAtLeastMinor(minor, '1.14')
      ? talosDocument('KubeInlineManifestConfig', { name, manifest: text })
      : { cluster: { inlineManifests: [{ name, contents: text }] } };
    return { from: ['features', feature], fragments: [fragment] };
  });
}

function containerdFragment(content: string, minor: TalosMinor): Fragment {
  if (isAtLeastMinor(minor, '1.14')) return talosDocument('CRICustomizationConfig', { name: 'features', content });
  const file = { path: '/etc/cri/conf.d/20-customization.part', op: 'create', permissions: 0o644, content };
  return { machine: { files: [file] } };
}
