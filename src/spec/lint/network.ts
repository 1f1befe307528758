/** Checks the effective network config for settings that would disconnect a node or put it on the wrong network. */
import { isContainer } from '../../catalog/platforms.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { textsAt } from '../../talos/effective/accessors.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { describeLink, ipOf, isLoopback, type EffectiveLink } from '../../talos/effective/links.ts';
import { cniRelease, cniWants, isInGit } from '../bootstrap/roles.ts';
import type { Finding } from '../finding.ts';
import { isInside, overlaps, parseCidr } from '../ip.ts';
import { linkNamingOf } from '../link-naming.ts';
import { controlPlanes, wantedIp, type NodeSpec } from '../model.ts';
import { featuresOf } from '../node-features.ts';
import { namesApiAddress } from './cilium-values.ts';
import { missingProxySeverity } from './cni.ts';
import { CGNAT } from './endpoint.ts';
import { kernelArgumentOrigin, kernelArgumentsOf } from './kernel-arguments.ts';
import { hasPlatformNetwork, linkSourcePosition } from './node-network.ts';
import { checkOverridden } from './overridden-network.ts';
import { findingAt, findingIn, type ConfigRule, type ConfiguredCluster, type LintedCluster } from './rule.ts';
import { capitalised } from '../../base/capitalised.ts';

export const networkRules: readonly ConfigRule[] = [
  { name: 'no static address beside a DHCP lease', check: (cluster) => onEachNode(cluster, checkStaticBesideDhcp) },
  { name: 'a link with a VIP or MTU has an address or DHCP', check: (cluster) => onEachNode(cluster, checkBareLinks) },
  { name: 'a node with unmanaged links keeps an address', check: (cluster) => onEachNode(cluster, checkDefaultDhcp) },
  { name: 'patches do not override `address` and `gateway`', check: (cluster) => onEachNode(cluster, checkOverridden) },
  { name: 'VIPs are on control planes', check: (cluster) => onEachNode(cluster, checkWorkerVips) },
  { name: 'links are not chosen by kernel names', check: (cluster) => onEachNode(cluster, checkLinkNames) },
  { name: 'a LAN inside 100.64.0.0/10 is declared to etcd, kubelet and Tailscale', check: checkCgnat },
  {
    name: 'etcd and kubelet need no extension service',
    check: (cluster) => onEachNode(cluster, checkTailnetDependency),
  },
  {
    name: 'MagicDNS is not the first resolver of a control plane',
    check: (cluster) => onEachNode(cluster, checkMagicDns),
  },
  { name: 'KubeSpan has discovery', check: (cluster) => onEachNode(cluster, checkKubeSpan) },
  { name: 'a CNI that replaces kube-proxy reaches the API by KubePrism', check: checkKubeProxy },
];

const MAGIC_DNS = '100.100.100.100';

type NodeCheck = (cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig) => readonly Finding[];

function onEachNode(cluster: ConfiguredCluster, check: NodeCheck): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const config = cluster.configOf(node);
    return config === undefined ? [] : check(cluster, node, config);
  });
}

type LinkProblem = Omit<Finding, 'where' | 'frame' | 'node'>;

function findingAtLink(cluster: LintedCluster, node: NodeSpec, link: EffectiveLink, problem: LinkProblem): Finding {
  const where = linkSourcePosition(cluster, node, link);
  return { ...problem, node: node.name, where };
}

/** Talos reselects the node address for every new pod veth. With two candidates the address flips, and containerd dies. */
function checkStaticBesideDhcp(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  { links, defaultDhcp }: EffectiveConfig,
): readonly Finding[] {
  const both = links.flatMap((link) => {
    // Several IPv6 addresses on one link are normal, and Talos never takes a link-local address for the node.
    const fixed = link.addresses.filter((address) => !address.includes(':') && !address.startsWith('169.254.'));
    if (!link.leases.includes('ipv4') || fixed.length === 0) return [];

    return findingAtLink(cluster, node, link, {
      ...byRule('static-beside-dhcp'),
      message: `${describeLink(link.selector)} of \`${node.name}\` has the static address ${fixed.join(', ')} and a DHCP lease. If they differ, the node's address can change between the two`,
      hint: 'Set `dhcp: false` on that link, or leave the static address out.',
    });
  });
  const bootIp = kernelArgumentsOf(cluster, node).find((argument) => /^ip=\d/.test(argument));
  if (bootIp === undefined || !(defaultDhcp || links.some(({ leases }) => leases.includes('ipv4')))) return both;

  const message = `\`${node.name}\` gets an address by kernel argument (${bootIp}) and a DHCP lease as well`;
  return [
    ...both,
    findingIn(
      cluster,
      {
        ...byRule('static-beside-dhcp'),
        message,
        hint: 'Give the address as `address:`, which switches DHCP off on its link.',
        node: node.name,
      },
      kernelArgumentOrigin(node, bootIp),
    ),
  ];
}

