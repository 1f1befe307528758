import * as fc from 'fast-check';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { load, SOUND } from '../../test/support/cluster-file.ts';
import { runInProcess } from '../../test/support/cli-in-process.ts';
import { maskedLayer, maskedPatch } from './excerpt.ts';
import type { Finding } from './finding.ts';

type Files = Record<string, string>;

const indented = (text: string, margin: string) => text.replaceAll(/^(?=.)/gm, margin);

/** The same patch in each place where a cluster file can have one. */
const PLACES = {
  file: (patch: string): Files => ({ 'cluster.yaml': `${SOUND}\npatches: ["@p.yaml"]\n`, 'p.yaml': patch }),
  inline: (patch: string): Files => ({
    'cluster.yaml': `${SOUND}\npatches:\n  - ${indented(patch, '    ').trimStart()}`,
  }),
  text: (patch: string): Files => ({ 'cluster.yaml': `${SOUND}\npatches:\n  - |\n${indented(patch, '    ')}` }),
  base: (patch: string): Files => ({
    'cluster.yaml': `${SOUND}\nextends: base.yaml\n`,
    'base.yaml': `patches:\n- ${indented(patch, '  ').trimStart()}`,
  }),
  'given as the cluster file': (patch: string): Files => ({ 'cluster.yaml': patch }),
};

async function findingsOf(files: Files): Promise<readonly Finding[]> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-excerpt-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const { stdout, stderr } = await runInProcess(['check', '-o', 'json'], folder);
  rmSync(folder, { recursive: true });

  expect(stderr).not.toContain('CANARY');
  return JSON.parse(stdout).findings;
}

const login = (lines: string) =>
  `machine:\n  registries:\n    config:\n      ghcr.io:\n        auth:\n${indented(lines, '          ')}\n`;

/** Valid YAML, in which the password is no value. */
const LOST_VALUES = [
  login('{ password: a,CANARY }'),
  login('{ password:CANARY }'),
  login('password: &CANARY\nusername: me'),
  login('password: #CANARY\nusername: me'),
  'machine:\n  env: { TOKEN:CANARY }\n',
];

const MISTAKES = [
  login('password: CANARY\n  username: me'),
  login('password: CANARY\nusernme: me'),
  login('pasword: CANARY'),
  login('# password: CANARY\nusernme: me'),
  login('username: me\npassword:CANARY'),
  ...['*CANARY', '!CANARY', '!!CANARY', '!a!CANARY', '!CANARY x', '|CANARY', '>CANARY', '@CANARY', '%CANARY'].map(
    (value) => login(`password: ${value}`),
  ),
  ...['"CANARY', '"\\qCANARY"', '"\\UCANARY12"', "'a'CANARY", 'CANARY: x', '[CANARY', ']CANARY', '{CANARY}'].map(
    (value) => login(`password: ${value}\nusername: me`),
  ),
  login('password: *CANARY\nusername: ${ichor.node}'),
  ...LOST_VALUES,
  'machine:\n  kubelet:\n    pasword: CANARY\n',
  'apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: nut\nconfigFiles:\n  - content: |\n      MONITOR ups 1 mon CANARY secondary\n    mountpath: /a\n',
  'machine:\n  files:\n    - content: |\n        first\n   MONITOR ups CANARY\n',
];

test.each(['file', 'inline', 'text'] as const)(
  'a value that YAML loses is an error on any Talos: %s',
  async (place) => {
    for (const patch of LOST_VALUES) {
      const files = PLACES[place](patch);
      const text = files['cluster.yaml']?.replace(/^talos: .*/m, 'talos: v1.14.99') ?? '';

      const findings = await findingsOf({ ...files, 'cluster.yaml': text });

      expect
        .soft(
          findings.map(({ severity }) => severity),
          patch,
        )
        .toContain('error');
      expect.soft(JSON.stringify(findings), patch).not.toContain('CANARY');
    }
  },
);

