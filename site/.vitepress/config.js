import { defineConfig } from 'vitepress';
import { readIndex, REPOSITORY } from '../manual.js';
import { SEARCH_OPTIONS } from '../search.js';

const INDEX = readIndex();

export default defineConfig({
  title: 'Ichor',
  description: 'Talos Linux clusters from one file',
  base: process.env.SITE_BASE ?? '/',
  srcDir: 'pages',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: { anchor: { slugify: githubSlug }, attrs: { disable: true }, config: (markdown) => markdown.use(renderLikeGitHub).use(labelCells) },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'Cluster file', link: '/docs/reference/cluster-file' },
      { text: 'Commands', link: '/docs/reference/commands' },
    ],
    sidebar: INDEX.map(({ title, pages }) => ({
      text: title,
      collapsed: false,
      items: pages.map((page) => ({ text: page.title, link: `/${page.path.replace(/(?:index)?\.md$/, '')}` })),
    })),
    outline: [2, 3],
    socialLinks: REPOSITORY === undefined ? [] : [{ icon: 'github', link: REPOSITORY }],
    search: { provider: 'local', options: { _render: renderForSearch, miniSearch: { searchOptions: SEARCH_OPTIONS } } },
  },
});

/** The manual's links use GitHub's anchors. */
function githubSlug(title) {
  return title
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
}

/** VitePress compiles each page as a Vue template, in which `{{ … }}` and `<name>` would be code. The manual's only HTML is `<br>`. */
function renderLikeGitHub(markdown) {
  const { rules } = markdown.renderer;

  // `user@host` in a sentence is a login, and no mail address.
  markdown.linkify.set({ fuzzyEmail: false });

  for (const kind of ['text', 'code_inline']) {
    const render = rules[kind];

    rules[kind] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }

  rules.html_inline = (tokens, index) => {
    const { content } = tokens[index];

    return content === '<br>' || content === '&ZeroWidthSpace;' ? content : markdown.utils.escapeHtml(content);
  };
}

/** Gives each cell its column's heading, which a phone shows beside it. */
function labelCells(markdown) {
  markdown.core.ruler.push('label-cells', ({ tokens }) => {
    let headings = [];
    let column = 0;

    for (const [index, token] of tokens.entries()) {
      if (token.type === 'thead_open') headings = [];
      else if (token.type === 'tr_open') column = 0;
      else if (token.type === 'th_open') headings.push(tokens[index + 1].children.map(({ content }) => content).join(''));
      else if (token.type === 'td_open') token.attrSet('data-label', headings[column++]);
    }
  });
}

/** Adds the index's words for a page to its title, so that "PVC" finds the guide to volumes. */
function renderForSearch(source, env, markdown) {
  const { keywords } = INDEX.flatMap(({ pages }) => pages).find(({ path }) => path === env.relativePath) ?? {};
  const html = markdown.render(source, env);

  return keywords === undefined ? html : html.replace(/(<h1.*?>.*?) ?(?=<a class="header-anchor")/, `$1 (${keywords}) `);
}
