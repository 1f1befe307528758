/** `library.md`: what `ichor` and `ichor/sim` export. Signatures and interfaces are cut from the source. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { operations } from '../../src/lifecycle/subjects.ts';
import { EXPORTS, FIELDS, OPERATIONS } from '../../src/reference/library.ts';
import { code, fenced, link, page, table } from './markdown.ts';

export interface Export {
  readonly name: string;
  readonly isType: boolean;
  /** Of a function: its parameters and result. */
  readonly signature: string | undefined;
}

/** `entry` is a file that only re-exports, relative to the working directory. */
export function exportsOf(entry: string): readonly Export[] {
  const statements = readFileSync(entry, 'utf8').matchAll(/^export (type )?\{([^}]*)\} from '(.*)';/gm);
  return [...statements].flatMap(([, allTypes, list = '', file = '']) => {
    const source = readFileSync(join(dirname(entry), file), 'utf8');
    return [...list.matchAll(/(type )?(\w+)(?: as (\w+))?/g)].map(([, type, own = '', name = own]) => {
      const found = new RegExp(
        `^export (?:async )?function ${own}(\\([^]*?) \\{\\n(?<=^(?:export|\\)|\\}).*\\n)`,
        'm',
      ).exec(source);
      const signature = found?.[1]?.replaceAll(/\s+/g, ' ').replace('( ', '(').replace(/,? \)/, ')');
      return { name, isType: (allTypes ?? type) !== undefined, signature };
    });
  });
}

export function libraryPage(): string {
  return page(
    'The library',
    "`import 'ichor'` runs the same operations as the command line, with the same checks. [The guide](../guide/library.md) has an example, and the package has the full TypeScript types. This page omits their `readonly` modifiers.",
    '## ichor',
    exportTables('src/index.ts'),
    'Values have more fields than this page lists. Any release may change those.',
    '## Cluster files, configs and images',
    declarationsIn('src/spec/public-cluster.ts', 'src/app/library/files.ts'),
    fieldTable(FIELDS),
    '## An open cluster',
    declarationsIn('src/app/library/cluster.ts', 'src/app/library/results.ts'),
    '## Operations',
    'Pass one to `cluster.plan` or `cluster.run`.',
    table(
      ['`operations.`', 'Does the same as'],
      Object.keys(operations).map((name) => {
        const [parameters = '', command] = OPERATIONS[name] ?? [];
        return [
          code(`${name}(${parameters})`),
          command === undefined
            ? ''
            : link(`ichor ${command.replace(/ --.*/, '')}`, code(`ichor ${command}`), 'commands.md'),
        ];
      }),
    ),
    '## ichor/sim',
    'Simulated Talos machines, for the tests of other programs.',
    exportTables('src/sim/index.ts'),
    declarationsIn('src/sim/public-types.ts'),
  );
}

/** The exported types of these files, with their comments. */
function declarationsIn(...files: readonly string[]): string {
  const declarations = files.flatMap(
    (file) =>
      readFileSync(file, 'utf8').match(
        /^(?:\/\*\*.*\*\/\n)?export (?:interface [^]*?^\}|type [^]*?;(?=\n\n|\n(?![^])))/gm,
      ) ?? [],
  );

  return fenced('ts', [declarations.join('\n\n').replaceAll(/^export |\breadonly /gm, '')]);
}

function fieldTable(fields: Readonly<Record<string, string>>): string {
  return table(
    ['Type', 'Fields'],
    Object.entries(fields).map(([name, shape]) => [code(name), code(shape)]),
  );
}

function exportTables(entry: string): readonly string[] {
  const all = exportsOf(entry);
  const values = all.filter(({ isType }) => !isType);

  return [
    table(
      ['Export', 'What it is'],
      values.map(({ name, signature = '' }) => [code(`${name}${signature}`), EXPORTS[name] ?? '']),
    ),
    `Types: ${all
      .filter(({ isType }) => isType)
      .map(({ name }) => code(name))
      .join(', ')}.`,
  ];
}
