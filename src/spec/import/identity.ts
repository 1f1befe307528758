/** Gives an imported node the `mac` by which its config selects a card, without changing the rendered config. */
import { aliasSelector, deviceEntries, type LinkSelector } from '../../talos/effective/entries.ts';
import { ipOf, type EffectiveLink } from '../../talos/effective/links.ts';
import { valueAt } from '../patch-facts.ts';
import { documentsOfKind, effectiveConfigOf, legacyDocumentOf } from './config-keys.ts';
import { jsonText, type DraftNode } from './draft.ts';
import { machineAddressing } from './link-keys.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, recordList, textList, type PlainMap } from './plain-yaml.ts';
import type { SecretVariable } from './secret-variables.ts';

type Config = Pick<MachineConfig, 'documents' | 'address' | 'facts'>;

const MAC = /^(?:[0-9a-f]{2}:){5}[0-9a-f]{2}$/;
/** Stands for a card that is not selected by its MAC address. */
const UNKNOWN = '';

/**
 * For each config, the MAC addresses of the cards under the node's address. A running node has at least one of them, but may lack any other.
 * So the list is empty unless it is complete. It is also empty if another config shares an address, or if one was encrypted.
 */
export function identifyingMacs(
  configs: readonly Config[],
  encrypted: readonly SecretVariable[],
): readonly (readonly string[])[] {
  const selected = configs.map(selectedMacs);
  const isUnique = (mac: string): boolean => selected.filter((macs) => macs.includes(mac)).length === 1;
  const isSecret = (mac: string): boolean => encrypted.some(({ value = '' }) => value.toLowerCase().includes(mac));
  return selected.map((macs) => (macs.every((mac) => MAC.test(mac) && isUnique(mac) && !isSecret(mac)) ? macs : []));
}

/** `mac` also chooses the link of the node's address, so it is added only where another key makes that choice. */
export function withIdentity(node: DraftNode, macs: readonly string[] = []): DraftNode {
  const { address, link, links } = node.values;
  const mac = macs.length > 1 ? macs : macs[0];
  if (mac === undefined) return node;

  // Only the first MAC is rendered, so the other members of its bond may follow it.
  if ('mac' in node.values) return node.values['mac'] === macs[0] ? { ...node, values: { ...node.values, mac } } : node;

  const isUnmanaged = address === 'unmanaged' || valueAt(address, 'unmanaged') !== undefined;
  const isInLinks = typeof address === 'string' && address.includes('/') && jsonText(links).includes(`"${address}"`);
  if (isUnmanaged || isInLinks || link !== undefined) return { ...node, values: { ...node.values, mac } };

  const reserved = valueAt(address, 'reserved');
  if (links !== undefined || (reserved === undefined && address !== 'dhcp')) return node;

  // No key configures a link, so patches do.
  return {
    ...node,
    values: { ...node.values, address: reserved === undefined ? 'unmanaged' : { unmanaged: reserved }, mac },
  };
}

function selectedMacs(config: Config): readonly string[] {
  const link = linkWithAddress(config);
  if (link === undefined) return [];
  const [name] = link.names;
  const isCard = link.selector.kind === 'mac' || name === undefined;
  return isCard ? [macOf(link.selector)] : [...new Set(macsUnder(config, name, []))];
}

/** Undefined if several links could have leased the address. */
function linkWithAddress(config: Config): EffectiveLink | undefined {
  const { links } = effectiveConfigOf(config);
  const { ip } = machineAddressing(config);
  const leasing = links.filter(({ dhcp }) => dhcp);
  const fixed = links.find(({ addresses }) => addresses.some((address) => ipOf(address) === ip));
  return fixed ?? (leasing.length === 1 ? leasing[0] : undefined);
}

/** Follows VLANs, bonds and bridges down to their cards. `above` ends a cycle. */
function macsUnder(config: Config, name: string, above: readonly string[]): readonly string[] {
  if (above.includes(name)) return [UNKNOWN];

  const named = (kind: string): readonly PlainMap[] =>
    documentsOfKind(config, kind).filter((one) => one['name'] === name);
  const devices = recordList(valueAt(legacyDocumentOf(config), 'machine', 'network', 'interfaces')).filter((device) =>
    definesLink(device, name),
  );
  const selectors = devices.flatMap((device) =>
    [device['deviceSelector'] ?? [], recordList(valueAt(device, 'bond', 'deviceSelectors'))].flat(),
  );
  const lower = [
    ...['BondConfig', 'BridgeConfig'].flatMap(named).flatMap((group) => textList(group['links'])),
    ...named('VLANConfig').flatMap((vlan) => asText(vlan['parent']) ?? []),
    ...devices.flatMap((device) => textList(valueAt(device['bond'] ?? device['bridge'], 'interfaces'))),
  ];
  const macs = [
    ...named('LinkAliasConfig').map(aliasSelector).map(macOf),
    ...selectors.map(
      (one) => asText(valueAt(one, 'permanentAddr') ?? valueAt(one, 'hardwareAddr'))?.toLowerCase() ?? UNKNOWN,
    ),
    ...lower.flatMap((one) => macsUnder(config, one, [...above, name])),
  ];

  return macs.length > 0 ? macs : [UNKNOWN];
}

/** True if the v1alpha1 device, or one of its VLANs, has the name. */
function definesLink(device: PlainMap, name: string): boolean {
  return deviceEntries({ machine: { network: { interfaces: [device] } } }, new Map()).some(
    (entry) => entry.name === name,
  );
}

function macOf(selector: LinkSelector): string {
  return selector.kind === 'mac' ? selector.mac : UNKNOWN;
}
