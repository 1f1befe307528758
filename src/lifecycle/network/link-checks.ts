/**
 * Checks a node's network config against the machine's actual links before sending it. A static address on a missing link would disconnect the
 * machine permanently.
 */
import { matchesGlob } from '../../base/glob.ts';
import { isContainer } from '../../catalog/platforms.ts';
import type { ObservedLink } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { configOf } from '../../render/configured.ts';
import { linkExpression } from '../../render/network/selector.ts';
import type { Finding } from '../../spec/finding.ts';
import { primaryLink } from '../../spec/lint/node-network.ts';
import { PRIMARY_LINK_DELETED_HINT } from '../../spec/lint/overridden-network.ts';
import { linkNamingOf } from '../../spec/link-naming.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { PRIMARY_ALIAS } from '../../spec/network/wanted-links.ts';
import { textAt } from '../../talos/effective/accessors.ts';
import { describeSelector, type EffectiveLink } from '../../talos/effective/links.ts';
import { isAliasMissing } from './missing-alias.ts';
import { patchedValues } from '../../spec/patched.ts';

export type LinkFinding = Pick<Finding, 'severity' | 'rule' | 'message' | 'hint'>;

/** `isPrimary` is true if the link carries the node's own address. */
interface LinkOwner {
  readonly node: NodeSpec;
  readonly isPrimary: boolean;
  /** The link carries the VIP that is the cluster's endpoint. */
  readonly hasEndpoint: boolean;
}

const LOOPBACK = 'lo';

const ENDPOINT_HINT = "The node could never serve the endpoint. Correct the link's name, or set only `network.vip`.";

export function checkLinks(
  cluster: Cluster,
  node: NodeSpec,
  observed: readonly ObservedLink[],
): readonly LinkFinding[] {
  // In a container, count the ethN links as physical, although the runtime creates them as veth links.
  const physical = observed.filter((link) => link.physical || (isContainer(node) && /^eth\d+$/.test(link.name)));
  const links = configOf(cluster, node)?.links ?? [];
  const primary = primaryLink(node, links);
  const findings = links.flatMap((link) =>
    link.isVirtual
      ? []
      : checkLink(
          { node, isPrimary: link === primary, hasEndpoint: link.vips.includes(cluster.endpoint.host) },
          link,
          physical,
        ),
  );

  return [
    ...findings,
    ...missingAliases(cluster, node, physical),
    ...missingPermanentMacs(cluster, node, physical),
    ...missingPorts(cluster, node, links, physical),
    ...missingNamedPorts(cluster, node, links, observed),
  ];
}

/** A shared config may have aliases for cards that only some machines have, so only the loss of the node's address or endpoint is an error. */
function missingAliases(cluster: Cluster, node: NodeSpec, physical: readonly ObservedLink[]): readonly LinkFinding[] {
  const { links = [], documents } = configOf(cluster, node) ?? {};
  const all = documents?.() ?? [];
  const isMissing = (name: string): boolean =>
    !physical.some((card) => namesOf(card).includes(name)) && isAliasMissing(name, all, physical);
  const missing = links.filter(
    ({ selector, isVirtual, names }) =>
      selector.kind === 'selector' && !isVirtual && names.length > 0 && names.every(isMissing),
  );
  const primary = primaryLink(node, links);
  const mayLeaseElsewhere =
    primary?.addresses.length === 0 && links.some((link) => link.dhcp && !link.isVirtual && !missing.includes(link));

  return missing.map((link) => {
    const [name = ''] = link.names;
    const hasAddress = (link === primary || primary?.parent === name) && !mayLeaseElsewhere;
    const severity = hasAddress || link.vips.includes(cluster.endpoint.host) ? 'error' : 'warning';

    return {
      ...missingLinkFinding(node, { ...link, selector: { kind: 'name', name } }, physical, severity),
      hint: `No card would get the alias ${name}. Correct its selector, or use another link.`,
    };
  });
}

