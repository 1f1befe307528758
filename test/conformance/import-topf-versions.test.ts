/** `ichor import topf` evaluates a template only if its result is the same in every version of topf that accepts it. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { NEWEST } from '../../src/catalog/versions.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { writeFiles } from '../support/imported-life.ts';

const ID = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';
const MAC = '00:23:24:00:00:01';
const ALPHA = {
  host: 'alpha',
  ip: '10.0.4.11',
  role: 'control-plane',
  data: { mac: MAC, list: ['b', 'a'], half: 0.5 },
};
const BETA = { host: 'beta', ip: '10.0.4.21', role: 'worker', data: { mac: '00:23:24:00:00:02' } };

async function imported(files: Record<string, string>, keys: object = {}) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const versions = { talosVersion: '1.15.0', kubernetesVersion: '1.36.3' };
  const project = { clusterName: 'home', clusterEndpoint: 'https://10.0.4.11:6443', ...versions, nodes: [ALPHA, BETA] };
  writeFiles(folder, {
    'topf.yaml': stringify({ ...project, ...keys }),
    'all/0.yaml': `{ apiVersion: v1alpha1, kind: UnattendedInstallConfig, provisioning: { diskSelector: { match: 'disk.dev_path == "/dev/sda"' } } }`,
    ...files,
  });

  const result = await folder.run(['import', 'topf', '--offline', '--to', 'cluster.yaml']);
  const file = folder.path('cluster.yaml');

  return { ...result, text: existsSync(file) ? readFileSync(file, 'utf8') : undefined };
}

const printing = (template: string) => ({ 'node/alpha/a.yaml.tpl': `machine:\n  env:\n    A: '<${template}>'\n` });

test.each([
  ['{{ get .Node.Data "mac" }} {{ get "mac" .Node.Data }}', `${MAC} ${MAC}`],
  ['{{ hasKey .Node.Data "mac" }} {{ .Node.Data | hasKey "mac" }}', 'true true'],
  ['{{ append .Node.Data.list "x" }} {{ .Node.Data.list | prepend "x" | without "a" }}', '[b a x] [x b]'],
  ['{{ regexSplit "p" "lpa" -1 }} {{ "lpa" | regexSplit "p" -1 }}', '[l a] [l a]'],
  ['{{ upper "a" }} {{ toUpper "a" | base64Encode }} {{ substr 1 3 "abcd" }} {{ add 1 2 }}', 'A QQ== bc 3'],
  [
    '{{ .ClusterEndpoint.Host }} {{ .ClusterEndpoint.Port }} {{ .ClusterEndpoint.String | len }}',
    '10.0.4.11:6443 6443 22',
  ],
  ['{{ range .Nodes }}{{ .Role }}={{ .Data.mac }},{{ end }}', `control-plane=${MAC},worker=00:23:24:00:00:02,`],
  ['{{ .Node.ResolvedSchematicID | trunc 8 }}', ID.slice(0, 8)],
])('%s is evaluated', async (template, result) => {
  const { code, stderr, text } = await imported(printing(template));

  expect(code, stderr).toBe(0);
  expect(text).toContain(`<${result}>`);
});

test.each<[string, Record<string, string>, object?]>([
  ['`regexReplaceAll`', printing('{{ .Node.Host | regexReplaceAll "[.].*" "" }}')],
  ['`regexReplaceAllLiteral`', printing('{{ regexReplaceAllLiteral "a" .Node.Host "b" }}')],
  ['`dig`', printing('{{ dig "rack" "none" .Node.Data }}')],
  ['`append`', printing('{{ append .Node.Data.list (list "c") }}')],
  ['`substr`', printing('{{ substr 1 -1 .Node.Host }}')],
  ['`add`', printing('{{ add .Node.Data.half 1 }}')],
  ['`.SchematicID`', printing('{{ .SchematicID }}')],
  ['`Endpoint`', printing('{{ .Node.Endpoint }}')],
  ['`nodesProvider`', printing('{{ len .Nodes }}'), { nodesProvider: './nodes' }],
  ['vals reference', printing('ref+vault://kv/a#/b')],
  ['old.yaml.bak', { 'all/old.yaml.bak': 'machine: { env: { A: b } }' }],
  ['`secureboot: false`', {}, { secureboot: true, nodes: [ALPHA, { ...BETA, secureboot: false }] }],
])('%s is refused, with another way to import', async (name, files, keys) => {
  const { code, stderr, text } = await imported(files, keys);

  expect([code, text]).toEqual([1, undefined]);
  expect(stderr).toContain(name);
  expect(stderr).toContain('import cluster');
});

test('.SchematicID is evaluated if the cluster gives all nodes one id', async () => {
  expect((await imported(printing('{{ .SchematicID | trunc 8 }}'), { schematicId: ID })).text).toContain('<37656798>');
});

test('a key that the data lacks is a mistake of the project', async () => {
  expect((await imported(printing('{{ .Node.Data.rack }}'))).stderr).toContain('Correct the template or its data');
});

test('the report says that a loop over the nodes is not repeated for a new node', async () => {
  expect((await imported(printing('{{ len .Nodes }}'))).stderr).toContain('values computed from `nodes`');
});

test('the configs are called the same only for a Talos minor whose defaults Ichor knows', async () => {
  const known = await imported({}, { talosVersion: NEWEST.patch });
  const later = await imported({}, { talosVersion: `1.${Number(NEWEST.minor.split('.')[1]) + 1}.0` });

  expect(known.stderr).toMatch(/configs are (the same|equivalent)/);
  expect(later.stderr).not.toMatch(/configs are (the same|equivalent)/);
  expect(later.stderr).toContain('does not know the defaults');
});

test("the cluster template's link selector gives each node its MAC address", async () => {
  const links = `apiVersion: v1alpha1
kind: LinkAliasConfig
name: ethSel0
selector:
  match: 'mac(link.permanent_addr) == "{{ .Node.Data.mac }}" || (mac(link.hardware_addr) == "{{ .Node.Data.mac }}" && (link.slave_kind != "bond" || link.alias == "ethSel0"))'
---
{ apiVersion: v1alpha1, kind: BondConfig, name: bond0, links: [ethSel0], bondMode: active-backup, addresses: [{ address: "{{ .Node.IP }}/24" }], routes: [{ gateway: 10.0.4.1 }] }
`;
  const { code, stderr, text = '' } = await imported({ 'all/links.yaml.tpl': links });
  const { alpha, beta } = parse(text).nodes;

  expect(code, stderr).toBe(0);
  expect([alpha.mac, beta.mac]).toEqual([MAC, BETA.data.mac]);
  expect(text).toContain('link.slave_kind');
});
