import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';

const MAC = '00:23:24:00:00:01';
const PROJECT = `clusterName: t
clusterEndpoint: https://10.0.4.11:6443
talosVersion: v1.13.9
kubernetesVersion: v1.36.3
nodes: [{ host: a, ip: 10.0.4.11, role: control-plane }, { host: b, ip: 10.0.4.12, role: worker }]
`;
const LINK = `{ apiVersion: v1alpha1, kind: LinkAliasConfig, name: net0, selector: { match: 'mac(link.permanent_addr) == "${MAC}"' } }
---
{ apiVersion: v1alpha1, kind: DHCPv4Config, name: net0 }
`;

test.each([
  ['node/a', MAC],
  ['all', undefined],
])('a patch in %s that selects a card gives the node the identity %s', async (place, mac) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  for (const name of ['all', place]) mkdirSync(folder.path(name), { recursive: true });
  writeFileSync(folder.path('topf.yaml'), PROJECT);
  writeFileSync(folder.path('all/0.yaml'), 'machine: { install: { disk: /dev/sda } }');
  writeFileSync(folder.path(`${place}/1.yaml`), LINK);

  const { code, stdout, stderr } = await folder.run(['import', 'topf', '--offline', '--to', 'cluster.yaml']);

  expect(code, stdout + stderr).toBe(0);
  const { nodes } = parse(readFileSync(folder.path('cluster.yaml'), 'utf8'));
  expect([nodes.a.mac, nodes.b.mac]).toEqual([mac, undefined]);
  expect(stdout + stderr).not.toMatch(/LinkAliasConfig|DHCPv4Config/);
});

const SECOND = '00:23:24:00:00:02';
const SPARE = '00:23:24:00:00:09';
const document = (kind: string, fields: string): string => `---\n{ apiVersion: v1alpha1, kind: ${kind}, ${fields} }\n`;
const alias = (name: string, mac: string): string =>
  document('LinkAliasConfig', `name: ${name}, selector: { match: 'mac(link.permanent_addr) == "${mac}"' }`);
const dhcp = (name: string): string => document('DHCPv4Config', `name: ${name}`);
const CARDS = alias('a', SPARE) + alias('b', MAC) + alias('c', SECOND);
const BOND = document('BondConfig', 'name: bond0, bondMode: active-backup, links: [b, c]');
const STATIC = 'addresses: [10.0.4.11/24], routes: [{ gateway: 10.0.4.1 }]';
const device = (fields: string): string =>
  `machine: { network: { interfaces: [{ deviceSelector: { hardwareAddr: "${SPARE}" }, mtu: 9000 }, { ${fields} }] } }`;

test.each([
  ['one card with DHCP', CARDS + dhcp('b'), MAC],
  ['either of two cards', CARDS + dhcp('a') + dhcp('b'), undefined],
  ['a named card', CARDS + dhcp('eno1'), undefined],
  ['a bond', CARDS + BOND + dhcp('bond0'), [MAC, SECOND]],
  [
    'a VLAN of a bond',
    CARDS + BOND + document('VLANConfig', 'name: lan, vlanID: 4, parent: bond0') + dhcp('lan'),
    [MAC, SECOND],
  ],
  ['a v1alpha1 VLAN', device(`deviceSelector: { permanentAddr: "${MAC}" }, vlans: [{ vlanId: 4, ${STATIC} }]`), MAC],
  [
    'a v1alpha1 bond',
    device(
      `interface: bond0, ${STATIC}, bond: { mode: active-backup, deviceSelectors: [{ permanentAddr: "${MAC}" }, { permanentAddr: "${SECOND}" }] }`,
    ),
    [MAC, SECOND],
  ],
])('only the cards under the address identify a node: %s', async (_, patch, mac) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  for (const name of ['all', 'node/a']) mkdirSync(folder.path(name), { recursive: true });
  writeFileSync(folder.path('topf.yaml'), PROJECT);
  writeFileSync(folder.path('all/0.yaml'), 'machine: { install: { disk: /dev/sda } }');
  writeFileSync(folder.path('node/a/1.yaml'), patch);

  const { code, stdout, stderr } = await folder.run(['import', 'topf', '--offline', '--to', 'cluster.yaml']);

  expect(code, stdout + stderr).toBe(0);
  expect(parse(readFileSync(folder.path('cluster.yaml'), 'utf8')).nodes.a.mac).toEqual(mac);
});
