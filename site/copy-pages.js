// Copies the manual into pages/, in the form that VitePress reads.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { REPOSITORY, ROOT, sitePath } from './manual.js';

const TARGET = join(ROOT, 'site/pages');
const PAGES = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  ...readdirSync(join(ROOT, 'docs'), { recursive: true })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
];

/** A code block, a hidden block of the guides' tests, or a link. Matching all three at once keeps the links in code as they are. */
const PART = /^```(?<language>\w*).*\n(?<code>[^]*?)^```|^<!--[^]*?-->\n|(?<!!)\[(?<text>[^[\]\n]*)\]\((?<link>[^)\s]+)\)/gm;

rmSync(TARGET, { recursive: true, force: true });
cpSync(join(ROOT, 'docs/pictures'), join(TARGET, 'docs/pictures'), { recursive: true });

for (const page of PAGES) {
  const target = join(TARGET, sitePath(page));
  const text = readFileSync(join(ROOT, page), 'utf8').replace(PART, (...match) => convert(page, match.at(-1)));

  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(target, text);
}

function convert(page, { language, code, text, link }) {
  if (code !== undefined) return `\`\`\`${language}\n${code}\`\`\``;
  if (link === undefined) return '';
  if (/^(?:https?:|#)/.test(link)) return `[${text}](${link})`;

  const path = posix.join(posix.dirname(page), link.split('#')[0]);
  if (PAGES.includes(path)) return `[${text}](${sitePath(link)})`;
  if (!existsSync(join(ROOT, path))) throw new Error(`${page} links to ${link}, which does not exist`);

  return REPOSITORY === undefined ? text : `[${text}](${REPOSITORY}/blob/HEAD/${path})`;
}
