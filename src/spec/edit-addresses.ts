/** Sets node addresses in the text of a cluster file, preserving everything else, including comments and order. */
import { isMap, isScalar, parseDocument, type Document, type Node, type YAMLMap } from 'yaml';
import { IchorError } from '../base/errors.ts';

export interface AddressChange {
  readonly node: string;
  /** The address reserved on the DHCP server. Written as `{ reserved: IP }`. */
  readonly ip: string;
}

/** Returns the text with the new addresses. The nodes must be defined in this file, not in a base file. */
export function editAddresses(text: string, changes: readonly AddressChange[]): string {
  const document = parseDocument(text);
  const edits = changes.map((change) => addressEdit(document, text, change));
  // Apply edits from the end, so that earlier offsets stay valid.
  return edits
    .toSorted((left, right) => right.from - left.from)
    .reduce((edited, { from, to, newText }) => edited.slice(0, from) + newText + edited.slice(to), text);
}

interface Edit {
  readonly from: number;
  readonly to: number;
  readonly newText: string;
}

function addressEdit(document: Document, text: string, { node, ip }: AddressChange): Edit {
  const map = document.getIn(['nodes', node], true);
  if (!isMap(map)) throw cannotEditError(node);

  const written = document.getIn(['nodes', node, 'address'], true);
  if (isMap(written)) {
    const known = written.get('reserved', true) ?? written.get('unmanaged', true);
    if (isScalar(known)) return replacementEdit(known, ip, node);
  }

  if (isScalar(written))
    return replacementEdit(written, `{ ${written.value === 'unmanaged' ? 'unmanaged' : 'reserved'}: ${ip} }`, node);
  if (written !== undefined) throw cannotEditError(node);

  return insertionEdit(map, text, { node, ip });
}

/** Replaces only the value, keeping trailing spaces and comments. */
function replacementEdit(value: Node, newText: string, node: string): Edit {
  const [from, to] = value.range ?? [];
  if (from === undefined || to === undefined) throw cannotEditError(node);
  return { from, to, newText };
}

/** Inserts the address before the node's first key, with the same indentation. */
function insertionEdit(map: YAMLMap, text: string, { node, ip }: AddressChange): Edit {
  const [first] = map.items;
  const from = isScalar(first?.key) ? first.key.range?.[0] : undefined;
  if (from === undefined) throw cannotEditError(node);

  const address = `address: { reserved: ${ip} }`;
  if (map.flow === true) return { from, to: from, newText: `${address}, ` };

  const margin = text.slice(text.lastIndexOf('\n', from - 1) + 1, from);
  return { from, to: from, newText: `${address}${text.includes('\r\n') ? '\r\n' : '\n'}${margin}` };
}

function cannotEditError(node: string): IchorError {
  return new IchorError('invalid-input', `Ichor cannot edit the address of ${node} in this file`, {
    hint: `Set nodes.${node}.address by hand.`,
  });
}