/** Reports links that are configured with neither an address nor DHCP. Configuring a link at all turns off its default DHCP. */
function checkBareLinks(cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  const hasOtherAddress = hasBootAddress(cluster, node) || config.links.some(getsAddress);

  return config.links
    .filter((link) => isBare(link, config))
    .map((link) => {
      const problem =
        node.platform === 'metal'
          ? bareLinkProblem(node, link, { hasOtherAddress, proviso: addressProviso(node, link, config) })
          : platformAddressProblem(node, link);

      return findingAtLink(cluster, node, link, problem);
    });
}

/** Ichor keeps DHCP for the links that it manages. For unmanaged ones, a single link document in a patch ends it on all links. */
function checkDefaultDhcp(cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  const { links, defaultDhcp } = config;
  const [first] = links;
  if (defaultDhcp || first === undefined || node.hasUnmanagedLinks !== true || node.platform !== 'metal') return [];

  const hasOwnAddress = links.some(({ addresses }) => addresses.some((address) => ipOf(address) === wantedIp(node)));
  const hasAddress = hasOwnAddress || links.filter(reachesNetwork).some(getsAddress) || hasBootAddress(cluster, node);
  if (hasAddress || links.some((link) => link.dhcp || isBare(link, config))) return [];

  return [
    findingAtLink(cluster, node, first, {
      severity: 'warning',
      rule: 'link-without-address',
      message: `a link document turns off default DHCP on all links of \`${node.name}\`, so the node has no address unless META or a kernel argument gives it one`,
      hint: 'Add a DHCPv4Config for its network card, or write `address: { reserved: IP }`, with which Ichor keeps DHCP on.',
    }),
  ];
}

/** True for a card, and for a bond, bridge or VLAN on cards. */
function reachesNetwork(link: EffectiveLink): boolean {
  if (!link.isVirtual) return !isLoopback(link);
  return (link.parent ?? link.bond ?? link.portNames ?? link.portMacs) !== undefined;
}

function getsAddress({ dhcp, addresses }: EffectiveLink): boolean {
  return dhcp || addresses.length > 0;
}

/** Returns true if a kernel argument or the network config in META gives the node an address. */
function hasBootAddress(cluster: ConfiguredCluster, node: NodeSpec): boolean {
  return (
    kernelArgumentsOf(cluster, node).some((argument) => argument.startsWith('ip=')) ||
    node.meta?.some(({ key }) => key === 10) === true
  );
}

/**
 * Returns true for a card that has a VIP or an MTU, but no address. A card needs none if one of its VLANs has one, or if it is a port
 * without a VIP.
 */
function isBare(link: EffectiveLink, config: EffectiveConfig): boolean {
  if (link.isVirtual || getsAddress(link)) return false;

  const isParentOf = ({ parent }: EffectiveLink): boolean =>
    parent !== undefined && (link.names.includes(parent) || (parent === '' && link.names.length === 0));
  if (config.links.filter(getsAddress).some(isParentOf)) return false;

  return link.vips.length > 0 || (link.mtu !== undefined && !isPort(link, config));
}

/** Returns a clause that says how the link may have an address after all. */
function addressProviso(node: NodeSpec, link: EffectiveLink, { links }: EffectiveConfig): string | undefined {
  // A link selected by name may be the same card as another link selected by MAC.
  const alias = links.find((other) => !other.isVirtual && getsAddress(other) && other.selector.kind !== 'name');
  if (link.selector.kind === 'name' && alias !== undefined)
    return `, unless it is ${describeLink(alias.selector, 'the card')}, which has an address`;

  return hasPlatformNetwork(node) ? ', unless META or a kernel argument gives it an address' : undefined;
}

