/** An import names the file and the line of a patch that it cannot use, and shows none of its values. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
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

test.each([
  ['a wrong type in an inline patch', inline(WRONG_TYPE), { file: 'talconfig.yaml', line: 16, field: 'searchDomains' }],
  ['a wrong indent in an inline patch', inline(WRONG_INDENT), { file: 'talconfig.yaml', line: 16, field: 'B' }],
  ['a wrong type in a patch file', inFile(WRONG_TYPE), { file: 'own.yaml', line: 5, field: 'searchDomains' }],
  ['a wrong indent in a patch file', inFile(WRONG_INDENT), { file: 'own.yaml', line: 5, field: 'B' }],
])('%s', async (_, files, { file, line, field }) => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);

  const { code, stderr } = await runInProcess(['import', 'talhelper', '--offline'], folder);

  expect(code).toBe(1);
  expect(stderr).toMatch(new RegExp(`${file}:${line}:\\d+: error: `));
  expect(stderr).toMatch(new RegExp(`^ +> +${line} \\| +${field}:`, 'm'));
  expect(stderr).not.toContain('hunter2');
});
