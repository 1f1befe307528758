/** Finds the lines of the user's files that ask for a plan's changes. */
import { memoizeByObject } from '../../base/once.ts';
import type { SourcePosition } from '../../base/errors.ts';
import type { ConfigDifference } from './diff.ts';
import { renderInput } from './render-nodes.ts';
import { settingsOfFile, type FileSetting } from '../../render/provenance.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { isNestedWith } from '../../talos/settings/setting.ts';

/** A node that was upgraded to Talos 1.14 keeps its older config format. */
export const OLDER_FORMAT = 'v1.13.0';

/** Tracing renders a node's config many times, so a large cluster gets lines only for the nodes that are asked for first. */
const MAX_TRACES = 24;

type Line = Pick<FileSetting, 'document' | 'path' | 'where'>;

const tracesOf = memoizeByObject((_cluster: Cluster) => new Map<string, readonly Line[]>());

/** `cluster.yaml:17`. A setting that was removed has no line, nor has a default. */
export function linesOfSetting(
  { cluster, bundle }: { readonly cluster: Cluster; readonly bundle: SecretsBundle },
  node: string,
  { document, path, change }: ConfigDifference,
): readonly string[] {
  const spec = cluster.nodes.find(({ name }) => name === node);
  if (spec === undefined || change === 'removed') return [];

  const traces = tracesOf(cluster);
  for (const talos of [spec.talos, OLDER_FORMAT]) {
    const key = `${node} ${talos}`;
    if (!traces.has(key) && traces.size >= MAX_TRACES) break;
    const lines = traces.get(key) ?? trace(cluster, { ...spec, talos }, bundle);
    traces.set(key, lines);
    const own = lines.filter((line) => isNestedWith(line, { document, path }));
    if (own.length > 0) return [...new Set(own.map(({ where }) => lineText(where)))];
  }

  return [];
}

function trace(cluster: Cluster, node: NodeSpec, bundle: SecretsBundle): readonly Line[] {
  try {
    const settings = settingsOfFile(renderInput(cluster, node, { bundle, features: samplesFor(cluster) }));
    return settings.map(({ document, path, where }) => ({ document, path, where }));
  } catch {
    // A patch may exist only in the newer format.
    return [];
  }
}

/** The line of a key, or of the nearest key above it, down to `depth` keys. */
export function linesOfKey(
  cluster: Cluster,
  keys: readonly (string | number)[],
  depth = keys.length,
): readonly string[] {
  const where = cluster.originOf(keys)?.where;
  if (where !== undefined) return [lineText(where)];
  return keys.length > depth ? linesOfKey(cluster, keys.slice(0, -1), depth) : [];
}

function lineText({ file, line }: SourcePosition): string {
  return `${file}:${line}`;
}
