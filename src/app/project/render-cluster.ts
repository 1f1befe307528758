/** The library equivalent of `ichor render`: plans images, resolves feature secrets and renders each node's config. */
import { dirname, resolve } from 'node:path';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import type { RenderedNode } from '../../render/renderer.ts';
import { createSecretResolver } from '../../secrets/reference.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { Cluster, SecretReference } from '../../spec/model.ts';
import { secretsOf, withSecrets } from '../../spec/node-features.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { createRedactor } from '../../secrets/redact.ts';

export interface RenderClusterOptions {
  readonly bundle: SecretsBundle;
  /** Only these nodes, by name. Default: all. */
  readonly nodes?: readonly string[];
  /** Resolves a feature's secret reference. The default supports environment variables, files, SOPS files and commands, like the CLI. */
  readonly resolveSecret?: (reference: SecretReference) => Promise<string>;
}

/** Returns the configs keyed by node name, in file order. They contain the cluster's keys. */
export async function renderCluster(
  cluster: Cluster,
  { bundle, nodes, resolveSecret = systemSecrets(cluster) }: RenderClusterOptions,
): Promise<ReadonlyMap<string, RenderedNode>> {
  const values = new Map<string, string>();
  for (const { reference } of secretsOf(cluster)) {
    const key = JSON.stringify(reference);
    if (!values.has(key)) values.set(key, (await resolveSecret(reference)).trim());
  }

  const features = withSecrets(cluster, ({ reference }) => values.get(JSON.stringify(reference)) ?? '');
  const selected = cluster.nodes.filter(({ name }) => nodes === undefined || nodes.includes(name));
  return renderAll(cluster, { bundle, features }, selected);
}

function systemSecrets(cluster: Cluster): (reference: SecretReference) => Promise<string> {
  const sources = createSystemSources({ folder: dirname(resolve(cluster.file)), env: process.env });
  // Reference paths are relative to the working directory, like the cluster file's path.
  const resolver = createSecretResolver({ ...sources, folder: process.cwd() }, createRedactor());
  return (reference) => resolver.resolve(reference);
}
