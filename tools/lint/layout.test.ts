/** The rules that give the code room, as Oxlint runs them. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

function lintAndFix(rule: string, source: string): { readonly fixed: string; readonly report: string } {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-lint-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  const config = {
    jsPlugins: [resolve('tools/lint/plugin.ts')],
    categories: { correctness: 'off' },
    rules: { [`ichor/${rule}`]: 'error' },
  };
  writeFileSync(join(folder, '.oxlintrc.json'), JSON.stringify(config));
  writeFileSync(join(folder, 'sample.js'), source);

  const { stdout } = spawnSync(resolve('node_modules/.bin/oxlint'), ['--fix', '--format', 'unix', 'sample.js'], {
    cwd: folder,
    encoding: 'utf8',
  });

  return { fixed: readFileSync(join(folder, 'sample.js'), 'utf8'), report: stdout };
}

test('the fix separates the steps of a long function, and leaves a short one alone', () => {
  const paragraphs = `function long(nodes) {
  if (nodes === undefined) return [];
  if (nodes.length === 0) return [];

  const names = [];
  for (const node of nodes) {
    names.push(node.name);
  }

  return names;
}
function short(node) {
  if (node === undefined) return '';
  const { name } = node;
  return name;
}
`;

  expect(lintAndFix('paragraphs', paragraphs.replaceAll('\n\n', '\n')).fixed).toBe(paragraphs);
});

test('a packed declaration is refused, but a swap and the start of a list are not', () => {
  const { report } = lintAndFix(
    'no-packed-declarations',
    'let [a, b] = [1, 2];\n[a, b] = [b, a];\nconst [first] = [...new Set([a, b])];\n',
  );

  expect(report.match(/sample\.js:\d+/g)).toEqual(['sample.js:1']);
});
