/**
 * Gateways, addresses, VIPs and resolvers are list entries or documents, so a changed value shows as one added and one removed entry. Ichor
 * removes the old entry even if another tool created it. Otherwise a wrong gateway would pass its try-mode test, and a moved node would keep its
 * old address.
 */
import type { ConfigDifference } from './diff.ts';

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
          [next, old].every(isVip) ||
          (listOf(next) === listOf(old) && replaces(next, old, address)),
      ),
  );
}

/** True if `next` adds a static address to the link from which `old` removes DHCP. */
function endsDhcp(next: ConfigDifference, old: ConfigDifference): boolean {
  if (old.document === 'v1alpha1')
    return old.path.endsWith('.dhcp') && next.path.startsWith(old.path.replace(/dhcp$/, 'addresses'));
  const [kind, link] = old.document.split('/');
  const isStatic = next.document === `LinkConfig/${link}` && /^(addresses|$)/.test(next.path);
  return kind === 'DHCPv4Config' && old.path === '' && isStatic;
}

function isVip({ document, path }: ConfigDifference): boolean {
  return document.startsWith('Layer2VIPConfig/') && path === '';
}

function listOf({ document, path }: ConfigDifference): string {
  return `${document} ${path.replace(/\[\d+\]$/, '')}`;
}

function replaces(next: ConfigDifference, old: ConfigDifference, address: string | undefined): boolean {
  const [from = '', to = ''] = [old.from, next.to];
  if (from.includes('::') !== to.includes('::')) return false;
  if (/\broutes\[\d+\]$/.test(old.path)) return isDefaultRoute(from) && isDefaultRoute(to);
  if (/\baddresses\[\d+\]$/.test(old.path)) return /[\da-f.:]+(?=\/)/.exec(from)?.[0] === address;
  return [old, next].every(({ path }) => path.endsWith('nameservers[0]'));
}

/** `route` is a difference's display text. A route with a metric or table is meant to coexist with another, and does not count. */
function isDefaultRoute(route: string): boolean {
  const fields = route.slice(1, -1).split(', ');
  return (
    fields.some((field) => field.startsWith('gateway: ')) &&
    fields.every((field) => /^(gateway: |(network|destination): (0\.0\.0\.0|::)\/0$)/.test(field))
  );
}
