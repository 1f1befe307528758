/**
 * Writes `.oxlintrc.json` from `house.json`: one `no-restricted-imports` override per module and per folder of `lifecycle/`, so that
 * imports go one way. `npm run lint` compares the file with this output, so that neither can drift from the other.
 */
import { readFileSync, writeFileSync } from 'node:fs';

interface Override {
  readonly files: readonly string[];
  readonly rules: Readonly<Record<string, unknown>>;
}

interface Pattern {
  readonly regex: string;
  readonly message: string;
}

const root = new URL('../../', import.meta.url);

export function makeLintConfig(house: Readonly<Record<string, readonly string[]>>): string {
  const overrides: Override[] = Object.keys(house).map((module) => ({
    files: [`src/${module}/**/*.ts`],
    // Only the last override that fits a file counts: a folder of a module repeats the module's own pattern.
    rules: {
      'no-restricted-imports': ['error', { patterns: [...patternsOf(module, house), ...entryPatterns(module, house)] }],
    },
  }));

  // Tests of every module may import the simulator, which replaces the real machines.
  overrides.push({
    files: ['**/*.test.ts', 'test/**', 'tools/**', 'bench/**'],
    rules: {
      'no-restricted-imports': 'off',
      'no-console': 'off',
      'max-lines': ['error', { max: 600, skipBlankLines: true, skipComments: true }],
    },
  });
  overrides.push({ files: ['src/gen/**'], rules: { 'max-lines': 'off' } });
  overrides.push(
    { files: ['src/**'], rules: { 'ichor/no-bare-clock': 'error', 'ichor/no-unredacted-output': 'error' } },
    { files: [...exitFiles(), '**/*.test.ts'], rules: { 'ichor/no-unredacted-output': 'off' } },
    { files: ['src/**'], rules: { 'ichor/no-setting-strings': 'error' } },
    { files: ['src/talos/settings/**', '**/*.test.ts'], rules: { 'ichor/no-setting-strings': 'off' } },
    { files: ['src/base/system.ts', '**/*.test.ts'], rules: { 'ichor/no-bare-clock': 'off' } },
  );
  const config = {
    $schema: './node_modules/oxlint/configuration_schema.json',
    plugins: ['typescript', 'import', 'unicorn', 'oxc'],
    jsPlugins: ['./tools/lint/plugin.ts'],
    categories: { correctness: 'error' },
    ignorePatterns: ['src/gen/**', 'dist/**', 'test/fixtures/**', 'test/golden/**', 'tools/lint/fixtures/**'],
    rules: {
      'import/no-cycle': 'error',
      'max-lines': ['error', { max: 400, skipBlankLines: true, skipComments: true }],
      'max-lines-per-function': ['error', { max: 60, skipBlankLines: true, skipComments: true }],
      // The worst value in the tree. Lower it when that function is rewritten.
      complexity: ['error', { max: 36 }],
      'max-depth': ['error', 4],
      'max-params': ['error', { max: 4 }],
      'no-console': 'error',
      'ichor/no-packed-declarations': 'error',
      'ichor/paragraphs': 'error',
      'typescript/no-explicit-any': 'error',
      'typescript/no-non-null-assertion': 'error',
      'typescript/no-floating-promises': 'error',
      'typescript/consistent-type-imports': 'error',
    },
    overrides: [
      { files: ['**/*.test.ts', 'test/**', 'bench/**'], rules: { 'max-lines-per-function': 'off' } },
      ...overrides,
    ],
  };

  return `${JSON.stringify(config, null, 2)}\n`;
}

/** The files that may write output themselves, and the stores behind them. */
function exitFiles(): readonly string[] {
  const groups: Record<string, object> = JSON.parse(readFileSync(new URL('tools/lint/exits.json', root), 'utf8'));
  return [...Object.values(groups).flatMap(Object.keys), 'src/store/**', 'src/app/environment/shared-store.ts'];
}

function patternsOf(module: string, house: Readonly<Record<string, readonly string[]>>): readonly Pattern[] {
  const parent = parentOf(module);
  const siblings = Object.keys(house).filter((other) => parentOf(other) === parent);
  const allowed = house[module] ?? [];
  const forbidden = siblings.filter((other) => other !== module && !allowed.includes(other));
  const own = {
    regex: `^(\\.\\./)+(${forbidden.map(lastPart).join('|')})/`,
    message: `${module}/ may import only: ${allowed.join(', ') || 'no other module'} (tools/lint/house.json).`,
  };

  return [...(parent === undefined ? [] : patternsOf(parent, house)), ...(forbidden.length === 0 ? [] : [own])];
}

/** A subject of `lifecycle/` is imported only through its index.ts. Outside `lifecycle/`, that goes for the core too. */
function entryPatterns(module: string, house: Readonly<Record<string, readonly string[]>>): readonly Pattern[] {
  const subjects = Object.keys(house).filter((other) => parentOf(other) === 'lifecycle' && other !== module);
  const folders = module.startsWith('lifecycle')
    ? `^(\\.\\.?/)+(${subjects
        .map(lastPart)
        .filter((name) => name !== 'core')
        .join('|')})/`
    : '/lifecycle/[^/]+/';
  const entry = { regex: `${folders}${NOT_INDEX}`, message: 'Import the index.ts of that folder.' };

  return module === 'lifecycle/core' ? [entry, NO_CHARTS] : [entry];
}

/** Oxlint's expressions have no look-ahead: this is any name that does not begin with "index". */
const NOT_INDEX = '([^i]|i[^n]|in[^d])';

const NO_CHARTS: Pattern = {
  regex: `^(\\.\\./)+addons/${NOT_INDEX}`,
  message: 'The core knows no charts: import addons/index.ts, or put this code into lifecycle/add-ons/.',
};

function parentOf(module: string): string | undefined {
  return module.includes('/') ? module.slice(0, module.lastIndexOf('/')) : undefined;
}

function lastPart(module: string): string {
  return module.slice(module.lastIndexOf('/') + 1);
}

export function readHouse(): Readonly<Record<string, readonly string[]>> {
  return JSON.parse(readFileSync(new URL('tools/lint/house.json', root), 'utf8'));
}

if (process.argv[1]?.endsWith('make-config.ts')) {
  writeFileSync(new URL('.oxlintrc.json', root), makeLintConfig(readHouse()));
}
