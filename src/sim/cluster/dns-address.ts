/** Where the pods of a simulated cluster ask for names. */
import { addressAt, isInside, parseCidr } from '../../spec/ip.ts';
import { listAt, textAt, type Tree } from '../machine/tree.ts';
import type { World } from '../machine/turn.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot } from './objects.ts';

export interface PodDns {
  readonly address: string;
  /** False for the address of a node-local cache. */
  readonly isOfService: boolean;
  readonly isOfTalos: boolean;
}

/** Each kubelet gives its pods its own `clusterDNS`. Without `machine`, the first machine stands for all. */
export function podDnsOf({ machines }: World, machine = ''): PodDns {
  const all = Object.values(machines).flatMap(({ run }) => run?.config?.facts ?? []);
  const { serviceCidrs = [], documents = [] } = machines[machine]?.run?.config?.facts ?? all[0] ?? {};
  const range = parseCidr(serviceCidrs[0] ?? '');
  const standard = (range && addressAt(range, 10)) ?? '';
  const [address = standard] = documents.flatMap(writtenServers).map(String);

  return {
    address,
    isOfService: serviceCidrs.some((cidr) => isInside(address, cidr)),
    isOfTalos: address === standard && all.some(({ hasCoreDns }) => hasCoreDns),
  };
}

/** False if the pods ask at an address of the Service range that no Service has. */
export function isDnsAddressServed(snapshot: ClusterSnapshot, machine?: string): boolean {
  const { address, isOfService, isOfTalos } = podDnsOf(snapshot.world, machine);
  const services = storedObjects(snapshot, 'Service');
  return isOfTalos || !isOfService || services.some((one) => textAt(one, 'spec', 'clusterIP') === address);
}

function writtenServers(document: Tree): readonly unknown[] {
  return textAt(document, 'kind') === 'KubeletConfig'
    ? [...listAt(document, 'config', 'clusterDNS'), ...listAt(document, 'clusterDNS')]
    : [
        ...listAt(document, 'machine', 'kubelet', 'extraConfig', 'clusterDNS'),
        ...listAt(document, 'machine', 'kubelet', 'clusterDNS'),
      ];
}

/** The Service of a stand-in for a DNS server. */
export function dnsService(name: string, namespace: string, selector: Tree, clusterIP: string | undefined): Tree {
  const ports = [{ name: 'dns', port: 53, protocol: 'UDP' }];
  const spec = { ...(clusterIP !== undefined && { clusterIP }), selector, ports };
  return { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace }, spec };
}
