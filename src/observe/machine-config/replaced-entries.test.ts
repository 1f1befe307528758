import { expect, test } from 'vitest';
import { diffConfigs } from './diff.ts';
import { replacedEntries } from './replaced-entries.ts';

const link = (fields: string): string => `{ apiVersion: v1alpha1, kind: LinkConfig, name: eth0, ${fields} }`;
const routes = (...all: readonly string[]): string => link(`routes: [${all.map((one) => `{ ${one} }`).join()}]`);
const addresses = (...all: readonly string[]): string =>
  link(`addresses: [${all.map((one) => `{ address: ${one} }`).join()}]`);
const legacy = (gateway: string): string =>
  `machine: { network: { interfaces: [{ interface: eth0, routes: [{ network: 0.0.0.0/0, gateway: ${gateway} }] }] } }`;
const device = (fields: string): string => `machine: { network: { interfaces: [{ interface: eth0, ${fields} }] } }`;
const vip = (ip: string): string => `{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: ${ip}, link: eth0 }`;
const resolvers = (list: string): string => `machine: { network: { nameservers: [${list}] } }`;

test.each([
  ['the old gateway', routes('gateway: 10.0.4.1'), routes('gateway: 10.0.4.9'), ['{gateway: 10.0.4.1}']],
  ['a Talos 1.11 gateway', legacy('10.0.4.1'), legacy('10.0.4.9'), ['{network: 0.0.0.0/0, gateway: 10.0.4.1}']],
  ['no route to a network', routes('destination: 10.9.0.0/16, gateway: 10.0.4.1'), routes('gateway: 10.0.4.9'), []],
  ['no standby gateway', routes('gateway: 10.0.4.2, metric: 2000'), routes('gateway: 10.0.4.9'), []],
  ['no IPv6 gateway', routes('gateway: "fe80::1"'), routes('gateway: 10.0.4.9'), []],
  [
    "the node's current address",
    addresses('10.0.4.5/24', '10.0.4.50/24'),
    addresses('10.0.4.6/24'),
    ['{address: 10.0.4.5/24}'],
  ],
  ['nothing if no entry is added', addresses('10.0.4.5/24', '10.0.4.50/24'), addresses('10.0.4.50/24'), []],
  [
    'DHCP if a static address is added',
    '{ apiVersion: v1alpha1, kind: DHCPv4Config, name: eth0 }',
    addresses('10.0.4.6/24'),
    [undefined],
  ],
  ['no DHCP of another link', '{ apiVersion: v1alpha1, kind: DHCPv4Config, name: eth1 }', addresses('10.0.4.6/24'), []],
  ['DHCP of Talos 1.11', device('dhcp: true'), device('addresses: [10.0.4.6/24]'), ['true']],
  ['the VIP', vip('10.0.4.100'), vip('10.0.4.99'), [undefined]],
  ['the first resolver', resolvers('1.1.1.1, 1.0.0.1'), resolvers('9.9.9.9'), ['1.1.1.1']],
])('the replaced entries include %s', (_, running, wanted, old) => {
  const differences = diffConfigs(running, wanted).map((one) => ({ ...one, effect: { kind: 'network' as const } }));

  expect(differences).not.toEqual([]);
  expect(replacedEntries(differences, '10.0.4.5').map(({ from }) => from)).toEqual(old);
});
