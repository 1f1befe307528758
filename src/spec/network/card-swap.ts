/** The two ways to keep a node's network when its card or mainboard is replaced. A config that selects the link by MAC finds none on the new one. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { NodeSpec } from '../model.ts';
import { desiredLinks, PRIMARY_ALIAS } from './wanted-links.ts';

/** True if the node's `mac` alone selects its link. */
export function isSelectedByOwnMac(node: NodeSpec): boolean {
  if (node.hasUnmanagedLinks === true || node.proxmox !== undefined) return false;
  return desiredLinks(node, undefined).some(
    ({ isPrimary, index, choice }) => isPrimary && index === undefined && choice.kind === 'mac',
  );
}

/** The keys, as lines of YAML, with which the node takes whichever of these cards it has. Talos before 1.12 has no such selector. */
export function eitherCardKeys({ address, talos }: NodeSpec, macs: readonly string[]): readonly string[] | undefined {
  if (!isAtLeastMinor(talos, '1.12')) return undefined;
  const list = `[${macs.map((mac) => `"${mac}"`).join(', ')}]`;
  const selector = `selector: { match: 'mac(link.permanent_addr) in ${list}' }`;
  return address.kind === 'static'
    ? [`mac: ${list}`, `links: [{ addresses: ["${address.ip}/${address.prefix}"], ${selector} }]`]
    : [`mac: ${list}`, `link: ${PRIMARY_ALIAS}`, `links: [{ name: ${PRIMARY_ALIAS}, ${selector} }]`];
}

/**
 * The kernel arguments that give the card the node's address for one boot (Talos' `ParseCmdlineNetwork`). The IPv4 route of the first `ip=` has the
 * same id as the config's, which replaces it although its link is missing. So an empty `ip=` comes first.
 */
export function addressArguments({ address, gateway = '' }: NodeSpec, mac: string): string {
  const link = `enx${mac.replaceAll(':', '')}`;
  if (address.kind !== 'static') return `ip=${link}:dhcp`;
  const { ip, prefix } = address;
  if (ip.includes(':')) return `ip=[${ip}]::${gateway.includes(':') ? `[${gateway}]` : ''}:${prefix}::${link}:off`;
  const mask = [0, 8, 16, 24].map((bit) => 256 - 2 ** (8 - Math.min(8, Math.max(0, prefix - bit)))).join('.');
  return `ip=:::::lo ip=${ip}::${gateway.includes(':') ? '' : gateway}:${mask}::${link}:off`;
}
