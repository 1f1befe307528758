// What the site knows of the manual. Its Markdown is written for GitHub, and has nothing that only the site understands.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** The workflow sets it. Without it, the site has no links to the repository's other files. */
export const REPOSITORY = process.env.SITE_REPOSITORY;

/** The place of a repository's file on the site. As on GitHub, a README is its folder's page. */
export function sitePath(path) {
  return path.replace(/README\.md(?=#|$)/, 'index.md');
}

/** The sections of docs/README.md in their order. A link may be followed by `: `, and the words under which people look for that page. */
export function readIndex() {
  const sections = readFileSync(join(ROOT, 'docs/README.md'), 'utf8').split(/^#+ /m).slice(1);

  return sections.map((section, index) => ({
    title: index === 0 ? 'Start' : section.split('\n', 1)[0],
    pages: [...section.matchAll(/^(?:-|\d+\.) \[(.+?)\]\((.+?)\)(?:: (.+))?$/gm)].map(([, title, link, keywords]) => ({
      title,
      path: sitePath(posix.join('docs', link)),
      keywords,
    })),
  }));
}
