import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { withReleasedVip } from './release-vip.ts';

const released = (config: string): unknown =>
  parseAllDocuments(withReleasedVip(config, '10.0.4.100') ?? '').map((document) => document.toJS());

test('the VIP document is pointed at a nonexistent link, and nothing else changes', () => {
  const config =
    'version: v1alpha1\nmachine: { token: "1234" }\n---\napiVersion: v1alpha1\nkind: Layer2VIPConfig\nname: 10.0.4.100\nlink: eth0\n';
  expect(released(config)).toEqual([
    { version: 'v1alpha1', machine: { token: '1234' } },
    { apiVersion: 'v1alpha1', kind: 'Layer2VIPConfig', name: '10.0.4.100', link: 'ichor-drill' },
  ]);
});

test.each([
  ['an interface', '{ interface: eth0, dhcp: true, vip: { ip: 10.0.4.100 } }', { interface: 'eth0', dhcp: true }],
  [
    'a VLAN',
    '{ interface: eth0, vlans: [{ vlanId: 5, vip: { ip: 10.0.4.100 } }] }',
    { interface: 'eth0', vlans: [{ vlanId: 5 }] },
  ],
])('the VIP of %s moves to a link that does not exist', (_, written, left) => {
  expect(released(`machine:\n  network:\n    interfaces:\n      - ${written}\n`)).toEqual([
    { machine: { network: { interfaces: [left, { interface: 'ichor-drill', vip: { ip: '10.0.4.100' } }] } } },
  ]);
});

test.each([
  'machine: {}',
  'kind: Layer2VIPConfig\nname: 10.0.4.99',
  'machine: { network: { interfaces: [{ vip: { ip: 10.0.4.100, hcloud: { apiToken: a } } }] } }',
])('a config without this VIP on a plain link is left alone: %s', (config) => {
  expect(withReleasedVip(config, '10.0.4.100')).toBeUndefined();
});
