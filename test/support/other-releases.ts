/** Builds Ichor with another table of releases: as it was before the newest minor came, or as it will be after the next one. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'rolldown';
import { NEWEST } from '../../src/catalog/versions.ts';

type Edits = Readonly<Record<string, (code: string) => string>>;

async function bundle(input: string, file: string, edits: Edits): Promise<string> {
  const left = new Set(Object.keys(edits));
  const transform = (code: string, id: string): string | undefined => {
    const path = [...left].find((one) => id.endsWith(one)) ?? '';
    const edited = edits[path]?.(code);
    if (edited !== code) left.delete(path);
    return edited;
  };
  await build({
    input: resolve(input),
    platform: 'node',
    resolve: { mainFields: ['module', 'main'] },
    checks: { ineffectiveDynamicImport: false },
    plugins: [{ name: 'other-releases', transform }],
    output: { file, format: 'cjs', codeSplitting: false },
  });
  if (left.size > 0) throw new Error(`the build did not change ${[...left].join(', ')}`);

  return file;
}

/** `expression` makes the new table from `ROWS`. */
function withRows(expression: string): (code: string) => string {
  return (code) =>
    `${code.replace('export const RELEASE_ROWS', 'const ROWS')}\nexport const RELEASE_ROWS = ${expression};`;
}

/** The command line without the row and the document tables of this minor, or any later row. Returns the script to run. */
export async function buildProgramBefore(minor: string, folder: string): Promise<string> {
  await bundle('src/cli/run.ts', join(folder, 'program.cjs'), {
    'catalog/releases.ts': withRows(`ROWS.slice(0, ROWS.findIndex(({ minor }) => minor === '${minor}'))`),
    [`gen/talos/${minor}.ts`]: () => `export const json = '';`,
  });
  writeFileSync(join(folder, 'main.cjs'), `require('./program.cjs').runCommand(process.argv.slice(2));`);
  return join(folder, 'main.cjs');
}

/** The library with `minor` as a copy of the newest one, by the two edits of the recipe in docs/development.md. */
export function buildLibraryWithCopy(minor: string, folder: string): Promise<string> {
  const row = { ...NEWEST, minor, patch: NEWEST.patch.replace(NEWEST.minor, minor) };
  return bundle('src/index.ts', join(folder, 'library.cjs'), {
    'catalog/releases.ts': withRows(`[...ROWS, ${JSON.stringify(row)}]`),
    'documents/table-texts.ts': (code) => `${code}\nTABLE_TEXTS['${minor}'] = TABLE_TEXTS['${NEWEST.minor}'];`,
  });
}
