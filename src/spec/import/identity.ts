/** Gives an imported node the `mac` by which its config selects a card, without changing the rendered config. */
import { valueAt } from '../patch-facts.ts';
import { documentsOfKind, legacyDocumentOf } from './config-keys.ts';
import { jsonText, type DraftNode } from './draft.ts';
import type { MachineConfig } from './machine-configs.ts';
import { asText, recordList } from './plain-yaml.ts';
import type { SecretVariable } from './secret-variables.ts';

type Config = Pick<MachineConfig, 'documents'>;

const MAC = /(?:[0-9a-f]{2}:){5}[0-9a-f]{2}/;

/** For each config, the first MAC address by which it, and no other config, selects a card. An address that was encrypted stays secret. */
export function identifyingMacs(
  configs: readonly Config[],
  encrypted: readonly SecretVariable[],
): readonly (string | undefined)[] {
  const selected = configs.map(selectedMacs);
  const isUnique = (mac: string): boolean => selected.filter((macs) => macs.includes(mac)).length === 1;
  const isSecret = (mac: string): boolean => encrypted.some(({ value = '' }) => value.toLowerCase().includes(mac));
  return selected.map((macs) => macs.find((mac) => isUnique(mac) && !isSecret(mac)));
}

/** `mac` also chooses the link of the node's address, so it is added only where another key makes that choice. */
export function withIdentity(node: DraftNode, mac: string | undefined): DraftNode {
  const { address, link, links } = node.values;
  if (mac === undefined || 'mac' in node.values) return node;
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
  const ofDevices = recordList(valueAt(legacyDocumentOf(config), 'machine', 'network', 'interfaces'))
    .flatMap((device) => [device['deviceSelector'], ...recordList(valueAt(device, 'bond', 'deviceSelectors'))])
    .map((selector) => asText(valueAt(selector, 'permanentAddr') ?? valueAt(selector, 'hardwareAddr')) ?? '');
  const ofAliases = documentsOfKind(config, 'LinkAliasConfig')
    .map((alias) => asText(valueAt(alias, 'selector', 'match')) ?? '')
    // With a negation or alternatives, the machine need not have the card.
    .filter((match) => !/[!|[?]/.test(match));
  return [...ofDevices, ...ofAliases].flatMap((text) => MAC.exec(text.toLowerCase())?.[0] ?? []);
}
