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

test.each([
  ['a later key of the network', document('ResolverConfig', 'hostDNS: { enabled: true }'), 'install-first'],
  ['encryption', state('keys: [{ slot: 0, nodeID: {} }]'), 'install-first'],
  ['a later key of the encryption', state('keys: [{ slot: 0, nodeID: {} }], later: true'), 'none'],
  ['a later key of the firewall', document('NetworkDefaultActionConfig', 'ingress: block, later: true'), 'none'],
])('%s decides whether Talos 1.13 can install', (_, more, kind) => {
  const nodes = smallCluster({ controlPlanes: 1 }).nodes.map((node) => ({ ...node, talos: 'v1.14.7' }));

  for (const medium of ['v1.13.9', 'v1.13.12'])
    expect(nodes.map((node) => routeFrom(medium, { node, wanted: { config: BASE + more } }))).toMatchObject([{ kind }]);
});
