/**
 * Records what Talos makes of odd values and of small documents in unusual YAML (`test/fixtures/talos/odd/<minor>.jsonl`), for where no
 * oracle is built: `node tools/run.js test/conformance/record-odd.ts [MINOR]`.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TALOS_MINORS, type TalosMinor } from '../../src/catalog/versions.ts';
import { documentTable } from '../../src/talos/documents/tables.ts';
import { Draw } from './mutate.ts';
import { rewritten } from './mutate-text.ts';
import { leavesOf, ODD_VALUES } from './odd-values.ts';
import { openOracle } from './oracle.ts';

const VALUES = 500;
const TEXTS = 200;

const asked = process.argv.slice(2);

for (const minor of TALOS_MINORS.filter((one) => asked.length === 0 || asked.includes(one))) {
  const oracle = openOracle(`oracle-${minor}`);
  if (oracle === undefined) throw new Error(`the oracle of ${minor} is not built`);

  const lines: string[] = [];
  for (const config of new Set([...oddValues(minor), ...oddTexts(minor)])) {
    const { stage, text } = await oracle.ask({ op: 'canonicalise', config });
    lines.push(ascii(JSON.stringify({ config, ...(stage === undefined ? { text } : {}) })));
  }

  writeFileSync(join('test', 'fixtures', 'talos', 'odd', `${minor}.jsonl`), `${lines.join('\n')}\n`);
  await oracle.close();
}

function oddValues(minor: TalosMinor): readonly string[] {
  const all = leavesOf(documentTable(minor)).flatMap((leaf) => ODD_VALUES.map((value) => leaf.write(value)));
  const stride = Math.floor(all.length / VALUES);
  return all.filter((_, index) => index % stride === 0);
}

function oddTexts(minor: TalosMinor): readonly string[] {
  const folder = join('test', 'fixtures', 'talos', 'documents', minor);
  const small = readdirSync(folder)
    .toSorted()
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .filter((text) => text.length < 600);
  const draw = new Draw(7);

  return Array.from({ length: TEXTS }, () => rewritten(draw.from(small), small, draw));
}

function ascii(text: string): string {
  return text.replace(/[^\0-\x7e]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
