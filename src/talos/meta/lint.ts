/** Mistakes in a META 0xa document that Talos accepts but that do not do what was intended: layers, link names, missing links and routes. */
import { BlockList, isIP } from 'node:net';
import { byRule, type RuleId } from '../../reference/rules/rules.ts';
import type { PlatformNetwork } from './platform-network.ts';

export interface MetaFinding {
  readonly severity: 'error' | 'warning' | 'notice';
  readonly rule: RuleId;
  readonly message: string;
  readonly hint?: string;
}

export interface MetaLintContext {
  /** The image's kernel arguments, because `net.ifnames=0` changes link names. */
  readonly kernelArgs: readonly string[];
  /** The node's link names, if it has been observed. */
  readonly links?: readonly string[];
  /** Whether the schematic goes to a factory that others can read. */
  readonly isPublicFactory: boolean;
}

export function lintPlatformNetwork(network: PlatformNetwork, context: MetaLintContext): readonly MetaFinding[] {
  return [
    ...lintLayers(network),
    ...lintLinkNames(network, context),
    ...lintLinks(network),
    ...lintGateways(network),
    ...lintPrivacy(context),
  ];
}

function lintLayers(network: PlatformNetwork): readonly MetaFinding[] {
  const sections = {
    addresses: network.addresses,
    links: network.links,
    routes: network.routes,
    hostnames: network.hostnames,
    resolvers: network.resolvers,
    timeServers: network.timeServers,
    operators: network.operators,
  };
  return Object.entries(sections).flatMap(([section, entries]) =>
    (entries ?? []).flatMap((entry, index) =>
      entry.layer === 'platform'
        ? []
        : [
            {
              ...byRule('meta-layer'),
              message: `META 0xa: ${section}[${index}] has layer ${entry.layer}, which Talos replaces with platform`,
              hint: 'layer: platform',
            },
          ],
    ),
  );
}

/** The physical links that the document refers to. */
function physicalNames(network: PlatformNetwork): ReadonlySet<string> {
  const logical = new Set((network.links ?? []).filter((link) => link.logical === true).map(({ name }) => name));
  const used = [
    ...(network.addresses ?? []).map(({ linkName }) => linkName),
    ...(network.links ?? []).flatMap(({ name, parentName }) =>
      parentName === undefined ? [name] : [name, parentName],
    ),
    ...(network.routes ?? []).flatMap(({ outLinkName }) => (outLinkName === undefined ? [] : [outLinkName])),
    ...(network.operators ?? []).map(({ linkName }) => linkName),
  ];

  return new Set(used.filter((name) => name !== '' && !logical.has(name)));
}

function lintLinkNames(network: PlatformNetwork, { kernelArgs, links }: MetaLintContext): readonly MetaFinding[] {
  const isClassic = kernelArgs.includes('net.ifnames=0');
  const findings: MetaFinding[] = [];

  for (const name of physicalNames(network)) {
    if (links !== undefined && !links.includes(name)) {
      findings.push({
        ...byRule('meta-link-name'),
        message: `META 0xa refers to the link ${name}, but the node only has ${links.join(', ')}`,
      });
    } else if (/^eth\d+$/.test(name) && !isClassic) {
      findings.push({
        ...byRule('meta-link-name'),
        message: `META 0xa refers to the link ${name}, but links get predictable names such as enp1s0`,
        hint: 'Add the kernel argument net.ifnames=0 to the same image, or write the predictable name.',
      });
    } else if (/^en[opsx]/.test(name) && isClassic) {
      findings.push({
        ...byRule('meta-link-name'),
        message: `META 0xa refers to the link ${name}, but net.ifnames=0 calls links eth0, eth1, …`,
        hint: 'Use the kernel’s name for the link (with `image.staticAddress`, write `link: eth0`), or remove net.ifnames=0.',
      });
    }
  }

  return findings;
}

function lintLinks(network: PlatformNetwork): readonly MetaFinding[] {
  const declared = new Set((network.links ?? []).map(({ name }) => name));
  const addressed = new Set((network.addresses ?? []).map(({ linkName }) => linkName));

  return [...addressed]
    .filter((name) => !declared.has(name))
    .map((name) => ({
      ...byRule('meta-link-keeps-dhcp'),
      message: `META 0xa gives ${name} an address but no entry under links, so DHCP stays enabled on that link`,
      hint: `links: [{name: ${name}, up: true, layer: platform}]`,
    }));
}

function lintGateways(network: PlatformNetwork): readonly MetaFinding[] {
  // A DHCP lease may add a subnet that the document does not list.
  if (network.operators?.some(({ operator }) => operator.startsWith('dhcp')) === true) return [];

  const onLink = new BlockList();
  const direct = (network.routes ?? []).flatMap(({ dst, gateway }) => (gateway ? [] : (dst ?? [])));

  for (const address of [...(network.addresses ?? []).map((one) => one.address), ...direct]) {
    const [host = '', bits = ''] = address.split('/');
    if (isIP(host) !== 0) onLink.addSubnet(host, Number(bits), isIP(host) === 4 ? 'ipv4' : 'ipv6');
  }

  return (network.routes ?? []).flatMap(({ gateway }) => {
    if (gateway === undefined || isIP(gateway) === 0 || gateway.startsWith('fe80:')) return [];
    if (onLink.check(gateway, isIP(gateway) === 4 ? 'ipv4' : 'ipv6')) return [];

    return [
      {
        ...byRule('meta-gateway-unreachable'),
        message: `META 0xa: gateway ${gateway} is not in any of the addresses' subnets`,
      },
    ];
  });
}

function lintPrivacy({ isPublicFactory }: MetaLintContext): readonly MetaFinding[] {
  if (!isPublicFactory) return [];
  return [
    {
      ...byRule('meta-public'),
      message:
        'anyone who knows the schematic id can read these network settings at the public factory; they also require a separate image for each node',
      hint: 'To keep the network settings private, use a self-hosted factory, or INSTALLER_META_BASE64 in your own boot script.',
    },
  ];
}
