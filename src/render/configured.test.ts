import { describe, expect, test } from 'vitest';
import { SOUND, loadSound, spoiled } from '../../test/support/cluster-file.ts';
import type { EffectiveConfig } from '../talos/effective/effective-config.ts';
import { withEffectiveNetwork, configOf } from './configured.ts';

async function configured(text: string, name = 'w-1'): Promise<EffectiveConfig> {
  const cluster = await loadSound(text);
  const node = cluster.nodes.find((candidate) => candidate.name === name);
  const config = node === undefined ? undefined : configOf(cluster, node);
  if (config === undefined) throw new Error(`no config of ${name}`);
  return config;
}

const W1 = 'address: 10.0.4.111, mac: "00:23:24:00:00:11"';
const OLD = [
  ['v1.13.9', 'v1.11.6'],
  ['v1.36.3', 'v1.34.1'],
] as const;
const NEW = [
  ['v1.13.9', 'v1.14.1'],
  ['v1.36.3', 'v1.37.0'],
] as const;

describe.each([
  ['1.11', OLD],
  ['1.13', []],
  ['1.14', NEW],
])('links on Talos %s', (_, version) => {
  test('the address, its route and the VIP are on the link with the MAC, without DHCP', async () => {
    const { links } = await configured(spoiled(...version), 'cp-1');

    expect(links).toMatchObject([
      {
        selector: { kind: 'mac', mac: '00:23:24:00:00:01' },
        dhcp: false,
        addresses: ['10.0.4.101/24'],
        vips: ['10.0.4.100'],
        routes: [{ gateway: '10.0.4.1' }],
      },
    ]);
  });

  test('a node with a reserved or dynamic address keeps DHCP', async () => {
    for (const address of ['{ reserved: 10.0.4.111 }', 'dhcp'])
      expect(
        (await configured(spoiled(...version, ['address: 10.0.4.111', `address: ${address}`]))).links,
      ).toMatchObject([{ dhcp: true, isRouteLeased: true, addresses: [] }]);
  });

  test('a patch that selects `physical: true` applies to the link with the node’s MAC', async () => {
    const patch =
      'patches:\n  - machine: { network: { interfaces: [{ deviceSelector: { physical: true }, mtu: 9000 }] } }\n';

    expect((await configured(spoiled(...version) + patch)).links).toMatchObject([
      { selector: { kind: 'mac' }, mtu: 9000, addresses: ['10.0.4.111/24'] },
    ]);
  });

  test('patches set the effective API port, ranges, CNI, resolvers and names, just as cluster file keys do', async () => {
    const isOld = version !== NEW;
    const patch = isOld
      ? `patches:
  - cluster:
      controlPlane: { localAPIServerPort: 7443 }
      network: { cni: { name: none }, podSubnets: [10.32.0.0/16] }
      proxy: { disabled: true }
    machine: { certSANs: [api.home.lan], nodeLabels: { a: b } }
`
      : `patches:
  - { apiVersion: v1alpha1, kind: KubeAPIServerConfig, apiPort: 7443, certExtraSANs: [api.home.lan] }
  - { apiVersion: v1alpha1, kind: KubeNetworkConfig, podSubnets: [10.32.0.0/16] }
  - { apiVersion: v1alpha1, kind: KubeFlannelCNIConfig, $patch: delete }
  - { apiVersion: v1alpha1, kind: KubeProxyConfig, enabled: false }
  - { apiVersion: v1alpha1, kind: KubeNodeConfig, labels: { a: b } }
`;
    const { kubernetes } = await configured(spoiled(...version) + patch, 'cp-1');

    expect(kubernetes).toMatchObject({
      apiPort: 7443,
      pods: ['10.32.0.0/16'],
      services: ['10.96.0.0/12'],
      cni: { kind: 'none' },
      kubeProxy: false,
      nodeLabels: { a: 'b' },
    });
    expect(kubernetes.certSANs).toContain('api.home.lan');
  });
});

test('any link document turns off default DHCP on all links, but interface entries do not', async () => {
  const unnamed = spoiled([W1, 'address: dhcp, proxmox: { vmid: 300 }']);

  expect((await configured(spoiled(...OLD))).defaultDhcp).toBe(true);
  expect((await configured(SOUND)).defaultDhcp).toBe(false);
  expect((await configured(unnamed)).defaultDhcp).toBe(true);

  const document = 'patches:\n  - { apiVersion: v1alpha1, kind: DHCPv4Config, name: enp1s0 }\n';
  expect((await configured(unnamed + document)).defaultDhcp).toBe(false);
});

test('a patch may refer to the link by its alias, or add links, VLANs, routes and subnets', async () => {
  const config = await configured(`${SOUND}patches:
  - machine:
      network:
        nameservers: [9.9.9.9]
        interfaces:
          - interface: enp9s0
            dhcp: true
            routes: [{ network: 10.9.0.0/16, gateway: 10.0.4.9 }]
            vlans: [{ vlanId: 20, addresses: [10.20.0.5/24] }]
      kubelet: { nodeIP: { validSubnets: [10.0.4.0/24] } }
  - { apiVersion: v1alpha1, kind: LinkConfig, name: enp8s0, addresses: [{ address: 10.8.0.5/24 }] }
  - { apiVersion: v1alpha1, kind: LinkConfig, name: primary, mtu: 1400 }
`);

  expect(config).toMatchObject({ nodeSubnets: ['10.0.4.0/24'], nameservers: ['9.9.9.9'] });
  expect(config.links.map(({ names, dhcp, addresses, isVirtual }) => [names, dhcp, addresses, isVirtual])).toEqual([
    [['primary'], false, ['10.0.4.111/24'], false],
    [['enp8s0'], false, ['10.8.0.5/24'], false],
    [['enp9s0'], true, [], false],
    [['enp9s0.20'], false, ['10.20.0.5/24'], true],
  ]);
  expect(config.links[0]?.mtu).toBe(1400);
  expect(config.links[2]?.routes).toEqual([{ network: '10.9.0.0/16', gateway: '10.0.4.9' }]);
});

test('the cluster’s effective network settings come from the control plane config', async () => {
  const cluster = await loadSound(
    `${SOUND.replace('  vip: 10.0.4.100\n', '')}patches:
  - { cluster: { network: { cni: { name: none } } } }
  - { apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.100, link: primary }
`,
  );

  expect(cluster.network).toMatchObject({ cni: { kind: 'flannel' } });
  expect(withEffectiveNetwork(cluster).network).toMatchObject({ cni: { kind: 'none' }, vip: '10.0.4.100' });
});
