/** `ichor config generate` beside the real `talosctl gen config`: the same words give the same files, or a refusal from both. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { runInProcess } from '../support/cli-in-process.ts';
import { howToBuild, real } from '../support/real.ts';

const PATCHES = {
  'all.yaml': 'machine:\n  sysctls:\n    vm.max_map_count: "262144"\n',
  'planes.yaml':
    'machine:\n  nodeLabels:\n    zone: a\n---\napiVersion: v1alpha1\nkind: WatchdogTimerConfig\ndevice: /dev/watchdog0\n',
  'operations.json': '[{"op": "add", "path": "/machine/time", "value": {"servers": ["10.0.4.1"]}}]',
};
const CALLS: readonly (readonly string[])[] = [
  [],
  ['--kubernetes-version', '1.35.2'],
  ['--kubernetes-version', 'v1.34.0'],
  ['--kubernetes-version', ''],
  ['--install-disk', '/dev/nvme0n1'],
  ['--install-disk', ''],
  ['--install-image', 'registry.example/installer:v1'],
  ['--additional-sans', 'a.example,10.0.4.9', '--additional-sans', 'fd00::1'],
  ['--additional-sans', '', '--registry-mirror', ''],
  ['--dns-domain', 'home.arpa'],
  [
    '--registry-mirror',
    'docker.io=https://m.example,ghcr.io=https://g.example',
    '--registry-mirror',
    'docker.io=http://n',
  ],
  ['--registry-mirror', 'docker.io'],
  ['--with-cluster-discovery=false'],
  ['--with-cluster-discovery=true'],
  ['--with-kubespan'],
  ['--with-kubespan=true', '--with-cluster-discovery=false'],
  ['--config-patch', '@all.yaml', '--config-patch-control-plane', '@planes.yaml', '--config-patch-worker', 'all.yaml'],
  ['--config-patch', '{"machine": {"network": {"hostname": "n"}}}'],
  ['--config-patch', '@operations.json'],
  ['--config-patch', '{"machine": {"nonsense": 1}}'],
  ['--config-patch', '@absent.yaml'],
  ['--config-patch-worker', '{"machine": {"install": {"disk": "/dev/vda"}}}'],
  ['--talos-version', 'v1.12'],
  ['--talos-version', 'v1.11.2', '--kubernetes-version', '1.33.1', '--with-kubespan'],
  ['--talos-version', 'v1.5'],
  ['--talos-version', 'nonsense'],
  ['--skip-k8s-etcd'],
  ['--skip-k8s-etcd', '--with-kubespan', '--dns-domain', 'home.arpa', '--config-patch', '@all.yaml'],
  ['--skip-k8s-etcd', '--talos-version', 'v1.14.0'],
  ['--output', 'out'],
  ['--output-dir', 'out'],
  ['--output-dir', 'out', '--output', 'other'],
  ['--output-dir', 'out', '--output-types', 'worker'],
  ['-o', 'out/deep', '-t', 'worker,talosconfig'],
  ['-o', 'out/one.yaml', '-t', 'controlplane'],
  ['-o', '-', '-t', 'worker'],
  ['-o', '-', '-t', 'talosconfig'],
  ['-o', '-'],
  ['-t', 'nonsense'],
  ['--version', 'v1alpha1'],
  ['--version', 'v2'],
];
const ENDPOINTS = [
  '10.0.4.100',
  '10.0.4.100:6443',
  'http://10.0.4.100:6443',
  'https://[fd00::1]:6443',
  'https://a.example',
  'https://a.example/x',
  'https://a_b.example:6443',
  'https://:6443',
  'a.example/b',
  'https://a.example:99999',
];

const root = mkdtempSync(join(tmpdir(), 'ichor-generate-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

let folders = 0;
function folder(secrets: string): string {
  const path = join(root, String((folders += 1)));
  mkdirSync(path);
  for (const [name, text] of Object.entries(PATCHES)) writeFileSync(join(path, name), text);
  writeFileSync(
    join(path, 'secrets.yaml'),
    readFileSync(new URL(`../fixtures/secrets/${secrets}.yaml`, import.meta.url)),
  );

  return path;
}

/** What was made: all files, and standard output; a client certificate is of its moment, and its key of nobody else. */
function made(path: string, stdout: string): Readonly<Record<string, string>> {
  const files = readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const texts = files.map((entry) => [
    join(entry.parentPath, entry.name).slice(path.length),
    readFileSync(join(entry.parentPath, entry.name), 'utf8'),
  ]);
  const all = Object.fromEntries([...texts, ['standard output', stdout]]);

  return Object.fromEntries(
    Object.entries(all).map(([name, text]) => [
      name,
      String(text).startsWith('context: ') ? String(text).replace(/^( +(?:crt|key)): .+$/gm, '$1') : String(text),
    ]),
  );
}

describe.each([
  ['1.13.9', 'a-contract-1.11', '1.36.3', '1.36.3'],
  ['1.14.1', 'b-contract-1.14', '1.37.0', '1.37.1'],
])('talosctl %s', (version, secrets, theirDefault, ourDefault) => {
  const name = `talosctl-${version}`;
  const talosctl = real(name);
  if (talosctl === undefined) process.stderr.write(`skipped: configs beside the real ${name} (${howToBuild(name)})\n`);

  async function compare(endpoint: string, options: readonly string[]): Promise<void> {
    const theirs = folder(secrets);
    const ours = folder(secrets);
    const words = [
      'demo',
      endpoint,
      '--with-secrets',
      'secrets.yaml',
      '--with-docs=false',
      '--with-examples=false',
      ...options,
    ];

    const asked = spawnSync(talosctl ?? '', ['gen', 'config', ...words], {
      cwd: theirs,
      encoding: 'utf8',
      env: { HOME: theirs, GOGC: 'off' },
    });
    const answered = await runInProcess(['config', 'generate', '--talos', `v${version}`, ...words], ours);

    expect(answered.code === 0, `talosctl: ${asked.stderr}\nichor: ${answered.stderr}`).toBe(asked.status === 0);
    if (asked.status !== 0) return;

    // Ichor has one default Kubernetes for each Talos minor, which is that of a later patch release than 1.14.1.
    const expected = JSON.stringify(made(theirs, asked.stdout)).replaceAll(`:v${theirDefault}`, `:v${ourDefault}`);
    expect(made(ours, answered.stdout)).toEqual(JSON.parse(expected));
  }

  test.skipIf(talosctl === undefined).each(CALLS.map((options) => [options.join(' '), options] as const))(
    'gen config %s',
    (_, options) => compare('https://10.0.4.100:6443', options),
  );
  test.skipIf(talosctl === undefined).each(ENDPOINTS)('gen config for %s', (endpoint) => compare(endpoint, []));
});
