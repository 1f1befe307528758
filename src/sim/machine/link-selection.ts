/** Finds the network cards that a config means by its aliases and selectors (Talos' LinkAliasConfigController and DeviceConfigController). */
import type { LinkDefinition } from '../definition.ts';
import type { DesiredLink, DesiredNetwork } from './config-network.ts';
import { selects, type SelectorFields } from './expression.ts';

/** What a selector sees of a card (LinkStatuses). Talos has no `link.name`; it lets a name be treated like any other selector. */
export function linkFields(card: LinkDefinition): SelectorFields {
  const [vendor = '', product = ''] = (card.pciId ?? '').toLowerCase().split(':');
  return {
    'link.name': card.name,
    'link.alt_names': namesOfCard(card).slice(1),
    'link.hardware_addr': card.mac.toLowerCase(),
    'link.permanent_addr': card.hasPermanentMac === false ? '' : card.mac.toLowerCase(),
    'link.driver': card.driver ?? 'virtio_net',
    'link.bus_path': card.busPath ?? '',
    'link.pciid': card.pciId ?? '',
    'link.vendor_id': vendor && `0x${vendor}`,
    'link.product_id': product && `0x${product}`,
    'link.vendor': card.vendor ?? '',
    'link.product': card.product ?? '',
    'link.speed_megabits': card.speedMbit ?? 1000,
    'link.link_state': card.carrier !== false,
    'link.operational_state': card.carrier === false ? OPERATIONAL.down : OPERATIONAL.up,
    'link.mtu': BigInt(card.mtu ?? 1500),
    'link.type': ETHERNET,
    'link.kind': '',
    'link.slave_kind': '',
    'link.alias': '',
  };
}

const ETHERNET = 1;
const OPERATIONAL = { down: 2, up: 6 };

function namesOfCard({ name, mac, altNames = [] }: LinkDefinition): readonly string[] {
  return [name, `enx${mac.toLowerCase().replaceAll(':', '')}`, ...altNames];
}

export interface ResolvedLink extends DesiredLink {
  readonly name: string;
}

export interface ResolvedLinks {
  /** The config's entries, with kernel names throughout. A link can have several entries. */
  readonly links: readonly ResolvedLink[];
  /** By the card's kernel name. */
  readonly aliases: ReadonlyMap<string, string>;
  readonly vipDocuments: DesiredNetwork['vipDocuments'];
}

export function resolveLinks(desired: DesiredNetwork | undefined, cards: readonly LinkDefinition[]): ResolvedLinks {
  const aliases = assignAliases(desired?.aliases ?? [], cards);
  const kernelName = (name: string): string =>
    cards.find((card) => aliases.get(card.name) === name || namesOfCard(card).includes(name))?.name ?? name;
  const links = (desired?.links ?? []).flatMap((link): readonly ResolvedLink[] => {
    const selectedMembers = (link.memberMatches ?? []).flatMap((match) => selectedNames(match, cards));
    const members = [...link.members.map(kernelName), ...selectedMembers];
    if (link.match === undefined) {
      const parent = link.parent !== undefined && { parent: kernelName(link.parent) };
      return [{ ...link, ...parent, members, name: kernelName(link.name ?? '') }];
    }

    return selectedNames(link.match, cards).map((name) =>
      link.kind === 'vlan' ? { ...link, name: `${name}.${link.vlanId}`, parent: name } : { ...link, members, name },
    );
  });
  const bridgePorts = (name: string): readonly string[] =>
    links.flatMap((port) => (port.bridge === name ? port.name : []));

  return {
    links: links.map((link) => ({ ...link, members: [...link.members, ...bridgePorts(link.name)] })),
    aliases,
    vipDocuments: (desired?.vipDocuments ?? []).map(({ ip, link }) => ({ ip, link: kernelName(link) })),
  };
}

function selectedNames(match: string, cards: readonly LinkDefinition[]): readonly string[] {
  return cards.filter((card) => selects(match, linkFields(card))).map(({ name }) => name);
}

/** A card has at most one alias. A fixed alias that matches several cards is skipped, and one with `%d` numbers them by MAC. */
function assignAliases(
  wanted: DesiredNetwork['aliases'],
  cards: readonly LinkDefinition[],
): ReadonlyMap<string, string> {
  const aliases = new Map<string, string>();
  const byMac = cards.toSorted((left, right) => (left.mac < right.mac ? -1 : 1));

  for (const { name, match } of wanted.toSorted((left, right) => (left.name < right.name ? -1 : 1))) {
    const selected = selectedNames(match, byMac);
    if (selected.length > 1 && !name.includes('%d')) continue;
    for (const [index, card] of selected.filter((one) => !aliases.has(one)).entries())
      aliases.set(card, name.replace('%d', String(index)));
  }

  return aliases;
}

/** The names at the bottom of a stack of VLANs, bonds and bridges. A card is its own port. */
export function portsOf(name: string, links: readonly DesiredLink[]): readonly string[] {
  const link = links.find((one) => one.name === name && one.kind !== 'physical');
  if (link === undefined) return [name];
  const others = links.filter((one) => one !== link);
  return (link.parent === undefined ? link.members : [link.parent]).flatMap((lower) => portsOf(lower, others));
}
