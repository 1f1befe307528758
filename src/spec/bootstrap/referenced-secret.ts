/** Names a Secret of references among the items of the chain. */
import type { ReferencedSecret } from './model.ts';

/** Tells the Secrets of one name in two namespaces apart. */
export function itemNameOf({ name, namespace }: ReferencedSecret): string {
  return namespace === undefined ? name : `${name}-${namespace}`;
}
