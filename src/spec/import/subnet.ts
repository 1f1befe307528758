/** Derives the common subnet from the nodes' addresses. */
import { isInside, networkOf, parseCidr, parseIp, isLinkLocal } from '../ip.ts';
import { isRecord } from '../patch-facts.ts';
import type { DraftNode } from './draft.ts';
import { asText } from './plain-yaml.ts';

/** The subnet that contains every node's address, if all static addresses agree on it. */
export function sharedSubnet(drafts: readonly DraftNode[]): string | undefined {
  const networks = new Set<string>();
  for (const { values } of drafts) {
    if (typeof values['address'] !== 'string' || values['address'] === 'dhcp') continue;
    const cidr = parseCidr(values['address']);
    if (cidr !== undefined) networks.add(networkOf(cidr));
  }

  const [subnet, ...others] = networks;
  // A host prefix (/32 or /128) says nothing about the subnet.
  if (subnet === undefined || others.length > 0 || /\/(?:32|128)$/.test(subnet)) return undefined;

  const gateways = drafts.flatMap(({ values }) => asText(values['gateway']) ?? []);
  if (!gateways.every((gateway) => isInside(gateway, subnet) || isLinkLocal(gateway))) return undefined;

  const everyone = drafts.map(({ values }) =>
    isRecord(values['address']) ? asText(values['address']['reserved']) : asText(values['address'])?.split('/')[0],
  );

  return everyone.every((ip) => ip !== undefined && parseIp(ip) !== undefined && isInside(ip, subnet))
    ? subnet
    : undefined;
}

/** Removes the address prefix if `network.subnet` already implies it. */
export function withoutPrefix(node: DraftNode, subnet: string): DraftNode {
  const { address } = node.values;
  const [ip, prefix] = typeof address === 'string' ? address.split('/') : [];
  if (ip === undefined || prefix === undefined || !subnet.endsWith(`/${prefix}`)) return node;
  return { ...node, values: { ...node.values, address: ip } };
}
