/**
 * The temporary config that a node runs between two addresses. Only an etcd member with quorum can change its own peer URL
 * (etcd/advertised_peer.go), so a control plane holds and advertises both addresses until it boots with the new one. This config is never stored.
 */
import { isMap, isSeq, type YAMLMap } from 'yaml';
import { hostSubnet } from '../../spec/node-address.ts';
import type { ActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { textsAt } from '../../talos/effective/accessors.ts';
import { parseConfig } from './canonical.ts';
import { newDocument } from './documents.ts';
import { editConfig, type EditableDocuments } from './edit-config.ts';

export interface Handover {
  readonly from: string;
  /** Empty if DHCP assigns the address. */
  readonly to: string;
  /** The new network exists only at another place, so the node must be powered off instead of rebooted. */
  readonly isOffline: boolean;
}

const MARK = 'ichor-move-v1';

/** Adds a document by which any computer recognises the handover. It configures a nonexistent service, so Talos ignores it. */
export function withHandoverMark(config: string, { from, to, isOffline }: Handover, talos: string): string {
  const environment = [`FROM=${from}`, `TO=${to}`, `OFFLINE=${isOffline}`];
  const mark = newDocument({ apiVersion: 'v1alpha1', kind: 'ExtensionServiceConfig', name: MARK, environment });
  return editConfig(config, talos, (documents) => void documents.set(mark.name, mark.document));
}

/** Undefined unless the running config has the mark, and the stored one does not. */
export function handoverIn({ active, persistent = active }: ActiveAndStoredConfigs): Handover | undefined {
  if (!active.text.includes(MARK) || persistent.text.includes(MARK)) return undefined;
  const environment = textsAt(parseConfig(active.text).get(`ExtensionServiceConfig/${MARK}`), 'environment');
  const [from, to = '', offline] = environment.map((entry) => entry.replace(/^\w+=/, ''));
  return from === undefined ? undefined : { from, to, isOffline: offline === 'true' };
}

export interface SecondAddress {
  /** The address to add, with its prefix length. */
  readonly cidr: string;
  /** The address whose link gets it. If the config lacks that address, it is the link that uses DHCP. */
  readonly beside: string;
  /** The kernel's name of that link. */
  readonly link: string;
  readonly advertisedSubnets: readonly string[];
  /** The Node's present addresses. The kubelet would otherwise switch to the lowest one. */
  readonly nodeIps: readonly string[];
}

export function withSecondAddress(config: string, second: SecondAddress, talos: string): string {
  return editConfig(config, talos, (documents) => {
    addAddress(documents, second);
    const legacy = documents.get('v1alpha1');
    const set = (kind: string, legacyParent: readonly string[], path: readonly string[], value: unknown): void => {
      if (documents.has(kind)) documents.get(kind)?.setIn(path, value);
      else legacy?.setIn([...legacyParent, ...path], value);
    };
    if (legacy?.hasIn(['cluster', 'etcd', 'subnet'])) legacy.deleteIn(['cluster', 'etcd', 'subnet']);
    set('EtcdMemberConfig', ['cluster', 'etcd'], ['advertisedSubnets'], second.advertisedSubnets);
    set('KubeNodeConfig', ['machine', 'kubelet'], ['nodeIP', 'validSubnets'], second.nodeIps.map(hostSubnet));
  });
}

const INTERFACES = ['machine', 'network', 'interfaces'];

function addAddress(documents: EditableDocuments, { cidr, beside, link }: SecondAddress): void {
  const legacy = documents.get('v1alpha1');
  const interfaces = mapsIn(legacy?.getIn(INTERFACES));
  const links = [
    ...[...documents].flatMap(([name, { contents }]) =>
      /^(Link|Bond|Bridge|VLAN)Config\//.test(name) && isMap(contents) ? contents : [],
    ),
    ...interfaces.flatMap((device) => [device, ...mapsIn(device.get('vlans'))]),
  ];
  if (links.some((one) => hasAddress(one, cidr))) return;

  const leased = [...documents.keys()].flatMap((name) => /^DHCPv4Config\/(.+)/.exec(name)?.[1] ?? []);
  const name = leased.find((one) => one === link || one === 'primary') ?? leased[0];
  const owner =
    links.find((one) => hasAddress(one, `${beside}/`)) ??
    links.find((one) => one.get('dhcp') === true || (one.get('name') ?? one.get('interface')) === (name ?? link));

  if (owner !== undefined) {
    const entry = owner.has('kind') ? { address: cidr } : cidr;
    if (owner.has('addresses')) owner.addIn(['addresses'], entry);
    else owner.set('addresses', [entry]);
  } else if (name === undefined) {
    // The link uses Talos' default DHCP, which a link document would switch off on all links.
    legacy?.setIn(INTERFACES, [...interfaces, { interface: link, dhcp: true, addresses: [cidr] }]);
  } else {
    const added = newDocument({ apiVersion: 'v1alpha1', kind: 'LinkConfig', name, addresses: [{ address: cidr }] });
    documents.set(added.name, added.document);
  }
}

function hasAddress(link: YAMLMap, start: string): boolean {
  return JSON.stringify(link.get('addresses') ?? []).includes(`"${start}`);
}

function mapsIn(list: unknown): readonly YAMLMap[] {
  return isSeq(list) ? list.items.filter((item) => isMap(item)) : [];
}