test.each([
  'machine:\n  sysctls: { kernel.keys.maxkeys: }\n',
  'machine:\n  sysctls: { "kernel.keys.maxkeys":"200", }\n',
  'machine:\n  sysctls: &unused { kernel.keys.maxkeys: &count "200" }\n',
  'machine:\n  sysctls: #later\n  env:\n    TOKEN: # later\n',
  'machine:\n  sysctls: &none\n  sysfs: *none\n',
])('an empty value, a comment or an anchor that loses nothing is no error: %j', async (patch) => {
  const findings = await findingsOf(PLACES.file(patch));

  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test.each(Object.entries(PLACES))('no finding quotes a secret of a faulty patch: %s', async (_, place) => {
  for (const patch of MISTAKES) {
    const findings = await findingsOf(place(patch));

    expect
      .soft(
        findings.some(({ severity }) => severity === 'error'),
        patch,
      )
      .toBe(true);
    expect.soft(JSON.stringify(findings), patch).not.toContain('CANARY');
  }
});

test.each([
  'AGE-SECRET-KEY-CANARY\n',
  'TOKEN=CANARY\nOTHER=CANARY\n',
  'apiVersion: v1\nkind: Secret\nstringData: { a: CANARY }\n',
  'trustdinfo: { token: CANARY }\ncerts: {}\n',
  '{"token": "CANARY"}',
])('a file that is no cluster file shows no value: %j', async (text) => {
  expect(JSON.stringify(await findingsOf({ 'cluster.yaml': text }))).not.toContain('CANARY');
});

test.each(['file', 'inline', 'text'] as const)('an unknown tag is an error at its position: %s', async (place) => {
  const files = PLACES[place](login('password: !CANARY'));

  const error = (await findingsOf(files)).find(({ severity }) => severity === 'error');
  const { where = { file: '', line: 0, column: 0 }, frame = '' } = error ?? {};

  expect(files[where.file]?.split('\n')[where.line - 1]?.slice(where.column - 1)).toBe('!CANARY');
  const [line = '', caret = ''] = frame.split('\n').slice(2);
  expect(line.slice(caret.indexOf('^') - 10)).toBe('password: (hidden)');
});

test('keys, public values and the other lines of the cluster file stay readable', () => {
  const patch = 'machine:\n  sysctls: { kernel.keys.maxkeys: "200" }\n  env: { A: secret }\n';
  const shown = patch.replace('secret', '\uFFFF'.repeat(6));

  expect(maskedPatch(patch, true)).toBe(shown);
  for (const place of [PLACES.inline, PLACES.text])
    expect(maskedLayer(`${place(patch)['cluster.yaml']}notes: a\n`, true)).toBe(
      `${place(shown)['cluster.yaml']}notes: a\n`,
    );
});

test('masking keeps every line and column', async () => {
  const pieces = fc.constantFrom(
    'a',
    ': ',
    '\n',
    '\r\n',
    ' ',
    '- ',
    '|',
    '"',
    '{',
    '}',
    '#',
    '\uFEFF',
    '\u0002',
    '---',
    'patches:',
  );

  await fc.assert(
    fc.property(fc.array(pieces, { maxLength: 30 }), (parts) => {
      const text = `ichor: 1\n${parts.join('')}`;
      const lengths = (whole: string) => whole.split('\n').map(({ length }) => length);

      for (const mask of [maskedLayer, maskedPatch]) expect(lengths(mask(text, true))).toEqual(lengths(text));
    }),
    { seed: 1, numRuns: 500 },
  );
});

test.each([
  'variables: { CF_API: CANARY }',
  'variables:\n  CF_API: CANARY',
  'variables:\n  CF_API: { env: [CANARY] }',
  'variables: CF_API=CANARY',
  'variables:\n- CF_API=CANARY',
  'backup: { to: "s3://b", s3: { secret_key: CANARY } }',
  'backup: { to: "s3://b", s3: "id:CANARY" }',
  'backup:\n  maxage: CANARY',
  'webhook: https://example.org/CANARY',
  'webhook:\n  url: CANARY\n  other: CANARY',
  'webhook:\n- CANARY',
  '"webhook": |\n  CANARY',
  '# https://example.org/CANARY\nscheduling: maybe # CANARY\n#CANARY',
  'scheduling: [ # CANARY',
])('no finding quotes what may be a secret in the cluster file: %j', async (lines) => {
  const findings = await findingsOf({ 'cluster.yaml': `${SOUND}\n${lines}\n` });

  expect(findings.map(({ severity }) => severity)).toContain('error');
  expect(JSON.stringify(findings)).not.toContain('CANARY');
});

test.each([
  'machine:\n  env: PASSWORD:CANARY\n',
  'machine:\n  env: [DB=CANARY]\n',
  'machine:\n  env: { D: 2027-01-09, TOKEN: CANARY }\n',
  login('username: me\npassword: [CANARY]'),
  login('username: me\npassword: &first CANARY'),
])('a secret of the wrong type, or after an anchor, is an error on a new patch release: %j', async (patch) => {
  const files = PLACES.file(patch);
  const text = files['cluster.yaml']?.replace(/^talos: .*/m, 'talos: v1.14.99') ?? '';

  const findings = await findingsOf({ ...files, 'cluster.yaml': text });

  expect(findings.map(({ severity }) => severity)).toContain('error');
  expect(JSON.stringify(findings)).not.toContain('CANARY');
});

const volumeKey = (text: string): string =>
  `volumes:\n  vault:\n    disk: system\n    size: 1GB\n    encryption:\n      provider: luks2\n      keys:\n        - slot: 0\n          ${text}\n`;

test.each([
  'variables: { T:CANARY }\n',
  ...['*CANARY', '!CANARY', '"CANARY', '@CANARY', 'CANARY: x', 'CANARY\n  T: CANARY'].map(
    (value) => `variables:\n  T: ${value}\n`,
  ),
  'variables:\n\tT: CANARY\n',
  'backup:\n  to: s3://b/h\n  s3:\n    sk: "CANARY\n',
  'backup:\n  to: s3://b/h\n  s3:\n    secretAccessKey: { CANARY }\n',
  ...['&CANARY rest', 'a,CANARY'].map((value) => volumeKey(`static: { passphrase: ${value} }`)),
  volumeKey('static: { passphrase:CANARY }'),
  'features: { tailscale: { key: CANARY } }\n',
])('a secret that breaks the cluster file is not shown: %j', async (text) => {
  const { findings } = await load(`${SOUND}${text}`);

  expect(findings.some(({ severity }) => severity === 'error')).toBe(true);
  expect(JSON.stringify(findings)).not.toContain('CANARY');
});
