/** The manual holds together: its links lead somewhere, every page is in an index, and one page leads to all limits. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const ROOT = fileURLToPath(new URL('../', import.meta.url));
const DOCS = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => `docs/${name}`);

function proseOf(page: string): string {
  return readFileSync(join(ROOT, page), 'utf8').replace(/^```[^]*?^```/gm, '');
}

/** As GitHub derives them from headings. */
function anchorsOf(page: string): readonly string[] {
  return [...proseOf(page).matchAll(/^#+ (.*)/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function isBroken(page: string, link: string): boolean {
  const [path = '', anchor] = link.split('#');
  const target = path === '' ? page : join(dirname(page), path);
  return !existsSync(join(ROOT, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor));
}

test('every relative link leads to a file, and to a heading in it', () => {
  const recipes = readdirSync(join(ROOT, 'test/talos'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('README.md'))
    .map((name) => `test/talos/${name}`);
  const pages = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', ...DOCS, ...recipes];
  const broken = pages.flatMap((page) =>
    [...proseOf(page).matchAll(/\]\((?!https?:)([^)\s]+)\)/g)]
      .filter(([, link = '']) => isBroken(page, link))
      .map(([, link]) => `${page}: ${link}`),
  );

  expect(broken).toEqual([]);
});

/** The nearest README.md above a page. The changelog's index lies outside docs/. */
function indexOf(page: string, folder = dirname(page)): string {
  if (folder === 'docs/changelog') return 'CHANGELOG.md';
  const index = join(folder, 'README.md');
  return index !== page && existsSync(join(ROOT, index)) ? index : indexOf(page, dirname(folder));
}

test('every page is listed in its index', () => {
  const missing = DOCS.flatMap((page) => {
    const index = indexOf(page);
    return proseOf(index).includes(`](${relative(dirname(index), page)})`) ? [] : `${index} lacks ${page}`;
  });

  expect(missing).toEqual([]);
});

test('the page of limits links to every section of limits', () => {
  const limits = proseOf('docs/limits.md');
  const pages = DOCS.filter((page) => /^## Limits$/m.test(proseOf(page)));

  expect(pages.filter((page) => !limits.includes(`(${page.replace('docs/', '')}#limits)`))).toEqual([]);
});

test('hidden commands wait with `settle` or `wait_for`, which have a deadline', () => {
  const unbounded = ['README.md', ...DOCS].filter((page) =>
    proseOf(page)
      .match(/^<!-- run\b[^]*?-->/gm)
      ?.some((block) => /(?:^|[;&|] )\s*(?:until|while|sleep) /m.test(block)),
  );

  expect(unbounded).toEqual([]);
});
