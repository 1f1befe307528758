import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { TALOS_MINORS } from '../../catalog/versions.ts';
import { contextOfMinor, encodeTyped, readDocuments } from './document.ts';

const FOLDER = new URL('../../../test/fixtures/talos/odd/', import.meta.url);

interface Recorded {
  readonly config: string;
  /** Absent if Talos cannot load the config. */
  readonly text?: string;
}

function recoded(config: string, context: ReturnType<typeof contextOfMinor>): string | undefined {
  try {
    return encodeTyped(readDocuments(config, context), context);
  } catch {
    return undefined;
  }
}

test.each(TALOS_MINORS)('odd values and unusual YAML give the results that were recorded from Talos %s', (minor) => {
  const lines = readFileSync(new URL(`${minor}.jsonl`, FOLDER), 'utf8')
    .trimEnd()
    .split('\n');
  const context = contextOfMinor(minor);

  const wrong = lines
    .map((line): Recorded => JSON.parse(line))
    .filter(({ config, text }) => recoded(config, context) !== text);

  expect(lines.length).toBeGreaterThan(500);
  expect(wrong).toEqual([]);
});
