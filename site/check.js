// Checks the built site: its links, its sidebar and its search.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import MiniSearch from 'minisearch';
import { readIndex, ROOT } from './manual.js';
import { SEARCH_OPTIONS } from './search.js';

const BUILT = join(ROOT, 'site/.vitepress/dist');
const BASE = process.env.SITE_BASE ?? '/';

/** What a newcomer types, and the guide that must be among the first three results. */
const SEARCHES = {
  PVC: 'first-volume',
  upgrade: 'upgrade',
  'start over': 'rebuild',
  ingress: 'https',
  backup: 'backup',
  'how do I add a node': 'add-node',
  'node not ready': 'doctor',
  NotReady: 'doctor',
  'remove a worker': 'nodes',
  metallb: 'first-repository',
  nvidia: 'hardware-and-features',
  'migrate from talhelper': 'take-over',
  kubeconfig: 'first-cluster',
};

test('every link leads to a page, and to an anchor in it', () => {
  const names = readdirSync(BUILT, { recursive: true }).filter((name) => name.endsWith('.html'));
  const pages = new Map(names.map((name) => [BASE + name, readFileSync(join(BUILT, name), 'utf8')]));
  const broken = [];

  for (const [page, html] of pages)
    for (const [, link] of html.matchAll(/<a [^>]*?href="(?!https?:)([^"]+)"/g)) {
      const { pathname, hash } = new URL(link, `https://site.test${page}`);
      const target = pages.get(pathname.replace(/\/$/, '/index.html'));

      if (target === undefined || (hash !== '' && !target.includes(`id="${hash.slice(1)}"`))) broken.push(`${page}: ${link}`);
    }

  assert.deepEqual(broken, []);
});

test('the sidebar has every guide', () => {
  const listed = readIndex().flatMap(({ pages }) => pages.map(({ path }) => path));
  const missing = readdirSync(join(ROOT, 'docs/guide')).filter((name) => !listed.includes(`docs/guide/${name}`));

  assert.deepEqual(missing, []);
});

const index = await loadSearchIndex();

for (const [query, guide] of Object.entries(SEARCHES))
  test(`"${query}" finds ${guide}.md`, () => {
    const found = index.search(query).slice(0, 3).map(({ id }) => id);

    assert.ok(found.some((id) => id.includes(`/docs/guide/${guide}.html`)), `the first results are ${found.join(', ')}`);
  });

/** The fields and the first options are those of VitePress' search box. */
async function loadSearchIndex() {
  const chunks = join(BUILT, 'assets/chunks');
  const name = readdirSync(chunks).find((chunk) => chunk.startsWith('@localSearchIndex'));
  const { default: json } = await import(pathToFileURL(join(chunks, name)).href);

  return MiniSearch.loadJSON(json, {
    fields: ['title', 'titles', 'text'],
    storeFields: ['title', 'titles'],
    searchOptions: { fuzzy: 0.2, prefix: true, boost: { title: 4, text: 2, titles: 1 }, ...SEARCH_OPTIONS },
  });
}