function bareLinkProblem(
  node: NodeSpec,
  link: EffectiveLink,
  { hasOtherAddress, proviso }: { readonly hasOtherAddress: boolean; readonly proviso: string | undefined },
): LinkProblem {
  const rule = 'link-without-address';
  const effect = `the entry switches default DHCP off${hasOtherAddress ? ' on that link' : ', and the node loses its network connection'}`;
  const message = `${describeBareLink(node, link)}, but neither an address nor DHCP${proviso ?? `: ${effect}`}`;

  // Trunks and spare cards have an MTU and need no address.
  if (hasOtherAddress && link.vips.length === 0) {
    const hint = 'A trunk or a port needs none. Otherwise add `dhcp: true` or an address to that entry.';
    return { severity: 'notice', rule, message, hint };
  }

  const hint = 'Add `dhcp: true` or an address to that entry. A VIP belongs in `network.vip`.';
  return { severity: hasOtherAddress || proviso !== undefined ? 'warning' : 'error', rule, message, hint };
}

function platformAddressProblem(node: NodeSpec, link: EffectiveLink): LinkProblem {
  return {
    ...byRule('address-from-platform'),
    message: `${describeBareLink(node, link)}, and leaves its address to the platform (${node.platform})`,
    hint: 'If the platform’s network data (cloud-init) does not cover that link, add `dhcp: true` or an address to the entry.',
  };
}

function describeBareLink(node: NodeSpec, { selector, vips, mtu }: EffectiveLink): string {
  const settings = [...(vips.length > 0 ? ['a VIP'] : []), ...(mtu === undefined ? [] : ['an MTU'])];
  return `${describeLink(selector)} of \`${node.name}\` has ${settings.join(' and ')}`;
}

/** Returns true if a bond or a bridge takes the link. */
function isPort({ selector, names }: EffectiveLink, { links, documents }: EffectiveConfig): boolean {
  const groups = (documents?.() ?? []).filter(({ kind }) => kind === 'BondConfig' || kind === 'BridgeConfig');
  const ports = [
    ...groups.flatMap((group) => textsAt(group, 'links')),
    ...links.flatMap(({ portMacs = [], portNames = [] }) => [...portMacs, ...portNames]),
  ];

  return [...names, ...(selector.kind === 'mac' ? [selector.mac] : [])].some((name) => ports.includes(name));
}

/** etcd elects the owner of a layer-2 VIP. On a worker, Talos rejects a VIP in `interfaces`, and a VIP document waits for etcd forever. */
function checkWorkerVips(cluster: LintedCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  if (node.role !== 'worker') return [];
  return config.links.flatMap((link) =>
    link.vips.map((ip) => {
      const isRefused = config.documents?.().some(({ name }) => name === ip) !== true;
      return findingAtLink(cluster, node, link, {
        severity: isRefused ? 'error' : 'warning',
        rule: 'vip-on-worker',
        message: `VIP ${ip} is on the worker \`${node.name}\`: ${isRefused ? 'Talos refuses it there' : 'it has no effect, because a VIP’s owner is elected through etcd, which runs only on control planes'}`,
        hint: 'Use `network.vip` for a control plane VIP. Services get addresses from the CNI or a load balancer in the cluster.',
      });
    }),
  );
}

function checkLinkNames(cluster: LintedCluster, node: NodeSpec, { links }: EffectiveConfig): readonly Finding[] {
  if (isContainer(node)) return [];
  return links.flatMap((link) => {
    if (link.selector.kind !== 'name' || link.isVirtual) return [];

    const { name } = link.selector;
    if (/^eth\d+$/.test(name) && linkNamingOf(node) === 'predictable') {
      const message = `link ${name} of \`${node.name}\` will most likely not exist, because Talos uses predictable interface names (eno1, enp3s0)`;
      return [
        findingAtLink(cluster, node, link, {
          ...byRule('link-name-unlikely'),
          message,
          hint: 'Select the link by `mac`, or add the kernel argument net.ifnames=0.',
        }),
      ];
    }

    // A name such as enx002324000001 comes from the MAC address, and does not change.
    if (!/^(eth|en(?!x)|wl|ww)/.test(name)) return [];

    const message = `link ${name} of \`${node.name}\` is chosen by its name. Adding a card or disk can rename it, which leaves the node without an address`;
    return [
      findingAtLink(cluster, node, link, {
        ...byRule('link-pinned-by-name'),
        message,
        hint: 'Select the link by `mac`, or by a selector such as {physical: true}.',
      }),
    ];
  });
}

