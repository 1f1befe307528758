/** What a node and its rendered config ask of a machine's network cards. */
import { metaNetworkOf, metaNetworkText } from '../../spec/first-boot-network.ts';
import { canonicalIp } from '../../spec/ip.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { DesiredLink, DesiredNetwork } from '../machine/config-network.ts';
import { equals } from './arrange.ts';

export interface CardNeed {
  /** A CEL expression over `link`. */
  readonly match: string;
  /** The card should be the one through which the node is reached. */
  readonly isUplink?: boolean;
  /** What the config does with the card. Different uses belong on different cards. */
  readonly use?: string;
  /** A card has at most one alias. */
  readonly alias?: string;
  /** The config works only if the selector matches no other card. */
  readonly isExclusive?: boolean;
}

/** Names that Linux and udev give to cards. Any other name is an alias or a virtual link, which the config itself must define. */
const KERNEL_NAME = /^(?:(?:eth|em|ib|usb|wlan|thunderbolt)\d+|(?:en|wl|ww|ib)[abcdiopsuvxPX][\da-zA-Z]+|[lw]an\d*)$/;

/** The first need is for the card through which the node is reached. */
export function cardNeeds(node: NodeSpec, network: DesiredNetwork): readonly CardNeed[] {
  const uplink = uplinkOf(node, network);
  const [first] = uplink === undefined ? [] : cardsBeneath(uplink, network);
  const configured = network.links.flatMap((link, index) =>
    cardsBeneath(link, network).map((card, port): CardNeed => {
      const isSame = card.match === first?.match && card.alias === first.alias && port === 0;
      // A VIP without addresses of its own lies in the node's network.
      const isUplink =
        isSame || (link.kind === 'physical' && link.vip !== undefined && link.addresses.length === 0 && port === 0);

      return isUplink
        ? { ...card, isUplink }
        : { ...card, use: card.alias ?? `${card.match} ${link.memberMatches?.length ? `${index}/${port}` : ''}` };
    }),
  );
  const isNew = ({ match }: CardNeed): boolean => !configured.some((need) => need.match === match);
  const ofVips = network.vipDocuments.flatMap(({ link }) => cardsNamed(link, network)).filter(isNew);
  const ofMeta = (metaNetworkOf(metaNetworkText(node))?.links ?? [])
    .flatMap(({ name }) => (name.startsWith('enx') ? [] : cardsNamed(name, network)))
    .filter(isNew);
  const needs = [
    { match: 'true', use: 'uplink' },
    ...(first === undefined ? [] : [{ ...first, isUplink: true }]),
    ...configured,
    ...[...ofVips, ...ofMeta].map((card) => ({ ...card, isUplink: true })),
    ...node.identity.macs.map((mac) => ({ match: macSelector(mac), isUplink: true })),
  ];

  return [...new Map(needs.map((need) => [JSON.stringify(need), need])).values()];
}

/** The link with the node's address. Undefined if that comes from default DHCP, or from the platform. */
export function uplinkOf(
  { address }: NodeSpec,
  { links, vip, turnsDefaultDhcpOff }: DesiredNetwork,
): DesiredLink | undefined {
  const own = address.kind === 'dhcp' ? undefined : canonicalIp(address.ip);
  const leased = links.filter(({ dhcp }) => dhcp === true);
  const isTagged = ({ name }: DesiredLink): boolean => links.some((link) => link.name === name && link.kind === 'vlan');

  return (
    links.find(({ addresses }) => addresses.some((cidr) => canonicalIp(ipOf(cidr)) === own)) ??
    leased.find((link) => link.vip !== undefined || (link.name !== undefined && link.name === vip?.link)) ??
    leased.find((link) => !isTagged(link)) ??
    leased[0] ??
    links.find(({ gateways }) => gateways.length > 0) ??
    (turnsDefaultDhcpOff ? links[0] : undefined)
  );
}

function cardsBeneath(link: DesiredLink, network: DesiredNetwork): readonly CardNeed[] {
  if (link.match !== undefined) return [{ match: link.match, isExclusive: link.addresses.length > 0 }];

  // Leaving the link out ends the descent if links are stacked in a circle.
  const others = { ...network, links: network.links.filter((one) => one !== link) };
  const names = link.kind === 'physical' ? [link.name] : [link.parent, ...link.members];

  return [
    ...names.flatMap((name) => (name === undefined ? [] : cardsNamed(name, others))),
    ...(link.memberMatches ?? []).map((match) => ({ match })),
    ...others.links
      .filter(({ bridge }) => bridge !== undefined && bridge === link.name)
      .flatMap((port) => cardsBeneath(port, others)),
  ];
}

function cardsNamed(name: string, network: DesiredNetwork): readonly CardNeed[] {
  const virtual = network.links.find((link) => link.name === name && link.kind !== 'physical');
  if (virtual !== undefined) return cardsBeneath(virtual, network);

  const fixed = network.aliases.find((alias) => alias.name === name);
  if (fixed !== undefined) return [{ match: fixed.match, alias: name, isExclusive: true }];

  const [, stem, number] = /^(.*\D)(\d{1,2})$/.exec(name) ?? [];
  const numbered = network.aliases.find((alias) => alias.name === `${stem}%d`);

  // `net2` exists only if `net0` and `net1` do.
  if (numbered !== undefined)
    return Array.from({ length: Number(number) + 1 }, (_, index) => ({
      match: numbered.match,
      alias: `${stem}${index}`,
    })).toReversed();

  const mac = /^enx([\da-f]{12})$/.exec(name)?.[1]?.match(/../g)?.join(':');
  if (mac !== undefined) return [{ match: `${macSelector(mac)} && ${equals('link.name', name)}` }];

  return KERNEL_NAME.test(name) ? [{ match: equals('link.name', name) }] : [];
}

function macSelector(mac: string): string {
  return equals('mac(link.permanent_addr)', mac.toLowerCase());
}

/** The first network card that Cilium's `devices` names. */
export function cardOfCni({ network: { cni }, bootstrap }: Cluster): string | undefined {
  const charts = [
    bootstrap?.releases.find(({ provides }) => provides === 'cni'),
    cni.kind === 'none' ? cni.install : undefined,
  ];
  const devices = charts.flatMap((chart) => chart?.values?.['devices']).filter((names) => typeof names === 'string');

  return devices
    .flatMap((names) => names.split(/[\s,]+/))
    .find((name) => /^en\w*\+?$/.test(name))
    ?.replace('+', '1');
}
