import { expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { configValues } from '../../talos/config-values.ts';
import { routeFrom } from './install-route.ts';
import { installerConfigs } from './installer-configs.ts';

const BASE = 'version: v1alpha1\nmachine:\n  token: secret\n  ca: { crt: YQ==, key: secret }\n';
const document = (kind: string, fields: string): string => `---\n{ apiVersion: v1alpha1, kind: ${kind}, ${fields} }\n`;
const state = (more: string): string =>
  document('VolumeConfig', `name: STATE, encryption: { provider: luks2, ${more} }`);

test('settings in the old form reach the install, except for what belongs to the cluster', () => {
  const config = `${BASE}  install: { diskSelector: { serial: S1 }, image: a/b, extraKernelArgs: [c] }
  network: { kubespan: { enabled: true }, interfaces: [{ interface: eth0, dhcp: true, vip: { ip: 10.0.0.1 } }] }
  systemDiskEncryption: { state: { keys: [{ slot: 0, tpm: { options: { pcrs: [] } } }] }, ephemeral: { provider: luks2 } }
`;

  const [first] = configValues(installerConfigs(config, 'v1.13.9', '/dev/sdb').active) ?? [];

  expect(first).toHaveProperty('machine', {
    type: 'worker',
    ca: { crt: 'YQ==' },
    install: { disk: '/dev/sdb', image: 'a/b', extraKernelArgs: ['c'] },
    network: { interfaces: [{ interface: 'eth0', dhcp: true }] },
    systemDiskEncryption: { state: { keys: [{ slot: 0, tpm: { options: { pcrs: [] } } }] } },
  });
});

test('the login of a registry serves the pull, and is not stored', () => {
  const login = document('RegistryAuthConfig', 'name: a.test, username: a, password: hidden');

  const { stored, active } = installerConfigs(BASE + login, 'v1.13.12', '/dev/sda');

  expect([active.includes('hidden'), stored.includes('hidden')]).toEqual([true, false]);
});

const interfaces = (devices: string): string => `  network: { interfaces: [${devices}] }\n`;

test('interfaces are stored as link documents, with DHCP on the other cards, and without a VIP or a key', () => {
  const cards = ['eth0', 'eth1'].map((name, index) => {
    const mac = `00:23:24:00:00:0${index}`;
    return { name, altNames: [], hardwareAddress: mac, permanentAddress: mac, busPath: '', driver: 'igb', pciId: '' };
  });
  const storage = '{ deviceSelector: { hardwareAddr: "*:01" }, addresses: [10.9.0.2/24], vip: { ip: 10.9.0.1 } }';
  const tunnel = '{ interface: wg0, addresses: [10.8.0.2/24], wireguard: { privateKey: hidden } }';

  const { stored } = installerConfigs(BASE + interfaces(`${storage}, ${tunnel}`), 'v1.13.9', '/dev/sda', cards);

  expect(configValues(stored)).toMatchObject([
    { kind: 'LinkAliasConfig', name: 'card0', selector: { match: 'mac(link.permanent_addr) == "00:23:24:00:00:00"' } },
    { kind: 'LinkAliasConfig', name: 'card1' },
    { kind: 'LinkConfig', name: 'card1', addresses: [{ address: '10.9.0.2/24' }] },
    { kind: 'LinkConfig', name: 'card0' },
    { kind: 'DHCPv4Config', name: 'card0' },
  ]);
});

test.each([
  ['a bridge with DHCP', interfaces('{ interface: br0, bridge: { interfaces: [eth0] }, dhcp: true }'), 'install-first'],
  [
    'a bridge with an address',
    interfaces('{ interface: br0, bridge: { interfaces: [eth0] }, addresses: [10.0.4.2/24] }'),
    'none',
  ],
  ['a later key of the network', document('ResolverConfig', 'hostDNS: { enabled: true }'), 'install-first'],
  ['encryption', state('keys: [{ slot: 0, nodeID: {} }]'), 'install-first'],
  ['a later key of the encryption', state('keys: [{ slot: 0, nodeID: {} }], later: true'), 'none'],
  ['a later key of the firewall', document('NetworkDefaultActionConfig', 'ingress: block, later: true'), 'none'],
])('%s decides whether Talos 1.13 can install', (_, more, kind) => {
  const nodes = smallCluster({ controlPlanes: 1 }).nodes.map((node) => ({ ...node, talos: 'v1.14.7' }));

  for (const medium of ['v1.13.9', 'v1.13.12'])
    expect(nodes.map((node) => routeFrom(medium, { node, wanted: { config: BASE + more } }))).toMatchObject([{ kind }]);
});
