/** Comments say the fact in place: who reads them has this repository only. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const FOLDERS = ['src', 'tools', 'bench'];

const sources = FOLDERS.flatMap((folder) =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.(ts|js)$/.test(name) && !name.endsWith('.test.ts') && !name.startsWith('gen/'))
    .map((name) => join(folder, name)),
);

function linesWith(isWrong: (line: string) => boolean): readonly string[] {
  return sources.flatMap((file) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .flatMap((line, index) => (isWrong(line) ? [`${file}:${index + 1}: ${line.trim()}`] : [])),
  );
}

/** Standards are cited by name and number: RFC 9110 §13, PXE 2.1 §2.2. */
test('no source file cites a section or a note that is not in the repository', () => {
  const notes =
    /(?<![\w/.-])(field|stack|netboot|features|kubernetes|catalog|formats|symptoms|proxmox|requirements|talos-\d[a-z-]*)\.md\b/;
  expect(linesWith((line) => /\bFINDINGS\b|(?<![A-Z]{3,} [\d.]+) §[A-Z]?\d/.test(line) || notes.test(line))).toEqual(
    [],
  );
});