function checkCgnat(cluster: ConfiguredCluster): readonly Finding[] {
  const { subnet } = cluster.network;
  const lan = parseCidr(subnet ?? '');
  const cgnat = parseCidr(CGNAT);
  if (lan === undefined || cgnat === undefined || subnet === undefined || !overlaps(lan, cgnat)) return [];

  const undeclared = controlPlanes(cluster).filter((node) => {
    const config = cluster.configOf(node);
    // An overlay network feature already binds etcd and the kubelet to the subnet.
    if (featuresOf(cluster, node).some(({ definition }) => definition.isOverlay === true)) return false;
    return config !== undefined && (config.etcdSubnets.length === 0 || config.nodeSubnets.length === 0);
  });
  const usesTailscale =
    cluster.features.some(({ name }) => name === 'tailscale') ||
    cluster.nodes.some((node) => cluster.configOf(node)?.host.serviceConfigs?.includes('tailscale'));
  const message = `the LAN ${subnet} is in 100.64.0.0/10, the range of tailnets: their addresses cannot be told apart${usesTailscale ? ', and Tailscale drops LAN peers without --netfilter-mode=nodivert' : ''}`;
  const remedies = [
    ...(undeclared.length === 0
      ? []
      : [
          `set cluster.etcd.advertisedSubnets and machine.kubelet.nodeIP.validSubnets to ${subnet} by patch in the first apply`,
        ]),
    ...(usesTailscale && !cluster.nodes.some((node) => cluster.configOf(node)?.mentions('--netfilter-mode'))
      ? ['give Tailscale the flag: `features: {tailscale: {extraArgs: [--netfilter-mode=nodivert]}}`']
      : []),
  ];
  const hint =
    remedies.length === 0 ? 'If possible, use another range for the LAN.' : `${capitalised(remedies.join(', and '))}.`;
  const severity = undeclared.length > 0 && usesTailscale ? 'error' : 'warning';

  return [findingAt(cluster, { severity, rule: 'lan-in-cgnat', message, hint }, ['network', 'subnet'])];
}

/**
 * Warns if etcd or the kubelet uses a tailnet address. The tailnet starts after etcd and needs the internet; a deleted auth key has cost a
 * cluster its quorum for an hour.
 */
function checkTailnetDependency(cluster: LintedCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  const { subnet } = cluster.network;
  const isTailnet = (cidr: string): boolean =>
    !cidr.startsWith('!') && isInside(ipOf(cidr), CGNAT) && !(subnet !== undefined && isInside(ipOf(cidr), subnet));
  const etcd = ['cluster', 'etcd'];
  const uses = [
    {
      component: 'etcd',
      subnets: config.etcdSubnets,
      paths: [[...etcd, 'advertisedSubnets'], [...etcd, 'subnet'], ['advertisedSubnets']],
    },
    {
      component: 'etcd',
      subnets: config.etcdListenSubnets ?? [],
      paths: [[...etcd, 'listenSubnets'], ['listenSubnets']],
    },
    {
      component: 'the kubelet',
      subnets: config.nodeSubnets,
      paths: [
        ['machine', 'kubelet', 'nodeIP', 'validSubnets'],
        ['nodeIP', 'validSubnets'],
      ],
    },
  ];

  return uses
    .filter(({ component, subnets }) => (component !== 'etcd' || node.role !== 'worker') && !prefersLan(node, subnets))
    .flatMap(({ component, subnets, paths }) =>
      subnets.filter(isTailnet).map((cidr) => {
        const problem = {
          // Not an error, because the cluster works as long as the tailnet is up.
          ...byRule('depends-on-extension'),
          message: `${component} of \`${node.name}\` is set to use ${cidr}, a network that exists only while the Tailscale extension runs and its key is valid`,
          hint: `Use the LAN${subnet === undefined ? '' : ` ${subnet}`}.`,
          node: node.name,
        };
        return findingIn(cluster, problem, { node, config: paths, spec: [['nodes', node.name]] });
      }),
    );
}

