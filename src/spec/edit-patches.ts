/** Appends a patch to a node's patches in the text of a cluster file, so that it takes precedence. The rest of the text is preserved. */
import { isMap, isNode, isScalar, isSeq, parseDocument, stringify, type YAMLMap, type YAMLSeq } from 'yaml';
import { IchorError } from '../base/errors.ts';

export function addPatch(text: string, node: string, patch: Readonly<Record<string, unknown>>): string {
  const document = parseDocument(text);
  const map = document.getIn(['nodes', node], true);
  if (!isMap(map)) throw cannotEditError(node);

  const item = stringify(patch, { collectionStyle: 'flow', lineWidth: 0 }).trimEnd();
  const patches = map.get('patches', true);
  const edit =
    isSeq(patches) && patches.items.length > 0
      ? appendToPatches(patches, text, item)
      : insertPatchesKey(map, text, item);
  if (edit === undefined || (patches !== undefined && !isSeq(patches))) throw cannotEditError(node);

  return text.slice(0, edit.at) + edit.newText + text.slice(edit.at);
}

interface Insertion {
  readonly at: number;
  readonly newText: string;
}

function appendToPatches(patches: YAMLSeq, text: string, item: string): Insertion | undefined {
  const last = patches.items.at(-1);
  const end = isNode(last) ? last.range?.[1] : undefined;
  if (end === undefined) return undefined;
  if (patches.flow === true) return { at: end, newText: `, ${item}` };

  const start = patches.range?.[0] ?? 0;
  const margin = text.slice(text.lastIndexOf('\n', start - 1) + 1, start);

  // The range of a block item includes its trailing newline.
  const isLineOver = text[end - 1] === '\n';
  return isLineOver
    ? { at: end, newText: `${margin}- ${item}\n` }
    : { at: end, newText: `${lineEnd(text)}${margin}- ${item}` };
}

/** Adds a `patches` key: last in a flow map, first in a block map. Returns undefined if the key exists, even if it is empty. */
function insertPatchesKey(map: YAMLMap, text: string, item: string): Insertion | undefined {
  const [first] = map.items;
  const at = isScalar(first?.key) ? first.key.range?.[0] : undefined;
  if (at === undefined || map.has('patches')) return undefined;

  const last = map.items.at(-1)?.value;
  if (map.flow === true)
    return isNode(last) && last.range
      ? { at: last.range[1], newText: `, patches: [${item}]` }
      : { at, newText: `patches: [${item}], ` };

  return { at, newText: `patches: [${item}]${lineEnd(text)}${text.slice(text.lastIndexOf('\n', at - 1) + 1, at)}` };
}

function lineEnd(text: string): string {
  return text.includes('\r\n') ? '\r\n' : '\n';
}

function cannotEditError(node: string): IchorError {
  return new IchorError(
    'invalid-input',
    `the patches of ${node} are not a plain list in this file, so Ichor cannot add one`,
    {
      hint: `Add the patch to nodes.${node}.patches by hand.`,
    },
  );
}
