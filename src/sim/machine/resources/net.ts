/** Network resources: links, addresses, routes and names. */
import { DEFAULT_NAMESERVERS } from '../network.ts';
import { isIP } from 'node:net';
import { isContainer } from '../container.ts';
import type { EffectiveAddress, EffectiveLink } from '../network.ts';
import { hasKubeSpan, overlaysOf } from '../overlays.ts';
import { singleResource, type Projection, type ResourceDraft, type RunningView } from './resource.ts';
import { DEFAULT_METRIC, type DefaultRoute } from '../default-routes.ts';
import { usesNts } from '../time-sync.ts';
import { isOfKubernetes } from './address-filter.ts';

export const NETWORK_PROJECTIONS: Readonly<Record<string, Projection>> = {
  'LinkStatuses.net.talos.dev': ({ network, run, machine }) => [
    ...overlaysOf(run).map(({ link }, index) => ({
      id: link,
      owner: 'network.LinkStatusController',
      spec: { ...TUNNEL, index: network.links.length + 2 + index },
    })),
    ...network.links.map((link, index) => ({
      id: link.name,
      owner: 'network.LinkStatusController',
      spec: {
        ...linkSpec(link, index + 2),
        masterIndex: masterIndex(link, network.links),
        ...(isContainer(machine) && link.kind === 'physical' && VETH),
      },
    })),
    ...(hasKubeSpan({ run }) ? singleResource('kubespan', 'network.LinkStatusController', KUBESPAN) : []),
    LOOPBACK,
  ],
  'AddressStatuses.net.talos.dev': addressStatuses,
  'RouteStatuses.net.talos.dev': routeStatuses,
  'HostnameStatuses.net.talos.dev': ({ network }) =>
    singleResource('hostname', 'network.HostnameSpecController', {
      hostname: network.hostname,
      domainname: network.domain,
    }),
  'NodeAddresses.net.talos.dev': nodeAddresses,
  'ResolverSpecs.net.talos.dev': ({ network }) =>
    singleResource('resolvers', 'network.ResolverMergeController', {
      dnsServers: network.nameservers,
      layer: network.nameservers === DEFAULT_NAMESERVERS ? 'default' : 'configuration',
    }),
  'ResolverStatuses.net.talos.dev': ({ network }) =>
    singleResource('resolvers', 'network.ResolverSpecController', {
      dnsServers: network.nameservers,
      searchDomains: network.searchDomains,
    }),
  'TimeServerStatuses.net.talos.dev': ({ network, run }) =>
    singleResource('timeservers', 'network.TimeServerSpecController', {
      timeServers: network.timeservers,
      ...(usesNts(run) && { useNTS: true }),
    }),
  'NetworkStatuses.net.talos.dev': ({ network }) =>
    singleResource('status', 'network.StatusController', {
      addressReady: network.addresses.length > 0,
      connectivityReady: network.addresses.length > 0,
      hostnameReady: true,
      etcFilesReady: true,
    }),
  'HardwareAddresses.net.talos.dev': ({ network }) => {
    const first = network.links.find((link) => link.definition !== undefined);
    return first === undefined
      ? []
      : singleResource('first', 'network.HardwareAddrController', { name: first.name, hardwareAddr: first.mac });
  },
};

/** The fields of a container's veth link. It has a `kind`, so Talos does not count it as physical. */
const VETH = { kind: 'veth', driver: 'veth', permanentAddr: '', busPath: undefined } as const;

const TUNNEL = {
  type: 'none',
  linkIndex: 0,
  flags: 'UP,POINTOPOINT,RUNNING,NOARP,MULTICAST,LOWER_UP',
  hardwareAddr: '',
  permanentAddr: '',
  broadcastAddr: '',
  mtu: 1280,
  queueDisc: 'fq_codel',
  operationalState: 'unknown',
  kind: 'tun',
  slaveKind: '',
  linkState: true,
  port: 'Other',
  duplex: 'Full',
} as const;

const KUBESPAN = { ...TUNNEL, index: 100, kind: 'wireguard', mtu: 1420 } as const;

const LOOPBACK: ResourceDraft = {
  id: 'lo',
  owner: 'network.LinkStatusController',
  spec: {
    index: 1,
    type: 'loopback',
    linkIndex: 0,
    flags: 'UP,LOOPBACK,RUNNING,LOWER_UP',
    hardwareAddr: '00:00:00:00:00:00',
    permanentAddr: '',
    broadcastAddr: '00:00:00:00:00:00',
    mtu: 65536,
    queueDisc: 'noqueue',
    operationalState: 'unknown',
    kind: '',
    slaveKind: '',
    linkState: true,
    port: 'Other',
    duplex: 'Unknown',
  },
};

function masterIndex({ master }: EffectiveLink, links: readonly EffectiveLink[]): number | undefined {
  return master === undefined ? undefined : links.findIndex(({ name }) => name === master) + 2;
}

function linkSpec(link: EffectiveLink, index: number): Readonly<Record<string, unknown>> {
  const isPhysical = link.kind === 'physical';
  return {
    alias: link.alias,
    altNames: link.definition?.altNames,
    index,
    type: 'ether',
    linkIndex: 0,
    flags: link.isUp ? 'UP,BROADCAST,RUNNING,MULTICAST,LOWER_UP' : 'UP,BROADCAST,MULTICAST',
    hardwareAddr: link.mac,
    permanentAddr: isPhysical && link.definition?.hasPermanentMac !== false ? link.mac : '',
    broadcastAddr: 'ff:ff:ff:ff:ff:ff',
    mtu: link.mtu,
    queueDisc: isPhysical ? 'mq' : 'noqueue',
    operationalState: link.isUp ? 'up' : 'down',
    kind: isPhysical ? '' : link.kind,
    slaveKind: link.master === undefined ? '' : 'bond',
    busPath: link.definition?.busPath ?? (isPhysical ? `0000:00:${(17 + index).toString(16)}.0` : undefined),
    driver: isPhysical ? (link.definition?.driver ?? 'virtio_net') : undefined,
    linkState: link.isUp,
    speedMbit: link.definition?.speedMbit ?? (isPhysical ? 1000 : undefined),
    port: isPhysical ? 'TwistedPair' : 'Other',
    duplex: isPhysical ? 'Full' : 'Unknown',
  };
}

