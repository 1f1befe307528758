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
