/**
 * `ichor config patch` and `ichor config validate` beside the real talosctl: the same result or verdict for the same files and words. Many more patches
 * and configs are compared with the library that talosctl calls, in test/conformance/; here it is the commands.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runInProcess } from '../support/cli-in-process.ts';
import { howToBuild, real } from '../support/real.ts';

const HOSTNAME = 'apiVersion: v1alpha1\nkind: HostnameConfig\n';
const VOLUME = 'apiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\n';
const LINK = 'apiVersion: v1alpha1\nkind: LinkConfig\nname: enp1s0\naddresses:\n  - address: 10.0.4.7/24\n';

/** Each is the patches of one call, in order. */
const PATCHES: Readonly<Record<string, readonly string[]>> = {
  'no patch that says anything': ['{}'],
  'an empty patch': [''],
  'a value that is replaced': ['machine:\n  install:\n    disk: /dev/vda\n'],
  'a list that grows': ['machine:\n  certSANs:\n    - a.example\n', 'machine:\n  certSANs:\n    - a.example\n'],
  'one line of JSON': ['{"machine": {"sysctls": {"vm.overcommit_memory": "1"}}}'],
  'a patch from a file': ['@patch.yaml'],
  'a file that is named without @': ['patch.yaml'],
  'a file that is absent': ['@absent.yaml'],
  'a null': ['machine:\n  install: null\n'],
  'a subtree that is deleted': ['machine:\n  install:\n    $patch: delete\n'],
  'a document that is deleted': [`${HOSTNAME}$patch: delete\n`],
  'an absent document that is deleted': [`${LINK.split('addresses')[0]}$patch: delete\n`],
  'a new document': [LINK],
  'the same document twice in one patch': [`${LINK}---\n${LINK}`],
  'a document that is merged with its like': [
    `${VOLUME}provisioning:\n  minSize: 10GB\n`,
    `${VOLUME}encryption:\n  provider: luks2\n  keys:\n    - slot: 0\n      nodeID: {}\n`,
  ],
  'operations of RFC 6902': ['[{"op": "replace", "path": "/machine/type", "value": "worker"}]'],
  'operations as YAML': ['- op: remove\n  path: /machine/install\n'],
  'an operation on nothing': ['[{"op": "remove", "path": "/machine/nothing"}]'],
  'an unknown key': ['machine:\n  nonsense: 1\n'],
  'an unknown kind': ['apiVersion: v1alpha1\nkind: NonsenseConfig\n'],
  'a value of another type': ['machine:\n  install:\n    wipe: [yes]\n'],
  'broken YAML': ['machine: {\n'],
};

/** Patches that spoil a sound config, or not. */
const SPOILERS: Readonly<Record<string, string>> = {
  nothing: 'machine: {}',
  'no disk': 'machine:\n  install:\n    disk: ""\n',
  'no install section': 'machine:\n  install:\n    $patch: delete\n',
  'two names': `${HOSTNAME}auto: off\nhostname: a\n---\nmachine:\n  network:\n    hostname: b\n`,
  'a link': LINK,
  'a bond without links': 'apiVersion: v1alpha1\nkind: BondConfig\nname: bond0\nbondMode: 802.3ad\n',
  'a bad address':
    'machine:\n  network:\n    interfaces:\n      - interface: eth0\n        addresses: [10.0.4.300/24]\n',
  'a bad key': 'machine:\n  nodeLabels:\n    "a b": c\n',
  'a bad sysctl': 'machine:\n  sysctls:\n    "": "1"\n',
  'a volume that is too small': `${VOLUME}provisioning:\n  minSize: 1MB\n`,
  'a disk that no expression names': `${VOLUME}provisioning:\n  diskSelector:\n    match: disk.nonsense == 1\n`,
  'what is out of date': 'machine:\n  network:\n    nameservers: [10.0.4.1]\n',
};

/** Texts that are no config at all, or half of one. */
const TEXTS: Readonly<Record<string, string>> = {
  'an empty file': '',
  'broken YAML': 'machine: {',
  'a list': '- a\n',
  'one document of a new kind': LINK,
  'an unknown kind': 'apiVersion: v1alpha1\nkind: NonsenseConfig\n',
  'an unknown key': 'version: v1alpha1\nnonsense: 1\n',
  'another version': 'version: v2\nmachine:\n  type: worker\n',
};