/** From Talos 1.12 on, `mac` is rendered as an alias for the permanent address, which such a card never gets. */
function missingPermanentMacs(
  cluster: Cluster,
  node: NodeSpec,
  physical: readonly ObservedLink[],
): readonly LinkFinding[] {
  const isSelected = (mac: string): boolean =>
    (configOf(cluster, node)?.documents?.() ?? []).some(
      (one) =>
        one['kind'] === 'LinkAliasConfig' && textAt(one, 'selector', 'match') === linkExpression({ kind: 'mac', mac }),
    );

  return physical
    .filter(({ mac, lacksPermanentMac }) => lacksPermanentMac === true && isSelected(mac))
    .map(({ name, mac }) => ({
      severity: 'error',
      rule: 'link-missing',
      message: `${node.name}: the config selects ${name} by its permanent MAC address, and that card has none`,
      hint: `Select it by its current address: \`links: [{ selector: { hardwareAddr: "${mac}" } }]\`.`,
    }));
}

/** Talos builds a bond or bridge from the ports that it finds, and silently ignores missing ones. A shared patch may list every machine's. */
function missingPorts(
  cluster: Cluster,
  node: NodeSpec,
  links: readonly EffectiveLink[],
  physical: readonly ObservedLink[],
): readonly LinkFinding[] {
  const isChecked = (mac: string): boolean =>
    links.some(({ selector }) => selector.kind === 'mac' && selector.mac === mac);
  return links.flatMap(({ portMacs = [], names: [name = ''], bond }) => {
    const missing = portMacs.filter((mac) => findLinkByMac(mac, physical) === undefined);
    const hasPort = missing.length < portMacs.length;

    return missing
      .filter((mac) => !isChecked(mac) && !(hasPort && isShared(mac, cluster, node)))
      .map((mac): LinkFinding => ({
        severity: 'error',
        rule: 'link-missing',
        message: `${node.name}: the ${bond === undefined ? 'bridge' : 'bond'} ${name} has the port ${mac}, which the machine does not have. It has ${physical.map(describe).join(', ')}`,
        hint: 'Correct the MAC of the port.',
      }));
  });
}

/** As for any link that is selected by name, only the loss of the node's static address is an error. */
function missingNamedPorts(
  cluster: Cluster,
  node: NodeSpec,
  links: readonly EffectiveLink[],
  observed: readonly ObservedLink[],
): readonly LinkFinding[] {
  const physical = observed.filter((link) => link.physical);
  const isMissing = (port: string): boolean =>
    !observed.some((link) => namesOf(link).includes(port)) &&
    !links.some(({ isVirtual, names }) => isVirtual && names.includes(port)) &&
    !mayGetName(node, port, physical);
  const primary = primaryLink(node, links);

  return links.flatMap((link): readonly LinkFinding[] => {
    const {
      portNames = [],
      names: [name = ''],
      bond,
    } = link;
    const hasPort = !portNames.every(isMissing);
    const missing = portNames.filter((port) => isMissing(port) && !(hasPort && isShared(port, cluster, node)));
    if (missing.length === 0) return [];

    const hasAddress = (link === primary || primary?.parent === name) && primary.addresses.length > 0;
    return [
      {
        severity: hasAddress && !hasPort ? 'error' : 'warning',
        rule: 'link-missing',
        message: `${node.name}: the ${bond === undefined ? 'bridge' : 'bond'} ${name} uses ${missing.join(', ')}, which the machine does not have. It has ${physical.map(describe).join(', ')}`,
        hint: 'Correct the names of its ports, or select them by MAC address.',
      },
    ];
  });
}

/** True if a patch of another node names this port too. */
function isShared(port: string, { nodes }: Cluster, node: NodeSpec): boolean {
  return nodes.some(
    ({ name, patches }) =>
      name !== node.name &&
      patchedValues({ patches }).some(({ text }) => text.toLowerCase().includes(port.toLowerCase())),
  );
}

/** A `deviceSelector` may give the MAC as a glob. */
function findLinkByMac(mac: string, physical: readonly ObservedLink[]): ObservedLink | undefined {
  return physical.find((link) =>
    [link.mac, link.permanentMac ?? ''].some((own) => matchesGlob(mac.toLowerCase(), own)),
  );
}

