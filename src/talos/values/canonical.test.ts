import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { asciiJson, placed, type Quoting } from '../../../test/support/quoting.ts';
import { readCases } from '../../../test/support/txtar.ts';
import { TALOS_MINORS, type TalosMinor } from '../../catalog/versions.ts';
import { documentOf, encodeDocuments } from '../documents-text.ts';
import { contextOfMinor, encodeTyped, readDocuments } from './document.ts';

const fixtures = new URL('../../../test/fixtures/talos/canonical/', import.meta.url);

function recode(text: string, minor: TalosMinor): string {
  const context = contextOfMinor(minor);
  return encodeTyped(readDocuments(text, context), context);
}

function readOrRefuse(text: string, minor: TalosMinor): string | undefined {
  try {
    return recode(text, minor);
  } catch {
    return undefined;
  }
}

for (const minor of TALOS_MINORS) {
  test(`configs are rewritten byte for byte, or rejected, exactly as in Talos ${minor}`, () => {
    const cases = readCases(readFileSync(new URL(`${minor}.txtar`, fixtures), 'utf8'));

    const wrong = [...cases]
      .filter(([, files]) => readOrRefuse(files.get('input.yaml') ?? '', minor) !== files.get('expected.yaml'))
      .map(([name]) => name);

    expect(cases.size).toBe(31);
    expect(wrong).toEqual([]);
  });

  test(`every string is quoted as in Talos ${minor}, in keys, values and free-form data`, () => {
    const lines = readFileSync(new URL(`quoting-${minor}.jsonl`, fixtures), 'utf8')
      .trimEnd()
      .split('\n');

    const wrong = lines.filter((line) => {
      const { place, word, text }: Quoting = JSON.parse(line);
      const config = placed(place, word);
      // Talos' library rejected these strings when they were passed as ASCII JSON, so use the same encoding here.
      return text === undefined
        ? readOrRefuse(asciiJson(config), minor) !== undefined
        : encodeDocuments([documentOf(config)], minor) !== text;
    });

    expect(lines.length).toBeGreaterThan(400);
    expect(wrong).toEqual([]);
  });
}
