/**
 * Read-backs of links, addresses and routes. Talos accepts settings for a link that does not exist, and a route through a gateway that no link
 * reaches, and only logs that it cannot apply them.
 */
import { canonicalIp } from '../../spec/ip.ts';
import { linkKind, type Link } from '../../talos-api/resources/links.ts';
import { describeSelector, ipOf, type EffectiveLink } from '../../talos/effective/links.ts';
import { listAt, textAt, textsAt } from '../../talos/effective/accessors.ts';
import {
  expectAmong,
  expectSwitch,
  expectValue,
  specsOf,
  type Expectation,
  type LiveState,
  type ParsedConfig,
  type ReadBack,
} from './read-back.ts';

const UNTIL_LINK =
  'the node has the link that the file specifies, and the kernel accepts the value; `ichor doctor` looks for the cause';

export const address: ReadBack = {
  reads: ['AddressStatuses'],
  isKernelState: true,
  until: UNTIL_LINK,
  expectations: ({ effective }) =>
    effective.links.flatMap(({ selector, addresses }) =>
      expectAmong(`address on ${describeSelector(selector)}`, addresses.map(canonicalCidr), (live) =>
        specsOf(live, 'AddressStatuses').map((spec) => canonicalCidr(textAt(spec, 'address') ?? '')),
      ),
    ),
};

export const route: ReadBack = {
  reads: ['RouteStatuses'],
  isKernelState: true,
  until:
    'its link is up and has an address in the network of the gateway, and neither META nor cloud-init sets another gateway',
  expectations: ({ effective }) =>
    expectAmong(
      'route',
      effective.links.flatMap(({ routes }) => routes.map(({ network, gateway }) => routeText(network, gateway))),
      (live) => specsOf(live, 'RouteStatuses').map((spec) => routeText(textAt(spec, 'dst'), textAt(spec, 'gateway'))),
    ),
};

export const link: ReadBack = {
  reads: ['LinkStatuses', 'AddressStatuses'],
  isKernelState: true,
  until: UNTIL_LINK,
  expectations: (config) => [
    ...config.effective.links.filter(isIdentifiable).flatMap((wanted) => [...existence(wanted), ...mtu(wanted)]),
    ...ports(config),
  ],
};

export const dhcp: ReadBack = {
  reads: ['OperatorSpecs', 'LinkStatuses', 'AddressStatuses'],
  expectations: ({ effective }) =>
    effective.links
      .filter((wanted) => wanted.dhcp && wanted.isConfigured)
      .flatMap((wanted) =>
        expectSwitch(`DHCP on ${describeSelector(wanted.selector)}`, true, (live) => {
          const found = findLink(wanted, live);
          // A missing link passes, because shared patches enable DHCP on links that only some machines have.
          return (
            found === undefined || operatorsOn(found, live).some((spec) => textAt(spec, 'operator')?.startsWith('dhcp'))
          );
        }),
      ),
};

/** Checks that the node has a VIP operator. The address itself is not checked, since only one control plane holds it. */
export const vip: ReadBack = {
  reads: ['OperatorSpecs', 'LinkStatuses'],
  until: UNTIL_LINK,
  expectations: ({ effective }) =>
    expectAmong('VIP', effective.vips.map(canonicalIp), (live) =>
      linksOf(live)
        .flatMap((found) => operatorsOn(found, live).flatMap((spec) => textAt(spec, 'vip', 'ip') ?? []))
        .map(canonicalIp),
    ),
};

function existence(wanted: EffectiveLink): readonly Expectation[] {
  const name = describeSelector(wanted.selector);
  return wanted.isVirtual ? expectValue('link', name, (live) => findLink(wanted, live) && name) : [];
}

function mtu(wanted: EffectiveLink): readonly Expectation[] {
  return expectValue(`MTU of ${describeSelector(wanted.selector)}`, wanted.mtu?.toString(), (live) => {
    const found = findLink(wanted, live);
    // A bond gives its ports its own MTU.
    return found && String(found.masterIndex === 0 ? found.mtu : wanted.mtu);
  });
}

/** The ports of bonds and bridges that the config lists by name or alias. */
function ports({ legacy, all }: ParsedConfig): readonly Expectation[] {
  const masters = [
    ...['BondConfig', 'BridgeConfig'].flatMap(all).map((one) => [textAt(one, 'name'), textsAt(one, 'links')] as const),
    ...listAt(legacy, 'machine', 'network', 'interfaces').map(
      (one) =>
        [textAt(one, 'interface'), ['bond', 'bridge'].flatMap((key) => textsAt(one, key, 'interfaces'))] as const,
    ),
  ];
  return masters.flatMap(([name, wanted]) =>
    expectAmong(`port of ${name}`, name === undefined ? [] : wanted, (live) => {
      const links = linksOf(live);
      const master = links.find((one) => one.name === name);
      return links.filter(({ masterIndex }) => masterIndex === master?.index).flatMap(namesOf);
    }),
  );
}

/** Ichor does not evaluate link selectors: such a link is known only by its address. */
function isIdentifiable({ selector, addresses }: EffectiveLink): boolean {
  return addresses.length > 0 || selector.kind === 'name' || (selector.kind === 'mac' && !selector.mac.includes('*'));
}

function findLink({ selector, addresses, parent }: EffectiveLink, live: LiveState): Link | undefined {
  const links = linksOf(live);
  const isSelected = (one: Link): boolean => {
    if (selector.kind === 'name') return namesOf(one).includes(selector.name);
    const isCard = one.kind === '' || one.kind === 'veth';
    return selector.kind === 'mac' && isCard && [one.permanentAddress, one.hardwareAddress].includes(selector.mac);
  };
  const own = addresses.map(canonicalCidr);
  const held = specsOf(live, 'AddressStatuses').find((spec) =>
    own.includes(canonicalCidr(textAt(spec, 'address') ?? '')),
  );

  // Talos names a VLAN of `machine.network` after the real name of its parent, and shortens a long name.
  const tag = parent === undefined ? undefined : /\.\d+$/.exec(describeSelector(selector))?.[0];
  return (
    links.find(isSelected) ??
    links.find(({ name }) => name === textAt(held, 'linkName')) ??
    links.find(({ name, kind }) => tag !== undefined && kind === 'vlan' && name.endsWith(tag))
  );
}

function linksOf(live: LiveState): readonly Link[] {
  return (live.get('LinkStatuses') ?? []).map((resource) => linkKind.decode(resource));
}

function namesOf({ name, alias, altNames }: Link): readonly string[] {
  return [name, alias, ...altNames].filter((one) => one !== '');
}

function operatorsOn(found: Link, live: LiveState): readonly unknown[] {
  return specsOf(live, 'OperatorSpecs').filter((spec) => namesOf(found).includes(textAt(spec, 'linkName') ?? ''));
}

/** An address without a prefix length stands for one host. */
export function canonicalCidr(cidr: string): string {
  return `${canonicalIp(ipOf(cidr))}/${cidr.split('/')[1] ?? (cidr.includes(':') ? 128 : 32)}`;
}

function routeText(network = '', gateway = ''): string {
  const destination = network === '' || network.endsWith('/0') ? 'default' : canonicalCidr(network);
  return ['', '0.0.0.0', '::'].includes(gateway) ? destination : `${destination} via ${canonicalIp(gateway)}`;
}
