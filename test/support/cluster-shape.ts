/** A cluster file for tests to which only the size matters. Nodes have 10.0.4.101 and up, control planes first, and the VIP is 10.0.4.100. */
import { stringify } from 'yaml';
import { kubernetesRange } from '../../src/catalog/versions.ts';

export interface Shape {
  readonly controlPlanes: number;
  readonly workers?: number;
  readonly talos?: string;
  readonly cni?: 'flannel' | 'cilium' | 'none';
  /** Keys of the file in place of the usual ones. */
  readonly network?: { readonly vip?: string; readonly [key: string]: unknown };
  readonly nodes?: Readonly<Record<string, object>>;
}

export function fileOf({ controlPlanes, workers = 0, talos = 'v1.13.9', cni, ...given }: Shape): string {
  const network = { subnet: '10.0.4.0/24', gateway: '10.0.4.1', vip: '10.0.4.100', cni, ...given.network };
  const nodes = Array.from({ length: controlPlanes + workers }, (_, index) => {
    const isPlane = index < controlPlanes;
    const name = isPlane ? `cp-${index + 1}` : `w-${index - controlPlanes + 1}`;
    const mac = `00:23:24:00:00:${String(index + 1).padStart(2, '0')}`;
    const usual = { role: isPlane ? 'controlplane' : 'worker', address: `10.0.4.${101 + index}`, mac };
    return [name, { ...usual, install: { disk: '/dev/sda' }, ...given.nodes?.[name] }];
  });
  const range = kubernetesRange(talos);
  const kubernetes = `v${range.default ?? `${range.newest}.0`}`;
  const head = { ichor: 1, name: 'home', endpoint: `https://${network.vip}:6443`, talos, kubernetes };

  return stringify({ ...head, secrets: 'secrets.yaml', platform: 'metal', network, nodes: Object.fromEntries(nodes) });
}
