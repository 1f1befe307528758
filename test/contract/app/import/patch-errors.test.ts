/** An import names the file and the line of a patch that it cannot use, and shows none of its values. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runInProcess } from '../../../support/cli-in-process.ts';

const TALCONFIG = `clusterName: home
talosVersion: v1.13.9
kubernetesVersion: v1.36.3
endpoint: https://10.0.4.11:6443
nodes:
  - { hostname: cp-1, ipAddress: 10.0.4.11, controlPlane: true, installDisk: /dev/sda }
patches:
  # The first patch is sound.
  - |-
    machine:
      sysctls: { vm.swappiness: "1" }
`;
const WRONG_TYPE = ['machine:', '  env: { TOKEN: hunter2hunter2 }', '  network:', '    searchDomains: hunter2.lan'];
const WRONG_INDENT = ['machine:', '  env:', '      A: hunter2hunter2', '    B: b'];

function inline(lines: readonly string[]) {
  return { 'talconfig.yaml': `${TALCONFIG}  - |-\n${lines.map((line) => `    ${line}\n`).join('')}` };
}

function inFile(lines: readonly string[]) {
  return { 'talconfig.yaml': `${TALCONFIG}  - "@./own.yaml"\n`, 'own.yaml': `# Ours.\n${lines.join('\n')}\n` };
}

function importFrom(files: Record<string, string>, ...words: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }

  return runInProcess(['import', ...words, '--offline'], folder);
}

test.each([
  ['a wrong type in an inline patch', inline(WRONG_TYPE), { file: 'talconfig.yaml', line: 16, field: 'searchDomains' }],
  ['a wrong indent in an inline patch', inline(WRONG_INDENT), { file: 'talconfig.yaml', line: 16, field: 'B' }],
  ['a wrong type in a patch file', inFile(WRONG_TYPE), { file: 'own.yaml', line: 5, field: 'searchDomains' }],
  ['a wrong indent in a patch file', inFile(WRONG_INDENT), { file: 'own.yaml', line: 5, field: 'B' }],
])('%s', async (_, files, { file, line, field }) => {
  const { code, stderr } = await importFrom(files, 'talhelper');

  expect(code).toBe(1);
  expect(stderr).toMatch(new RegExp(`${file}:${line}:\\d+: error: `));
  expect(stderr).toMatch(new RegExp(`^ +> +${line} \\| +${field}:`, 'm'));
  expect(stderr).not.toContain('hunter2');
});

const TOPF = `clusterName: home
clusterEndpoint: https://10.0.4.11:6443
talosVersion: v1.13.9
kubernetesVersion: v1.36.3
nodes:
  - { host: cp-1, ip: 10.0.4.11, role: control-plane }
`;
const CONFIG_END =
  '  type: controlplane\n  token: a.b\ncluster: { controlPlane: { endpoint: "https://10.0.4.11:6443" } }\n';

describe.each(['{ TOKEN:hunter2hunter2 }', '{ TOKEN: a,hunter2hunter2 }', '{ TOKEN: &hunter2hunter2 }'])(
  'the value that YAML loses in %s is refused',
  (map) => {
    const lines = ['machine:', `  env: ${map}`];
    const patch = `${lines.join('\n')}\n`;

    test.each([
      ['an inline patch', inline(lines), ['talhelper'], 'talconfig.yaml:14:'],
      ['a patch file', inFile(lines), ['talhelper'], 'own.yaml:3:'],
      [
        'talconfig.yaml',
        { 'talconfig.yaml': `${TALCONFIG}worker: { nodeAnnotations: ${map} }\n` },
        ['talhelper'],
        ':12:',
      ],
      ['a patch of topf', { 'topf.yaml': TOPF, 'all/own.yaml': patch }, ['topf'], 'own.yaml:2:'],
      ['a machine config', { 'cp-1.yaml': `${patch}${CONFIG_END}` }, ['talosctl', '.'], 'line 2: '],
    ])('in %s', async (_, files, words, place) => {
      const { code, stdout, stderr } = await importFrom(files, ...words);

      expect([code, stderr]).toEqual([1, expect.stringContaining(place)]);
      expect(stdout + stderr).not.toContain('hunter2');
    });
  },
);