const SECRETS = fileURLToPath(new URL('../fixtures/secrets/b-contract-1.14.yaml', import.meta.url));
const root = mkdtempSync(join(tmpdir(), 'ichor-config-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

describe.each(['1.13.9', '1.14.1'])('talosctl %s', (version) => {
  const talosctl = real(`talosctl-${version}`);
  const talos = `v${version}`;

  if (talosctl === undefined)
    process.stderr.write(
      `skipped: patches and verdicts beside the real talosctl (${howToBuild(`talosctl-${version}`)})\n`,
    );

  const ask = (args: readonly string[]) =>
    spawnSync(talosctl ?? '', args, { cwd: root, encoding: 'utf8', env: { HOME: root, GOGC: 'off' } });
  const written = (name: string) => readFileSync(join(root, name), 'utf8');

  beforeAll(() => {
    writeFileSync(join(root, 'patch.yaml'), 'machine:\n  time:\n    servers: [10.0.4.1]\n');
    if (talosctl === undefined) return;

    const words = [
      'gen',
      'config',
      'demo',
      'https://10.0.4.100:6443',
      '--with-secrets',
      SECRETS,
      '--with-docs=false',
      '--with-examples=false',
      '--force',
    ];

    // One document, which is what RFC 6902 can change; and this Talos' own form.
    for (const made of [ask([...words, '-o', 'old', '--talos-version', 'v1.11']), ask([...words, '-o', 'new'])])
      expect(made.status, made.stderr).toBe(0);
  });

  const cases = Object.entries(PATCHES).flatMap(([what, patches]) =>
    ['old/controlplane.yaml', 'new/worker.yaml'].map((config) => [what, config, patches] as const),
  );
  test.skipIf(talosctl === undefined).each(cases)('machineconfig patch with %s on %s', async (_, config, patches) => {
    const words = [config, ...patches.flatMap((patch) => ['--patch', patch]), '--output'];

    const asked = ask(['machineconfig', 'patch', ...words, 'theirs.yaml']);
    const answered = await runInProcess(['config', 'patch', '--talos', talos, ...words, 'ours.yaml'], root);

    expect(answered.code === 0, `talosctl: ${asked.stderr}\nichor: ${answered.stderr}`).toBe(asked.status === 0);
    if (asked.status === 0) expect(written('ours.yaml')).toBe(written('theirs.yaml'));
  });

  const modes = [['metal', '--strict'], ['metal'], ['cloud'], ['container', '--strict']];
  async function compareVerdicts(file: string, tried = modes.slice(0, 1)): Promise<void> {
    for (const options of tried) {
      const asked = ask(['validate', '--config', file, '--mode', ...options]);
      const answered = await runInProcess(['config', 'validate', file, '--talos', talos, '--mode', ...options], root);

      const said = `${options.join(' ')}\ntalosctl: ${asked.stderr}\nichor: ${answered.stdout}${answered.stderr}`;
      expect(answered.code === 0, said).toBe(asked.status === 0);
      expect(answered.stdout.includes('warning: '), said).toBe(asked.stderr.includes('WARNING: '));
    }
  }

  const configs = Object.entries(SPOILERS).flatMap(([what, patch]) =>
    ['old/controlplane.yaml', 'new/controlplane.yaml', 'new/worker.yaml'].map(
      (config) => [what, config, patch] as const,
    ),
  );
  test.skipIf(talosctl === undefined).each(configs)('validate %s on %s', async (_, config, patch) => {
    const patched = ask(['machineconfig', 'patch', config, '--patch', patch, '--output', 'config.yaml']);
    expect(patched.status, patched.stderr).toBe(0);

    await compareVerdicts('config.yaml', config === 'new/controlplane.yaml' ? modes : undefined);
  });
  test.skipIf(talosctl === undefined).each(Object.entries(TEXTS))('validate %s', async (_, text) => {
    writeFileSync(join(root, 'config.yaml'), text);

    await compareVerdicts('config.yaml');
  });
  test.skipIf(talosctl === undefined)('validate a file that is absent', () => compareVerdicts('absent.yaml'));
});
