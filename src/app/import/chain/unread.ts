/** Names the files with which a repository bootstraps its cluster, and from which the import has taken nothing. */
import { folderOf, isBelow } from '../../../addons/git/held-chart.ts';
import { groupBy } from '../../../base/node-names.ts';
import type { Clone } from './clone.ts';

const IN_FOLDER = /^(.*\/)?[\w.-]*bootstrap[\w-]*\//i;
const SCRIPT = /(^|\/)[^/]*(bootstrap[^/]*\.(sh|bash|py|just|ya?ml|tf)|helmfile[^/]*)$/i;
const INSTALLS_NOTHING = /\.(md|txt|png|svg|css|js|map)$|(^|\/)\.[^/]*$/;

/** A subfolder with more files than this is named in their place. */
const MAX_FILES = 4;
/** A longer list names only the bootstrap folder for all its subfolders. */
const MAX_ENTRIES = 10;
/** It installs nothing by itself, and its release is taken from Git. */
const VALUES_TEMPLATE = /(^|\/)values[^/]*\.gotmpl$/;

/** `used` are the files behind the chain's items. The folder of the cluster file is the import's own subject. */
export function unreadFiles({ paths = [], home }: Clone, used: readonly string[]): readonly string[] {
  const isOwn = (path: string): boolean => IN_FOLDER.test(home) && isBelow(home, path);
  const unread = paths
    .filter((path) => IN_FOLDER.test(path) || SCRIPT.test(path))
    .filter((path) => !used.includes(path) && !isOwn(path) && !INSTALLS_NOTHING.test(path))
    .filter((path) => !VALUES_TEMPLATE.test(path));
  const entries = folded(unread, subfolderOf);
  if (entries.length <= MAX_ENTRIES) return entries;

  return folded(unread, (path) => (subfolderOf(path) === path ? path : `${IN_FOLDER.exec(path)?.[0]}*/`));
}

function folded(paths: readonly string[], groupOf: (path: string) => string): readonly string[] {
  return [...groupBy(paths, groupOf)].flatMap(([folder, files]) =>
    files.length > MAX_FILES ? `${folder} (${files.length} files)` : files,
  );
}

/** The folder directly below the bootstrap folder, or else the file itself. */
function subfolderOf(path: string): string {
  const [top] = IN_FOLDER.exec(path) ?? [];
  if (top === undefined || `${folderOf(path)}/` === top) return path;
  return `${top}${path.slice(top.length).split('/')[0]}/`;
}