function checkLink(owner: LinkOwner, link: EffectiveLink, physical: readonly ObservedLink[]): readonly LinkFinding[] {
  const { node } = owner;
  const selector = link.selector;

  switch (selector.kind) {
    case 'mac': {
      const found = findLinkByMac(selector.mac, physical);
      return found === undefined ? [missingLinkFinding(node, link, physical, 'error')] : linkDownFindings(owner, found);
    }
    case 'name': {
      if (selector.name === LOOPBACK) return [];
      if (selector.name === PRIMARY_ALIAS)
        return [{ ...missingLinkFinding(node, link, physical, 'error'), hint: PRIMARY_LINK_DELETED_HINT }];

      const found = physical.find((candidate) => namesOf(candidate).includes(selector.name));
      if (found !== undefined) return linkDownFindings(owner, found);

      const isCertain = !mayGetName(node, selector.name, physical);
      if (isCertain && owner.hasEndpoint && !owner.isPrimary)
        return [{ ...missingLinkFinding(node, link, physical, 'error'), hint: ENDPOINT_HINT }];

      const isLost = owner.isPrimary && isCertain;
      return [missingLinkFinding(node, link, physical, isLost ? 'error' : 'warning')];
    }
    case 'physical': {
      if (physical.length === 0) return [missingLinkFinding(node, link, physical, 'error')];
      if (physical.length === 1 || link.addresses.length === 0) return [];

      return [
        {
          ...byRule('link-ambiguous'),
          message: `${node.name}: ${link.addresses.join(', ')} needs one physical link, but the machine has several: ${physical.map(describe).join(', ')}`,
          hint: 'Select the link with `mac` or `link`.',
        },
      ];
    }
    case 'selector':
      return [];
  }
}

function namesOf({ name, mac, altNames = [] }: ObservedLink): readonly string[] {
  return [name, `enx${mac.replaceAll(':', '')}`, ...altNames];
}

/** True if a link may get this name after the install. Names can differ from the boot medium's: `net.ifnames=0` gives eth0, eth1 and so on. */
export function mayGetName(node: NodeSpec, name: string, physical: readonly ObservedLink[]): boolean {
  const isPlain = (one: string): boolean => /^eth\d+$/.test(one);
  if (linkNamingOf(node) === (isPlain(name) ? 'predictable' : 'plain')) return false;
  return physical.some((link) => isPlain(link.name) !== isPlain(name));
}

/** Reports a primary link that has no cable connected. */
function linkDownFindings({ node, isPrimary }: LinkOwner, found: ObservedLink): readonly LinkFinding[] {
  if (!isPrimary || found.up) return [];
  return [
    {
      ...byRule('link-down'),
      message: `${node.name}: ${found.name} is its primary link, but no cable is connected`,
      hint: 'Is the cable in another port?',
    },
  ];
}

function missingLinkFinding(
  node: NodeSpec,
  link: EffectiveLink,
  physical: readonly ObservedLink[],
  severity: 'error' | 'warning',
): LinkFinding {
  const use =
    link.addresses.length > 0
      ? link.addresses.join(', ')
      : link.vips.length > 0
        ? `the VIP ${link.vips.join(', ')}`
        : link.dhcp
          ? 'DHCP'
          : 'its settings';
  const linksText =
    physical.length === 0 ? 'it has no physical links' : `its physical links are ${physical.map(describe).join(', ')}`;

  return {
    severity,
    rule: 'link-missing',
    message: `${node.name}: the config puts ${use} on ${describeSelector(link.selector)}, which the machine does not have; ${linksText}`,
    hint:
      severity === 'error'
        ? `With its config the machine would lose the network. Correct \`${link.selector.kind === 'name' ? 'link' : 'mac'}\`.`
        : 'Select links by `mac`, because names differ between kernels and change with hardware.',
  };
}

function describe(link: ObservedLink): string {
  return `${link.name} (${link.mac}, ${link.up ? 'up' : 'down'})`;
}
