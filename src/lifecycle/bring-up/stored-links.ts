/**
 * Turns `machine.network.interfaces` into link documents for the config that an old boot medium stores. That config must have no `v1alpha1`
 * document, or the installed Talos would not enter maintenance mode (docs/design/38). Pure.
 */
import { stringify } from 'yaml';
import { matchesGlob } from '../../base/glob.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import type { Link } from '../../talos-api/resources/links.ts';
import { configValues, documentName } from '../../talos/config-values.ts';
import { mapAt } from '../../talos/effective/accessors.ts';
import { disablesDefaultDhcp } from '../../talos/effective/entries.ts';
import { migrateConfig } from '../../talos/migrate/migrate.ts';

/** A physical link of the machine. */
export type Card = Pick<
  Link,
  'name' | 'altNames' | 'hardwareAddress' | 'permanentAddress' | 'busPath' | 'driver' | 'pciId'
>;

/** What makes a node reachable. A VIP belongs to the cluster, and a bond works without its other options. */
const ADDRESSING_KEYS = ['addresses', 'cidr', 'routes', 'mtu', 'dhcp', 'dhcpOptions'];
const BOND_KEYS = ['mode', 'miimon', 'updelay', 'downdelay', 'xmitHashPolicy', 'lacpRate'];

/** The old form may leave the mode out, and a `BondConfig` must have one. */
const DEFAULT_BOND_MODE = 'balance-rr';

/** Why the node's interfaces cannot be stored. Undefined if they can, or need not be. */
export function whyLinksAreLost(config: string): string | undefined {
  const devices = devicesToStore((configValues(config) ?? []).map(fieldsOf));
  const hasBridge = devices.some((device) => 'bridge' in device || 'bridgePort' in device);

  return hasBridge ? 'the node would lose the bridge of `machine.network.interfaces` during the install' : undefined;
}

/** The documents that give `cards` the addresses of the config's interfaces. Empty if Talos' default DHCP does the same. */
export function storedLinks(documents: readonly Fields[], cards: readonly Card[], medium: string): readonly Fields[] {
  const devices = devicesToStore(documents);
  if (devices.length === 0) return [];

  // The installed image may name its links differently, so each card gets an alias. It can have only one, and the config's own comes first.
  const kinds = documents.map((document) => textField(document, 'kind') ?? '');
  const hasAliases = kinds.includes('LinkAliasConfig');
  const nameOf = (card: Card): string => (hasAliases ? card.name : `card${cards.indexOf(card)}`);
  const namesOf = (selector: unknown): readonly string[] =>
    cards.filter((card) => isSelected(card, fieldsOf(selector))).map(nameOf);

  // Any link document ends default DHCP, which the old form leaves to the cards that it does not mention.
  const unmentioned = cards.filter((card) => !devices.some((device) => mentions(device, card)));
  const leasing = kinds.some(disablesDefaultDhcp) ? [] : unmentioned;

  const interfaces = [
    ...devices.filter(isConfigured).flatMap((device) => byName(device, namesOf)),
    ...leasing.map((card) => ({ interface: nameOf(card), dhcp: true })),
  ];
  const patch = stringify({ machine: { network: { interfaces } } }, { aliasDuplicateObjects: false });
  const { text } = migrateConfig(patch, { from: medium, to: medium, links: true });
  const links = (configValues(text) ?? []).map(fieldsOf).filter((document) => 'kind' in document);

  return [...(hasAliases ? [] : cards.map((card) => aliasOf(card, nameOf(card)))), ...links];
}

function devicesToStore(documents: readonly Fields[]): readonly Fields[] {
  const legacy = documents.find((document) => documentName(document) === 'v1alpha1') ?? {};
  const devices = listField(mapAt(legacy, 'machine', 'network'), 'interfaces').map(fieldsOf);
  const needsMoreThanDhcp = (device: Fields): boolean =>
    isConfigured(device) && ['addresses', 'cidr', 'bond', 'vlans'].some((key) => key in device);

  return devices.some(needsMoreThanDhcp) ? devices : [];
}

/** A WireGuard link has a private key, and the stored config must have no secret. */
function isConfigured(device: Fields): boolean {
  return device['ignore'] !== true && !('wireguard' in device);
}

/** The device once for each link that it selects, with names in place of its selectors. */
function byName(device: Fields, namesOf: (selector: unknown) => readonly string[]): readonly Fields[] {
  const bond = mapAt(device, 'bond');
  const ports = [...listField(bond, 'interfaces'), ...listField(bond, 'deviceSelectors').flatMap(namesOf)];
  const vlans = listField(device, 'vlans').map((vlan) => only(fieldsOf(vlan), ['vlanId', ...ADDRESSING_KEYS]));
  const names = 'deviceSelector' in device ? namesOf(device['deviceSelector']) : [device['interface']];

  return names.map((name) => ({
    interface: name,
    ...only(device, ['dummy', ...ADDRESSING_KEYS]),
    ...('bond' in device && { bond: { mode: DEFAULT_BOND_MODE, ...only(bond, BOND_KEYS), interfaces: ports } }),
    vlans,
  }));
}

function mentions(device: Fields, card: Card): boolean {
  const bond = mapAt(device, 'bond');
  const names = [device['interface'], ...listField(bond, 'interfaces')];
  const selectors = [device['deviceSelector'] ?? [], listField(bond, 'deviceSelectors')].flat();

  return (
    [card.name, ...card.altNames].some((name) => names.includes(name)) ||
    selectors.some((selector) => isSelected(card, fieldsOf(selector)))
  );
}

/** As Talos' `DeviceConfigController.selectDevices`: every given field must match. */
function isSelected(card: Card, { physical, ...patterns }: Fields): boolean {
  const values: Readonly<Record<string, string>> = {
    hardwareAddr: card.hardwareAddress,
    permanentAddr: card.permanentAddress,
    busPath: card.busPath,
    driver: card.driver,
    pciID: card.pciId,
  };
  const matches = ([key, pattern]: [string, unknown]): boolean =>
    matchesGlob(String(pattern).toLowerCase(), (values[key] ?? '').toLowerCase());

  return physical !== false && Object.entries(patterns).every(matches);
}

/** A bond changes the hardware address of its ports, and not every card reports a permanent one. */
function aliasOf({ permanentAddress, hardwareAddress }: Card, name: string): Fields {
  const match =
    permanentAddress === ''
      ? `mac(link.hardware_addr) == "${hardwareAddress}"`
      : `mac(link.permanent_addr) == "${permanentAddress}"`;

  return { apiVersion: 'v1alpha1', kind: 'LinkAliasConfig', name, selector: { match } };
}

function only(fields: Fields, keys: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([key]) => keys.includes(key)));
}
