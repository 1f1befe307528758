/** An import compares configs without the pin of a node's address: it follows the patches, and a running node does not get it unasked. */
import { isDeepStrictEqual } from 'node:util';
import { withAddressFilters } from '../../render/address-pin.ts';
import type { RenderedNode } from '../../render/renderer.ts';
import { filterOf } from '../../spec/node-address.ts';
import { mapDocuments, type Document } from '../../talos/documents-text.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';

/** A pin that the original has too stays, so that it becomes no patch. */
export function withoutNewPin(rendered: RenderedNode, original: readonly Document[]): readonly Document[] {
  const { documents, pin } = rendered;
  if (pin === undefined) return documents;

  const before = effectiveConfig(original.map(({ value }) => value));
  const isKept = (['kubelet', 'etcd'] as const).every(
    (user) =>
      pin.replaced[user] === undefined || isDeepStrictEqual(filterOf(user, before), filterOf(user, rendered.effective)),
  );

  return isKept ? documents : mapDocuments(documents, (values) => withAddressFilters(values, pin.replaced));
}
