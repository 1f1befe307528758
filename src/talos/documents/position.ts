/** Maps a document path to a source position. */
import { resolveAlias } from '../yaml/node.ts';
import type { YamlNode } from '../yaml/node.ts';
import type { TextPosition } from './finding.ts';

/** The position of the value or its nearest existing parent. Undefined if the tree was not parsed from text. */
export function positionAt(root: YamlNode, path: readonly (string | number)[]): TextPosition | undefined {
  let current = root;
  let place = root.at;

  for (const step of path) {
    const next = childOf(current, step);
    if (next === undefined) break;
    current = next.value;
    // An empty value uses its key's position.
    place = current.at.line > 0 ? current.at : next.key.at;
  }

  return place.line > 0 ? { line: place.line, column: place.column } : undefined;
}

function childOf(
  node: YamlNode,
  step: string | number,
): { readonly key: YamlNode; readonly value: YamlNode } | undefined {
  const target = resolveAlias(node);
  if (typeof step === 'number') {
    const item = target.kind === 'seq' ? target.items[step] : undefined;
    return item === undefined ? undefined : { key: item, value: item };
  }

  return target.kind === 'map'
    ? target.entries.find(({ key }) => key.kind === 'scalar' && key.text === step)
    : undefined;
}
