/**
 * Gateways, addresses, VIPs and resolvers are list entries or documents, so a changed value shows as one added and one removed entry. Ichor
 * removes the old entry even if another tool created it. Otherwise a wrong gateway would pass its try-mode test, and a moved node would keep its
 * old address.
 */
import type { ConfigDifference } from './diff.ts';
import { parseSetting, nameOfDocument, isSameSetting, listOfEntry, entryIndex } from '../../talos/settings/setting.ts';
import {
  NAME_SERVERS,
  LINK_DOCUMENT,
  DHCP_DOCUMENT,
  VIP_DOCUMENT,
  LINK_ADDRESSES,
  LINK_ROUTES,
  DHCP_FIELD,
} from '../../talos/settings/rows/network.ts';

/** The removed entries that the cluster file replaces with another value. `address` is the node's current address. */
export function replacedEntries(
  differences: readonly ConfigDifference[],
  address: string | undefined,
): readonly ConfigDifference[] {
  const entries = differences.filter(({ effect }) => effect?.kind === 'network');
  const added = entries.filter(({ change }) => change === 'added');

  return entries.filter(
    (old) =>
      old.change === 'removed' &&
      added.some(
        (next) =>
          endsDhcp(next, old) ||
          [next, old].every(VIP_DOCUMENT.is) ||
          (isSameSetting(listOfEntry(next), listOfEntry(old)) && replaces(next, old, address)),
      ),
  );
}

/** True if `next` adds a static address to the link from which `old` removes DHCP. */
function endsDhcp(next: ConfigDifference, old: ConfigDifference): boolean {
  if (DHCP_FIELD.is(old)) {
    const link = parseSetting(old).steps.slice(0, -1);
    return LINK_ADDRESSES.has(next) && link.every((step, index) => parseSetting(next).steps[index] === step);
  }

  const isStatic = LINK_DOCUMENT.is(next) || (LINK_DOCUMENT.has(next) && LINK_ADDRESSES.has(next));
  return DHCP_DOCUMENT.is(old) && isStatic && nameOfDocument(next) === nameOfDocument(old);
}

function replaces(next: ConfigDifference, old: ConfigDifference, address: string | undefined): boolean {
  const from = old.from ?? '';
  const to = next.to ?? '';
  if (from.includes('::') !== to.includes('::')) return false;
  if (LINK_ROUTES.isEntry(old)) return isDefaultRoute(from) && isDefaultRoute(to);
  if (LINK_ADDRESSES.isEntry(old)) return /[\da-f.:]+(?=\/)/.exec(from)?.[0] === address;
  return [old, next].every((entry) => NAME_SERVERS.isEntry(entry) && entryIndex(entry) === 0);
}

/** `route` is a difference's display text. A route with a metric or table is meant to coexist with another, and does not count. */
function isDefaultRoute(route: string): boolean {
  const fields = route.slice(1, -1).split(', ');
  return (
    fields.some((field) => field.startsWith('gateway: ')) &&
    fields.every((field) => /^(gateway: |(network|destination): (0\.0\.0\.0|::)\/0$)/.test(field))
  );
}
