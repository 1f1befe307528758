/**
 * Keeps the kubelet and etcd on a node's `address`, since Talos would give them any lower one, such as a second card's lease or a tailnet's
 * address. It follows the patches, which may add addresses or choose.
 */
import { fieldsOf, type Fields } from '../base/record.ts';
import { canonicalIp, passesSubnetFilter } from '../spec/ip.ts';
import { wantedIp, type NodeSpec } from '../spec/model.ts';
import {
  filterOf,
  pinnedFilter,
  plainPin,
  type AddressFilters,
  type AddressPin,
  type AddressUser,
} from '../spec/node-address.ts';
import { documentOf, isPlainObject, typedDocuments } from '../talos/documents-text.ts';
import { effectiveAddressing, type Addressing } from '../talos/effective/effective-config.ts';
import { ipOf } from '../talos/effective/links.ts';
import type { ConfigDocument } from '../talos/values/document.ts';
import { plainObjectOf } from '../talos/values/plain.ts';
import type { ReadContext } from '../talos/values/read.ts';
import type { WriteContext } from '../talos/values/write.ts';

interface PinnedDocuments {
  readonly documents: readonly ConfigDocument[];
  readonly pin?: AddressPin;
}

export function withAddressPin(
  documents: readonly ConfigDocument[],
  node: NodeSpec,
  context: ReadContext & WriteContext,
): PinnedDocuments {
  const ip = wantedIp(node);
  const mayBeStatic =
    node.address.kind === 'static' ||
    node.links.length > 0 ||
    node.patches.some(({ text }) => /address|cidr/.test(text));
  if (ip === undefined || !mayBeStatic) return { documents };

  const values = documents.map((document) => plainObjectOf(document, context));
  const config = effectiveAddressing(values);
  const filters: Partial<Record<AddressUser, readonly string[]>> = {};
  const replaced: typeof filters = {};
  const precautionary: AddressUser[] = [];

  for (const user of usersOf(node, ip, config)) {
    const needed = pinnedFilter(ip, filterOf(user, config), { user, config });
    const filter = needed ?? (takesPrecaution(user, ip, config) ? plainPin(ip, user, config) : undefined);
    if (filter === undefined) continue;

    if (needed === undefined) precautionary.push(user);
    filters[user] = filter;
    replaced[user] = filterOf(user, config);
  }

  if (Object.keys(filters).length === 0) return { documents };

  // The other documents keep their identity, by which the renderer caches what nodes have in common.
  const pinned = withAddressFilters(values, filters)
    .filter(isPlainObject)
    .flatMap((value, index) =>
      value === values[index] ? (documents[index] ?? []) : typedDocuments([documentOf(value)], context),
    );

  return { documents: pinned, pin: { ip, replaced, precautionary } };
}

/**
 * True if nothing chooses the component's address, and the config itself puts `ip` on a card, bond, bridge or VLAN. A reserved address is not
 * certain: behind NAT, or until the DHCP server knows it, the node lacks it, and a pin would keep the kubelet from starting.
 */
function takesPrecaution(user: AddressUser, ip: string, config: Addressing): boolean {
  const hasOwnUrls = Object.keys(config.etcdValues).some((name) => /-(peer|client)-urls$/.test(name));
  if (filterOf(user, config).length > 0 || (user === 'etcd' && hasOwnUrls)) return false;

  return config.links.some(
    ({ addresses, isVirtual, bond, parent, portMacs, portNames }) =>
      addresses.some((cidr) => canonicalIp(ipOf(cidr)) === canonicalIp(ip)) &&
      (!isVirtual || (bond ?? parent ?? portMacs ?? portNames) !== undefined),
  );
}

/** Leaves out a component whose address a patch has chosen by other means than its filter. */
function usersOf({ role }: NodeSpec, ip: string, config: Addressing): readonly AddressUser[] {
  const { etcdListenSubnets = [], kubernetes } = config;
  const users: AddressUser[] = [];

  if (!('node-ip' in kubernetes.parts.kubelet.args)) users.push('kubelet');
  if (role === 'controlplane' && (etcdListenSubnets.length === 0 || passesSubnetFilter(ip, etcdListenSubnets)))
    users.push('etcd');

  return users;
}

/** Sets each filter in the form that the config has, as a document or as a field. An empty filter is removed. */
export function withAddressFilters(
  documents: readonly unknown[],
  { kubelet, etcd }: AddressFilters,
): readonly Fields[] {
  const all = documents.map(fieldsOf);
  const set = (kind: string, legacyParent: readonly string[], path: readonly string[], value: readonly string[]) => {
    const own = all.findIndex((document) => document['kind'] === kind);
    const index = own >= 0 ? own : all.findIndex((document) => document['kind'] === undefined);
    all[index] = withList(all[index], own >= 0 ? path : [...legacyParent, ...path], value);
  };

  if (kubelet !== undefined) set('KubeNodeConfig', ['machine', 'kubelet'], ['nodeIP', 'validSubnets'], kubelet);
  if (etcd !== undefined) set('EtcdMemberConfig', ['cluster', 'etcd'], ['advertisedSubnets'], etcd);

  return all;
}

function withList(parent: unknown, [key = '', ...rest]: readonly string[], list: readonly string[]): Fields {
  const { [key]: before, ...others } = fieldsOf(parent);
  const value = rest.length === 0 ? list : withList(before, rest, list);

  return Object.keys(value).length === 0 ? others : { ...fieldsOf(parent), [key]: value };
}
