/** Removes a node from the text of a cluster file, preserving everything else. */
import { isMap, isNode, isScalar, parseDocument } from 'yaml';
import { IchorError } from '../base/errors.ts';

export function removeNode(text: string, name: string): string {
  const nodes = parseDocument(text).getIn(['nodes'], true);
  const pair =
    isMap(nodes) && nodes.flow !== true
      ? nodes.items.find(({ key }) => isScalar(key) && key.value === name)
      : undefined;
  const from = isScalar(pair?.key) ? pair.key.range?.[0] : undefined;
  const to = isNode(pair?.value) ? pair.value.range?.[1] : undefined;
  if (from === undefined || to === undefined) throw cannotEditError(name);

  const start = text.lastIndexOf('\n', from - 1) + 1;
  // The parsed range includes trailing comment lines, but those belong to the next node.
  const own = text.slice(start, to).replace(/(?:\s*\n[ \t]*#[^\n]*)*\s*$/, '');
  const lineEnd = text.indexOf('\n', start + own.length);
  const edited = text.slice(0, start) + (lineEnd === -1 ? '' : text.slice(lineEnd + 1));
  if (!isOnlyNodeRemoved(text, edited, name)) throw cannotEditError(name);

  return edited;
}

/** Checks that nothing else changed. The removed node may have defined an anchor, or been the only node. */
function isOnlyNodeRemoved(before: string, after: string, name: string): boolean {
  const was = parseDocument(before);
  const is = parseDocument(after);
  if (is.errors.length > 0) return false;

  was.deleteIn(['nodes', name]);
  try {
    return JSON.stringify(was.toJS()) === JSON.stringify(is.toJS());
  } catch {
    return false;
  }
}

function cannotEditError(name: string): IchorError {
  return new IchorError(
    'invalid-input',
    `Ichor cannot remove ${name} from the file: it shares a line or an anchor with something else, or is missing`,
    {
      hint: `Delete it by hand: nodes.${name}.`,
    },
  );
}