function prefersLan(node: NodeSpec, [first]: readonly string[]): boolean {
  const own = wantedIp(node);
  return (
    own !== undefined &&
    first !== undefined &&
    !isInside(own, CGNAT) &&
    isInside(own, first) &&
    !isInside(ipOf(CGNAT), first)
  );
}

function checkMagicDns(cluster: LintedCluster, node: NodeSpec, { nameservers }: EffectiveConfig): readonly Finding[] {
  if (node.role !== 'controlplane' || nameservers[0] !== MAGIC_DNS) return [];

  const isAlone = nameservers.every((server) => server === MAGIC_DNS);
  const message = isAlone
    ? `\`${node.name}\` queries only ${MAGIC_DNS} (MagicDNS). Until the tailnet is up, it resolves nothing, not even its installer's registry`
    : `\`${node.name}\` queries ${MAGIC_DNS} (MagicDNS) first. Until the tailnet is up, every lookup waits before it falls back to the next resolver`;

  return [
    findingIn(
      cluster,
      {
        severity: isAlone ? 'error' : 'warning',
        rule: 'magic-dns-first',
        message,
        hint: 'Put LAN or public resolvers first.',
        node: node.name,
      },
      {
        node,
        config: [['machine', 'network', 'nameservers'], ['nameservers']],
        spec: [
          ['nodes', node.name, 'nameservers'],
          ['network', 'nameservers'],
        ],
      },
    ),
  ];
}

function checkKubeSpan(cluster: LintedCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  if (!config.kubeSpan || config.discovery) return [];

  const message = "`kubeSpan` needs `discovery`, because nodes find each other's keys and endpoints there";
  return [
    findingIn(
      cluster,
      { severity: 'error', rule: 'kubespan-without-discovery', message, hint: 'Set `network.discovery: true`.' },
      {
        node,
        config: [
          ['cluster', 'discovery', 'enabled'],
          ['machine', 'network', 'kubespan'],
        ],
        spec: [['network', 'kubeSpan'], ['network']],
      },
    ),
  ];
}

/** Checks a control plane's config, because control planes install kube-proxy and the CNI. */
function checkKubeProxy(cluster: ConfiguredCluster): readonly Finding[] {
  const [plane] = controlPlanes(cluster);
  const kubernetes = plane === undefined ? undefined : cluster.configOf(plane)?.kubernetes;
  if (plane === undefined || kubernetes === undefined || kubernetes.kubeProxy) return [];
  if (kubernetes.cni.kind === 'flannel') {
    const message = 'with flannel and `kubeProxy: false`, nothing would serve Kubernetes services';
    const hint = 'Leave kube-proxy on, or use a CNI that replaces it (`cni: cilium`).';

    return [
      findingIn(
        cluster,
        { severity: missingProxySeverity(kubernetes.manifests), rule: 'no-kube-proxy', message, hint },
        { node: plane, config: [['cluster', 'proxy']], spec: [['network', 'kubeProxy']] },
      ),
    ];
  }

  const release = cniRelease(cluster);
  const values = { ...release?.values, ...cniWants(cluster.network.cni)?.values };
  if (kubernetes.kubePrism || namesApiAddress(values)) return [];

  // This rule does not read Git.
  const mayHaveAddress = release !== undefined && isInGit(release);
  const message = mayHaveAddress
    ? "KubePrism and kube-proxy are off, so the CNI's values in Git must name another address of the Kubernetes API"
    : 'without kube-proxy the CNI needs an API address that does not depend on a Service, but KubePrism is off, and the VIP has no owner until etcd runs';
  const hint = `Leave \`kubePrism\` on and give the CNI localhost:${cluster.network.kubePrism.port}.`;

  return [
    findingIn(
      cluster,
      { severity: mayHaveAddress ? 'notice' : 'warning', rule: 'kubeprism-off', message, hint },
      { node: plane, config: [['machine', 'features', 'kubePrism']], spec: [['network', 'kubePrism']] },
    ),
  ];
}
