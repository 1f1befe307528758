import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { RENOVATE_COMMENTS } from '../../spec/renovate.ts';

const OWN = '# renovate: depName=kubernetes/kubernetes datasource=github-releases';
const VERSIONS = `# renovate: datasource=docker depName=ghcr.io/siderolabs/installer
talosVersion: v1.13.9
${OWN}
kubernetesVersion: v1.36.3
`;
const KEPT = `${RENOVATE_COMMENTS.talos}\ntalos: v1.13.9\n${OWN}\nkubernetes: v1.36.3\n`;
const DNS = '# renovate: datasource=docker depName=registry.example/coredns';
const PATCH = `cluster:\n  coreDNS:\n    ${DNS}\n    image: registry.example/coredns:v1.12.0\n`;
const TALCONFIG = `clusterName: home
endpoint: https://10.0.4.11:6443
nodes: [{ hostname: a, ipAddress: 10.0.4.11, controlPlane: true, installDisk: /dev/sda }]
`;
const VARIABLES = `talosVersion: \${talosVersion}\nkubernetesVersion: \${kubernetesVersion}\n${TALCONFIG}`;
const TOPF = `clusterName: home
clusterEndpoint: https://10.0.4.11:6443
nodes: [{ host: a, ip: 10.0.4.11, role: control-plane }]
`;

test.each([
  {
    title: 'talconfig.yaml, with a patch file that stays',
    files: { 'talconfig.yaml': `${VERSIONS}${TALCONFIG}patches: ["@./dns.yaml"]\n`, 'dns.yaml': PATCH },
    lines: KEPT,
    notes: ['changed talconfig.yaml:1', 'check talconfig.yaml:3'],
  },
  {
    title: 'talenv.yaml, with the version of something else',
    files: { 'talconfig.yaml': VARIABLES, 'talenv.yaml': `${VERSIONS}${DNS}\ndns: v1.12.0\n` },
    lines: KEPT,
    notes: ['changed talenv.yaml:1', 'check talenv.yaml:3', 'lost talenv.yaml:5'],
  },
  {
    title: 'a comment beside its value, and a version without one',
    files: { 'talconfig.yaml': VARIABLES, 'talenv.yaml': `talosVersion: v1.13.9\nkubernetesVersion: v1.36.3 ${OWN}\n` },
    lines: `${RENOVATE_COMMENTS.talos}\ntalos: v1.13.9\nkubernetes: v1.36.3 ${OWN}\n`,
    notes: ['check talenv.yaml:2'],
  },
  {
    title: 'a version that is marked as an error',
    files: { 'talconfig.yaml': VERSIONS.replace('v1.36.3', 'v1.37.2') + TALCONFIG },
    lines: `.\n${OWN}\nkubernetes: v1.37.2\n`,
    notes: ['changed talconfig.yaml:1', 'check talconfig.yaml:3'],
  },
  {
    title: 'topf.yaml',
    files: {
      'topf.yaml': VERSIONS + TOPF,
      'all/0.yaml': 'machine: { install: { disk: /dev/sda } }',
      'all/1.yaml': PATCH,
    },
    lines: KEPT,
    notes: ['changed topf.yaml:1', 'check topf.yaml:3'],
  },
])('an import keeps or reports the Renovate comments of $title', async ({ files, lines, notes }) => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  mkdirSync(folder.path('all'));
  for (const [name, text] of Object.entries(files)) writeFileSync(folder.path(name), text);

  const { stdout } = await folder.run([
    'import',
    'topf.yaml' in files ? 'topf' : 'talhelper',
    '--offline',
    '-o',
    'json',
  ]);

  const report: { spec: string; notes: ImportNote[] } = JSON.parse(stdout);
  expect(report.spec).toContain(lines);
  expect(
    report.notes.filter(({ what }) => what.includes('Renovate')).map(({ kind, place }) => `${kind} ${place}`),
  ).toEqual(notes);

  const { stderr } = await folder.run(['import', 'topf.yaml' in files ? 'topf' : 'talhelper', '--offline']);
  expect(stderr.match(/^.*Renovate.*$/gm)).toHaveLength(notes.some((note) => note.startsWith('lost')) ? 2 : 1);
  expect(stderr).not.toMatch(/makes that explicit/);
});