function toCidr(address: EffectiveAddress): string {
  return `${address.ip}/${address.prefix}`;
}

function addressStatuses({ network, run, name, world }: RunningView): readonly ResourceDraft[] {
  const index = Object.keys(world.machines).indexOf(name) + 1;
  const virtual = overlaysOf(run).map(({ link, address }) => ({ link, address: `${address}${index}/32` }));
  if (run.oldPodBridge !== undefined) virtual.push({ link: 'cni0', address: run.oldPodBridge });
  const overlays = virtual.map(({ link, address }) => ({
    id: `${link}/${address}`,
    owner: 'network.AddressStatusController',
    spec: {
      address,
      local: address.split('/')[0],
      linkName: link,
      family: 'inet4',
      scope: 'global',
      flags: 'permanent',
      priority: 0,
    },
  }));
  const own = network.addresses.map((address) => ({
    id: `${address.link}/${toCidr(address)}`,
    owner: 'network.AddressStatusController',
    spec: {
      address: toCidr(address),
      local: isIP(address.ip) === 4 ? address.ip : undefined,
      linkIndex: network.links.findIndex((link) => link.name === address.link) + 2,
      linkName: address.link,
      family: isIP(address.ip) === 6 ? 'inet6' : 'inet4',
      scope: 'global',
      flags: 'permanent',
      priority: 0,
    },
  }));
  const loopback = {
    id: 'lo/127.0.0.1/8',
    owner: 'network.AddressStatusController',
    spec: {
      address: '127.0.0.1/8',
      local: '127.0.0.1',
      linkIndex: 1,
      linkName: 'lo',
      family: 'inet4',
      scope: 'host',
      flags: 'permanent',
      priority: 0,
    },
  };

  return [...own, ...overlays, loopback];
}

function routeStatuses({ network }: RunningView): readonly ResourceDraft[] {
  const indexOf = (link: string): number => network.links.findIndex((candidate) => candidate.name === link) + 2;
  const routes: readonly (DefaultRoute & { destination: string })[] = [
    ...network.gateways.map((route) => ({ ...route, destination: '' })),
    ...network.routes,
  ];
  const gateways = routes.map(({ link, destination, gateway, metric = DEFAULT_METRIC }) => ({
    id: `inet4/${gateway}/${destination}/${metric}`,
    owner: 'network.RouteStatusController',
    spec: {
      family: `${destination}${gateway}`.includes(':') ? 'inet6' : 'inet4',
      dst: destination,
      src: '',
      gateway,
      outLinkIndex: indexOf(link),
      outLinkName: link,
      table: 'main',
      priority: metric,
      scope: 'global',
      type: 'unicast',
      flags: '',
      protocol: 'static',
    },
  }));
  const direct = network.addresses
    .filter((address) => address.source !== 'vip' && address.prefix < 32)
    .map((address) => ({
      id: `inet4//${networkCidr(address)}/0`,
      owner: 'network.RouteStatusController',
      spec: {
        family: 'inet4',
        dst: networkCidr(address),
        src: address.ip,
        gateway: '',
        outLinkIndex: indexOf(address.link),
        outLinkName: address.link,
        table: 'main',
        priority: 0,
        scope: 'link',
        type: 'unicast',
        flags: '',
        protocol: 'kernel',
      },
    }));

  return unique([...gateways, ...direct]);
}

function unique(drafts: readonly ResourceDraft[]): readonly ResourceDraft[] {
  return [...new Map(drafts.map((draft) => [draft.id, draft])).values()];
}

function networkCidr(address: EffectiveAddress): string {
  if (isIP(address.ip) !== 4) return `${address.ip}/${address.prefix}`;
  const size = 2 ** (32 - address.prefix);
  let value = 0;
  for (const part of address.ip.split('.')) value = value * 256 + Number(part);
  const base = Math.floor(value / size) * size;
  return `${[24, 16, 8, 0].map((shift) => Math.floor(base / 2 ** shift) % 256).join('.')}/${address.prefix}`;
}

/** The NodeAddress resources. All include the VIP, except those used for the cluster's certificates and for etcd. */
function nodeAddresses({ network, run }: RunningView): readonly ResourceDraft[] {
  const ofKubernetes = network.addresses.filter(({ ip }) => isOfKubernetes(run, ip)).map(toCidr);
  const all = network.addresses.map(toCidr);
  const own = network.addresses.filter((address) => address.source !== 'vip').map(toCidr);
  const draft = (id: string, addresses: readonly string[]): ResourceDraft => ({
    id,
    owner: 'network.NodeAddressController',
    spec: { addresses, sortAlgorithm: 'v1' },
  });

  return [
    ...['accumulative', 'current', 'routed'].flatMap((id) => [
      draft(id, id === 'routed' ? own : all),
      draft(
        `${id}-no-k8s`,
        (id === 'routed' ? own : all).filter((cidr) => !ofKubernetes.includes(cidr)),
      ),
      draft(`${id}-only-k8s`, ofKubernetes),
    ]),
    draft('default', own.slice(0, 1)),
  ];
}
