/**
 * Records the fixtures of one minor with its oracle: `node tools/run.js test/conformance/record-minor.ts 1.15`. A new minor starts with the
 * inputs of the previous one. Add inputs for its new settings, and run this again.
 */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { TALOS_MINORS } from '../../src/catalog/versions.ts';
import { asciiJson, placed } from '../support/quoting.ts';
import { readCases } from '../support/txtar.ts';
import { openOracle, type Oracle } from './oracle.ts';
import { MODES } from './verdicts.ts';

type Files = ReadonlyMap<string, string>;
type Answer = (files: Files) => Promise<Readonly<Record<string, string>>>;

const FIXTURES = join('test', 'fixtures', 'talos');
const ANSWERS = ['result.json', 'expected.yaml', 'canonical.yaml', 'error.txt'];

const minor = TALOS_MINORS.find((one) => one === process.argv[2]);
const opened = minor && openOracle(`oracle-${minor}`);
if (minor === undefined || opened === undefined) throw new Error('name a minor whose oracle is built');

const oracle: Oracle = opened;
const previous = TALOS_MINORS[TALOS_MINORS.indexOf(minor) - 1] ?? minor;

for (const file of filesIn(own('validate/MINOR'))) await recordArchive(file, validated);
for (const file of filesIn(own('patch/MINOR'))) await recordArchive(file, patched);
for (const directory of filesIn(own('generate/MINOR'))) await recordGenerated(directory);
for (const file of filesIn(own('documents/MINOR'))) await recordDocument(file);
await recordArchive(own('canonical/MINOR.txtar'), rewritten);
await recordQuoting(own('canonical/quoting-MINOR.jsonl'));
await oracle.close();

/** The path of this minor's fixture, which is a copy of the previous minor's at first. */
function own(pattern: string): string {
  const path = join(FIXTURES, pattern.replace('MINOR', minor ?? ''));
  if (!existsSync(path)) cpSync(join(FIXTURES, pattern.replace('MINOR', previous)), path, { recursive: true });
  return path;
}

function filesIn(directory: string): readonly string[] {
  return readdirSync(directory).map((name) => join(directory, name));
}

async function recordArchive(path: string, answer: Answer): Promise<void> {
  const archive = readFileSync(path, 'utf8');
  const parts = [archive.slice(0, archive.search(/^-- /m)).replace(`Talos ${previous}`, `Talos ${minor}`)];

  for (const [name, files] of readCases(archive)) {
    const inputs = [...files].filter(([file]) => !ANSWERS.includes(file));
    for (const [file, text] of [...inputs, ...Object.entries(await answer(files))])
      parts.push(`-- ${name}/${file} --\n${text}`);
  }

  writeFileSync(path, parts.join(''));
}

async function validated(files: Files): ReturnType<Answer> {
  const { error, verdicts = {} } = await oracle.ask({
    op: 'validate',
    config: files.get('config.yaml') ?? '',
    modes: MODES,
  });
  if (error !== undefined) return { 'result.json': `${JSON.stringify({ load: error })}\n` };

  const lines = MODES.map((mode) => {
    const first = MODES.find((other) => isDeepStrictEqual(verdicts[other], verdicts[mode]));
    return `  "${mode}": ${JSON.stringify(first === mode ? verdicts[mode] : first)}`;
  });

  return { 'result.json': `{\n${lines.join(',\n')}\n}\n` };
}

async function patched(files: Files): ReturnType<Answer> {
  const patches = [...files].flatMap(([name, text]) => (name.startsWith('patch-') ? text : []));
  const { stage, error, text = '' } = await oracle.ask({ op: 'patch', config: files.get('base.yaml') ?? '', patches });
  return stage === undefined ? { 'expected.yaml': text } : { 'error.txt': `${stage}\n${error}\n` };
}

async function rewritten(files: Files): ReturnType<Answer> {
  const { error, text = '' } = await oracle.ask({ op: 'canonicalise', config: files.get('input.yaml') ?? '' });
  return error === undefined ? { 'expected.yaml': text } : { 'error.txt': `${error}\n` };
}

async function recordDocument(path: string): Promise<void> {
  const { error, text = '' } = await oracle.ask({ op: 'canonicalise', config: readFileSync(path, 'utf8') });
  if (error !== undefined) throw new Error(`Talos does not load ${path}: ${error}`);
  writeFileSync(path, text);
}

async function recordGenerated(directory: string): Promise<void> {
  const inputFile = join(directory, 'input.json');
  const inputText = readFileSync(inputFile, 'utf8').replace(`"contract": "v${previous}"`, `"contract": "v${minor}"`);
  writeFileSync(inputFile, inputText);

  const input = JSON.parse(inputText);
  const secrets = readFileSync(join('test', 'fixtures', 'secrets', input.secrets), 'utf8');
  const { error, controlplane = '', worker = '' } = await oracle.ask({ ...input, op: 'generate', secrets });
  const files =
    error === undefined ? { 'controlplane.yaml': controlplane, 'worker.yaml': worker } : { 'error.txt': `${error}\n` };

  for (const name of ['controlplane.yaml', 'worker.yaml', 'error.txt']) rmSync(join(directory, name), { force: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
}

async function recordQuoting(path: string): Promise<void> {
  const lines: string[] = [];

  for (const line of readFileSync(path, 'utf8').trimEnd().split('\n')) {
    const { place, word } = JSON.parse(line);
    const { text } = await oracle.ask({ op: 'canonicalise', config: asciiJson(placed(place, word)) });
    lines.push(asciiJson({ place, word, text }));
  }

  writeFileSync(path, `${lines.join('\n')}\n`);
}
