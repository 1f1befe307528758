/** Annotates a rendered config: each value that is not a Talos default gets a comment naming its source. */
import { isCollection, isMap, isPair, isScalar, LineCounter, parseAllDocuments } from 'yaml';
import { findSourceLayer, type ConfigLayer, type DocumentName, type Replay } from './provenance.ts';

/** Returns the config with a source comment on each non-default value. The values themselves are unchanged. */
export function annotate(config: string, replayed: Replay): string {
  const setters = sourceLayersByLine(config, replayed);
  return config
    .split('\n')
    .map((line, index) => {
      const layer = setters.get(index + 1);
      return layer === undefined || layer.kind === 'talos' ? line : `${line} # ${layerText(layer)}`;
    })
    .join('\n');
}

/** Maps each line number (from 1) to the layer that set its value. If a line has several values, any other layer wins over a Talos default. */
export function sourceLayersByLine(config: string, replayed: Replay): ReadonlyMap<number, ConfigLayer> {
  const counter = new LineCounter();
  const documents = parseAllDocuments(config, { lineCounter: counter, keepSourceTokens: false });
  const setters = new Map<number, ConfigLayer>();

  for (const document of 'empty' in documents ? [] : documents) {
    const name = documentNameOf(document);
    for (const { path, offset } of leavesOf(document.contents, [])) {
      const layer = findSourceLayer(replayed, name, path);
      const { line } = counter.linePos(offset);
      if (layer !== undefined && (layer.kind !== 'talos' || !setters.has(line))) setters.set(line, layer);
    }
  }

  return setters;
}

/** Describes a layer, such as `patch of class gpu (cluster.yaml:12)`. */
export function layerText(layer: ConfigLayer): string {
  switch (layer.kind) {
    case 'talos':
      return `Talos ${layer.talos}`;
    case 'spec': {
      const { origin } = layer;
      const place = origin?.where === undefined ? 'default' : `${origin.where.file}:${origin.where.line}`;
      return `${layer.key} (${place})`;
    }
    case 'patch': {
      const { layer: owner, where } = layer.origin;
      const ownerLabel = owner.kind === 'class' || owner.kind === 'node' ? `${owner.kind} ${owner.name}` : owner.kind;
      return `patch of ${ownerLabel}${where === undefined ? '' : ` (${where.file}:${where.line})`}`;
    }
  }
}

interface Leaf {
  readonly path: readonly (string | number)[];
  /** An offset in the line that gets the comment. For a block scalar, this is the line of its key. */
  readonly offset: number;
}

function leavesOf(node: unknown, path: readonly (string | number)[]): readonly Leaf[] {
  if (!isCollection(node)) return [];
  return node.items.flatMap((item: unknown, index) => {
    const isEntry = isPair(item);
    const value: unknown = isEntry ? item.value : item;
    const here = [...path, isMap(node) && isEntry ? String(isScalar(item.key) ? item.key.value : item.key) : index];
    if (isCollection(value) && value.items.length > 0) return leavesOf(value, here);
    const start = offsetOf(isEntry ? item.key : value);
    return start === undefined ? [] : [{ path: here, offset: start }];
  });
}

function offsetOf(node: unknown): number | undefined {
  return isScalar(node) || isCollection(node) ? node.range?.[0] : undefined;
}

function documentNameOf(document: { get(key: string): unknown }): DocumentName {
  const kind = document.get('kind');
  const name = document.get('name');
  if (typeof kind !== 'string') return { kind: 'v1alpha1' };
  return { kind, name: typeof name === 'string' ? name : undefined };
}
