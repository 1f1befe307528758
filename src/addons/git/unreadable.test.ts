/** Each file that a release depends on, damaged in each way: it is named with its line, and an unrelated one stops nothing. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { fileOf } from '../../../test/support/cluster-shape.ts';
import type { Finding } from '../../spec/finding.ts';
import { findNamedChart } from './named-chart.ts';
import { readRepositoryCharts } from './repository-charts.ts';
import { readCheckout } from './repository.ts';

const object = (api: string, kind: string, name: string, rest: string): string =>
  `apiVersion: ${api}\nkind: ${kind}\nmetadata:\n  name: ${name}\n${rest}\n`;
const release = (name: string, spec: string): string =>
  object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', name, `spec:\n  ${spec}`);

const NEEDED = {
  'cluster/apps.yaml': object(
    'kustomize.toolkit.fluxcd.io/v1',
    'Kustomization',
    'apps',
    'spec:\n  path: ./apps/main\n  postBuild: { substituteFrom: [{ kind: ConfigMap, name: settings }] }',
  ),
  'cluster/settings.yaml': object('v1', 'ConfigMap', 'settings', 'data: { ZONE: home }'),
  'apps/main/kustomization.yaml': 'resources: [../base, other.yaml]\npatches: [{ path: patch.yaml }]\n',
  'apps/main/patch.yaml': release('dns', 'values: { patched: true }'),
  'apps/base/kustomization.yaml':
    'resources: [release.yaml, source.yaml]\nconfigMapGenerator: [{ name: more, files: [values.yaml] }]\n',
  'apps/base/values.yaml': 'owner: Zoë\n',
  'apps/base/source.yaml': object(
    'source.toolkit.fluxcd.io/v1',
    'OCIRepository',
    'dns',
    'spec: { url: "oci://a/dns" }',
  ),
  'apps/base/release.yaml': release(
    'dns',
    'chartRef: { kind: OCIRepository, name: dns }\n  valuesFrom: [{ kind: ConfigMap, name: more }]\n  values: { zone: "${ZONE:=none}" }',
  ),
};
const UNRELATED = { 'apps/main/other.yaml': release('other', 'values: {}'), 'talos/patch.yaml': 'machine: {}\n' };
const FILES: Readonly<Record<string, string>> = { ...NEEDED, ...UNRELATED };
const VALUES = { owner: 'Zoë', zone: 'home', patched: true };

/** Each adds one line. */
const DAMAGES: Readonly<Record<string, Uint8Array | string>> = {
  'a tab': '\tq7x2: 1\n',
  'a stray bracket': 'more: "q7x2" ]\n',
  'a merge conflict': '<<<<<<< q7x2\n',
  'an alias without an anchor': 'more: *q7x2\n',
  'too many levels': `more: ${'['.repeat(300)}${']'.repeat(300)}\n`,
  'Latin-1': Buffer.from('# Küche q7x2\n', 'latin1'),
};

function checkout(changes: Readonly<Record<string, Uint8Array | string>> = {}): CommandFolder {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());

  for (const [file, content] of Object.entries({ ...FILES, ...changes })) {
    mkdirSync(dirname(folder.path(file)), { recursive: true });
    writeFileSync(folder.path(file), content);
  }

  return folder;
}

const damaged = (file: string, damage: string) => ({
  [file]: Buffer.concat([Buffer.from(FILES[file] ?? ''), Buffer.from(DAMAGES[damage] ?? '')]),
});
const lastLine = (file: string): number => (FILES[file] ?? '').split('\n').length;
const everyDamageOf = (files: object) =>
  Object.keys(files).flatMap((file) => Object.keys(DAMAGES).map((damage) => [file, damage] as const));

async function valuesOf(folder: CommandFolder, path?: string) {
  return findNamedChart({ name: 'dns' }, readRepositoryCharts(await readCheckout(folder.path()), [], { path })).source
    .values;
}

test.each(everyDamageOf(NEEDED))('%s with %s is named with its line, and not quoted', async (file, damage) => {
  const folder = checkout(damaged(file, damage));

  for (const path of ['cluster', undefined]) {
    const message = await valuesOf(folder, path).then(JSON.stringify, String);
    expect(message).toContain(`${file}:${lastLine(file)}: `);
    expect(message).not.toContain('q7x2');
  }
});

test.each(everyDamageOf(UNRELATED))('the unrelated %s with %s stops nothing', async (file, damage) => {
  expect(await valuesOf(checkout(damaged(file, damage)), 'cluster')).toEqual(VALUES);
});

test.each<[string, (text: string) => Uint8Array | string]>([
  ['UTF-16', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['UTF-8 with a byte order mark', (text) => `\uFEFF${text}`],
  ['Windows line ends', (text) => text.replaceAll('\n', '\r\n')],
  ['old Mac line ends', (text) => text.replaceAll('\n', '\r')],
  ['more than 1 MiB', (text) => `${text}# ${'-'.repeat(2 ** 20)}\n`],
])('files with %s are read alike', async (_, save) => {
  const saved = Object.fromEntries(Object.entries(FILES).map(([file, text]) => [file, save(text)]));

  expect(await valuesOf(checkout(saved), 'cluster')).toEqual(VALUES);
});

test.each(['apps/base/release.yaml', 'apps/base/source.yaml', 'apps/main/patch.yaml', 'apps/base/values.yaml'])(
  'a link in place of %s does not count as absent',
  async (file) => {
    const folder = checkout();
    rmSync(folder.path(file));
    symlinkSync(folder.path('talos/patch.yaml'), folder.path(file));

    await expect(valuesOf(folder, 'cluster')).rejects.toThrow(`${file}: it is a symbolic link`);
  },
);

test('`check` warns of a file that the chain needs, and mentions another that is deployed', async () => {
  const needed = 'apps/base/release.yaml';
  const other = 'apps/main/other.yaml';
  const folder = checkout({
    ...damaged(needed, 'a tab'),
    ...damaged(other, 'Latin-1'),
    ...damaged('talos/patch.yaml', 'Latin-1'),
    'cluster.yaml': `${fileOf({ controlPlanes: 1 })}gitops: { flux: { checkout: ., path: cluster } }\nbootstrap: { releases: [dns] }\n`,
  });

  const { stdout } = await folder.run(['check', '-o', 'json']);

  const { findings }: { findings: Finding[] } = JSON.parse(stdout);
  expect(findings.filter(({ rule }) => rule === 'git-file-unreadable')).toMatchObject([
    { severity: 'notice', where: { file: other, line: lastLine(other) } },
    { severity: 'warning', message: expect.stringContaining('dns'), where: { file: needed, line: lastLine(needed) } },
  ]);
  expect(stdout).not.toContain('q7x2');
});

test('a helmfile that cannot be read causes no warning about the DNS server that it may have', async () => {
  const folder = checkout({
    'helmfile.yaml': 'releases:\n\t- name: coredns\n',
    'cluster.yaml': `${fileOf({ controlPlanes: 1 })}patches: [{ cluster: { coreDNS: { disabled: true } } }]
gitops: { flux: { repo: "https://git.example/ops" } }\nbootstrap: { releases: [{ helmfile: helmfile.yaml }] }\n`,
  });

  const { stdout } = await folder.run(['check', '-o', 'json']);

  expect(stdout).toContain('helmfile.yaml:2: this line is indented with a tab');
  expect(stdout).not.toContain('CoreDNS is switched off');
});
