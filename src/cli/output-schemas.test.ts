import { Ajv } from 'ajv';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { runInProcess, GENERATE_QUICKLY } from '../../test/support/cli-in-process.ts';
import { SOUND } from '../../test/support/cluster-file.ts';
import { outputSchemaText } from './output-schemas.ts';

const published = readFileSync(new URL('../../schema/output.schema.json', import.meta.url), 'utf8');
const ajv = new Ajv({ strict: false }).addSchema(JSON.parse(published), 'output');
const folder = mkdtempSync(join(tmpdir(), 'ichor-output-'));
afterAll(() => rmSync(folder, { recursive: true }));
writeFileSync(join(folder, 'cluster.yaml'), SOUND);
writeFileSync(join(folder, 'other.yaml'), SOUND.replace(/^name: .*$/m, 'name: other'));
writeFileSync(join(folder, 'patch.yaml'), 'machine:\n  sysctls: { a.b: "1" }\n');
writeFileSync(join(folder, 'schematic.yaml'), 'customization: {}\n');
writeFileSync(
  join(folder, 'nodes.json'),
  '[{"name":"a","role":"controlplane","ip":"10.0.4.9","mac":"00:23:24:00:00:09"}]',
);

function problemsOf(name: string, output: string): unknown {
  const validate = ajv.getSchema(`output#/definitions/${encodeURIComponent(name)}`);
  if (validate === undefined) throw new Error(`there is no schema of ${name}`);
  return validate(JSON.parse(output)) ? [] : validate.errors;
}

test('the published schema matches the source', () => {
  expect(published).toBe(outputSchemaText());
});

test("the schema of run events requires a known kind and that kind's fields", () => {
  const head = { v: 1, runId: 'r', seq: 1, time: 0 };
  const done = { ...head, kind: 'step-done', evidence: 'it runs', tookMs: 5 };

  expect(problemsOf('apply', JSON.stringify(done))).toEqual([]);
  expect(problemsOf('apply', JSON.stringify({ ...done, tookMs: undefined }))).not.toEqual([]);
  expect(problemsOf('apply', JSON.stringify({ ...done, kind: 'nothing-known' }))).not.toEqual([]);
});

test.each([
  ['init', ['init', '--print']],
  ['check', ['check']],
  ['explain', ['explain', 'intel']],
  ['diff', ['diff', 'cluster.yaml', 'other.yaml']],
  ['config validate', ['config', 'validate', 'patch.yaml']],
  ['config migrate', ['config', 'migrate', 'patch.yaml']],
  ['secrets generate', [...GENERATE_QUICKLY, '--to', 'secrets.yaml']],
  ['secrets check', ['secrets', 'check', 'secrets.yaml']],
  ['image list', ['image', 'list']],
  ['image explain', ['image', 'explain']],
  ['image urls', ['image', 'urls']],
  ['image schematic', ['image', 'schematic']],
  ['image id', ['image', 'id', 'schematic.yaml']],
  ['import nodes', ['import', 'nodes', 'nodes.json']],
  ['export balancer', ['export', 'balancer', '--for', 'haproxy']],
])('the output of `ichor %s` matches its schema', async (name, words) => {
  const { stdout } = await runInProcess([...words, '--output', 'json'], folder, { HOME: folder });

  expect(problemsOf(name, stdout)).toEqual([]);
});

test.each([
  ['a file that is not there', ['plan', 'nowhere.yaml', '-o', 'json'], { code: 'not-found', exit: 1 }],
  ['a flag that does not exist', ['plan', '--output', 'json', '--fiel', 'x'], { code: 'invalid-input', exit: 1 }],
  [
    'a file with errors',
    ['plan', 'patch.yaml', '--output=json'],
    { code: 'invalid-input', message: 'patch.yaml: 7 errors' },
  ],
])('%s is reported as a JSON error', async (_what, words, error) => {
  const { stdout } = await runInProcess(words, folder, { HOME: folder });

  expect(problemsOf('error', stdout)).toEqual([]);
  expect(JSON.parse(stdout)).toMatchObject({ v: 1, error });
});
