import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { makeLintConfig, readHouse } from './make-config.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));

const PLUGIN_FILES = ['plugin', 'packed-declarations', 'paragraphs', 'setting-strings'].map(
  (name) => `tools/lint/${name}.ts`,
);

describe('the lint rules of the house', () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'ichor-lint-'));
    for (const file of ['.oxlintrc.json', 'package.json', ...PLUGIN_FILES]) cpSync(join(root, file), join(dir, file));
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function lint(files: Readonly<Record<string, string>>): string {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(dir, name)), { recursive: true });
      writeFileSync(join(dir, name), text);
    }

    const result = spawnSync(join(root, 'node_modules/.bin/oxlint'), ['--format=unix', '.'], {
      cwd: dir,
      encoding: 'utf8',
    });

    return result.stdout + result.stderr;
  }

  it('has a configuration that is what house.json says', () => {
    expect(readFileSync(join(root, '.oxlintrc.json'), 'utf8')).toBe(makeLintConfig(readHouse()));
  });

  it('refuses an import that goes upwards', () => {
    const report = lint({
      'src/pki/ca.ts': "import { run } from '../cli/run.ts';\nexport const x = run;\n",
      'src/cli/run.ts': 'export const run = 1;\n',
    });

    expect(report).toContain('src/pki/ca.ts');
    expect(report).toContain('no-restricted-imports');
  });

  it('refuses it from a deeper folder as well, and a sideways one', () => {
    const report = lint({
      'src/talos-api/resources/disk.ts': "import { a } from '../../kubernetes/port.ts';\nexport const x = a;\n",
      'src/kubernetes/port.ts': 'export const a = 1;\n',
    });

    expect(report).toContain('no-restricted-imports');
  });

  it('keeps the core from subjects and charts, and all others to their entries', () => {
    const using = (path: string): string => `import { a } from '${path}.ts';\nexport const x = a;\n`;

    const report = lint({
      'src/lifecycle/core/plan/wrong.ts': using('../../volumes/index'),
      'src/lifecycle/core/runner/wrong.ts': using('../../../addons/helm/commands'),
      'src/lifecycle/core/runner/right.ts': using('../../../addons/index'),
      'src/lifecycle/config/wrong.ts': using('../network/index'),
      'src/lifecycle/network/wrong.ts': using('../config/steps/change-config'),
      'src/cli/wrong.ts': using('../lifecycle/core/plan/plan'),
      'src/lifecycle/network/right.ts': using('../config/index'),
      'src/cli/right.ts': using('../lifecycle/core/index'),
    });

    expect(report.match(/wrong\.ts.*no-restricted-imports/g)).toHaveLength(5);
    expect(report).not.toContain('right.ts');
  });

  it('lets a subject use only those above it in house.json, so that they form no cycle', () => {
    const subjects = Object.entries(readHouse()).filter(([name]) => name.startsWith('lifecycle/'));

    for (const [index, [, used]] of subjects.entries())
      expect(subjects.slice(0, index).map(([name]) => name)).toEqual(expect.arrayContaining([...used]));
  });

  it('allows an import that goes downwards', () => {
    const report = lint({
      'src/lifecycle/plan.ts': "import { a } from '../spec/model.ts';\nexport const x = a;\n",
      'src/spec/model.ts': 'export const a = 1;\n',
    });

    expect(report).not.toContain('no-restricted-imports');
  });

  // As a namespace the bundler leaves out what nobody uses; zod's own object `z` brings everything along, every language included. The
  // linter's rule for imports cannot tell the two apart.
  it('takes zod as a namespace only', () => {
    const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.ts'),
    );

    const others = sources.filter((name) => {
      const imports = readFileSync(join(root, 'src', name), 'utf8').match(/^import .* from 'zod.*$/gm) ?? [];
      return imports.some((line) => !/^import (type )?\* as z from 'zod';$/.test(line));
    });

    expect(others).toEqual([]);
  });

  it('allows each way to read the clock in base/system.ts only', () => {
    const ways = ['Date.now()', 'Date.now', 'new Date()', 'Date()', 'performance.now()', 'AbortSignal.timeout(1)'];
    const text = ways.map((way, index) => `export const time${index} = ${way};\n`).join('');

    const report = lint({
      'src/app/bare.ts': text,
      'src/base/system.ts': text,
      'src/app/given.ts': 'export const time = new Date(0);\n',
    });

    expect(report.match(/^src[^:]+:\d+(?=.*no-bare-clock)/gm)?.toSorted()).toEqual(
      ways.map((_, index) => `src/app/bare.ts:${index + 1}`),
    );
  });

  it('lets output leave only through the listed exits', () => {
    const ways = [
      'process.stdout.end(text)',
      'context.process.stderr.write(text)',
      'stdout.write(text)',
      'store.journal.append(name, event)',
      'records.update(name, key, change)',
      'replaceFile(path, JSON.stringify(plan))',
      'fetch(url, { body })',
      'request.json(state)',
      "import '../cli/unredacted-output.ts'",
    ];
    const text = ways.map((way) => `${way};\n`).join('');

    const report = lint({ 'src/server/other.ts': text, 'src/server/http.ts': text });

    expect(report.match(/^src[^:]+:\d+(?=.*no-unredacted-output)/gm)?.toSorted()).toEqual(
      ways.map((_, index) => `src/server/other.ts:${index + 1}`),
    );
  });

  it("refuses a test on a setting's strings outside the table of settings", () => {
    const testing = (condition: string): string =>
      `export const x = (one: ConfigDifference, document: string, path: string) => ${condition};\n`;

    const report = lint({
      'src/health/wrong-1.ts': testing("one.document === 'v1alpha1'"),
      'src/health/wrong-2.ts': testing("path.startsWith('provisioning')"),
      'src/health/wrong-3.ts': testing('/^Link/.test(document)'),
      'src/health/wrong-4.ts': "export const x = (path: string) => path === 'machine.type';\n",
      'src/health/right-1.ts': testing('one.document === document && one.path === path'),
      'src/health/right-2.ts': "export const x = (path: string) => path.startsWith('/var');\n",
      'src/talos/settings/right.ts': testing("path === ''"),
    });

    expect(report.match(/wrong-\d\.ts.*no-setting-strings/g)).toHaveLength(4);
    expect(report).not.toMatch(/right.*no-setting-strings/);
  });

  it('refuses a cycle', () => {
    const report = lint({
      'src/spec/a.ts': "import { b } from './b.ts';\nexport const a = () => b;\n",
      'src/spec/b.ts': "import { a } from './a.ts';\nexport const b = () => a;\n",
    });

    expect(report).toContain('no-cycle');
  });

  it('refuses a file of more than 400 lines and a function of more than 60', () => {
    const long = Array.from({ length: 401 }, (_, index) => `export const c${index} = ${index};`).join('\n');
    const body = Array.from({ length: 61 }, (_, index) => `  n += ${index};`).join('\n');
    const report = lint({
      'src/spec/long.ts': `${long}\n`,
      'src/spec/deep.ts': `export function deep(n: number): number {\n${body}\n  return n;\n}\n`,
    });

    expect(report).toContain('max-lines)');
    expect(report).toContain('max-lines-per-function');
  });

  it('refuses `any` and the non-null assertion', () => {
    const report = lint({ 'src/spec/loose.ts': 'export function f(x: any): string {\n  return x!;\n}\n' });

    expect(report).toContain('no-explicit-any');
    expect(report).toContain('no-non-null-assertion');
  });
});
