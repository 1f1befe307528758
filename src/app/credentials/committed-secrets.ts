/** Finds the files that a push would publish with a readable secret. */
import type { GitAnswer } from '../../base/git-history.ts';
import { readableSecrets } from '../../secrets/readable.ts';
import type { Host } from '../environment/host.ts';
import { askGit, type RunGit } from '../project/git-history.ts';

/** Each version costs a call of Git. */
const MAX_VERSIONS = 2000;
const LOG = [
  'log',
  '--format=',
  '-z',
  '--root',
  '--no-renames',
  '--no-textconv',
  '--no-show-signature',
  '--full-history',
];

/** The files that have a readable secret in one of `commits`, which are arguments of `git log`. */
export function committedInClear(host: Host, root: string, commits: readonly string[]): GitAnswer<readonly string[]> {
  return askGit(host, root, (git) => {
    const leaking = versionsIn(git, [...commits, '--']).filter(
      ({ id, file }) => readableSecrets(git('cat-file', 'blob', id) ?? '', { file }).length > 0,
    );
    return [...new Set(leaking.map(({ file }) => file))];
  });
}

/** The files that these commits have added or changed, with the ids of their contents. */
function versionsIn(git: RunGit, commits: readonly string[]): readonly Readonly<Record<'id' | 'file', string>>[] {
  const fields = (git(...LOG, '-m', '--raw', '--no-abbrev', ...commits) ?? '').split('\0');
  const versions = fields.flatMap((field, index) => {
    const id = /:\d{6} 100\d{3} \w+ (\w+) [AMT]$/.exec(field)?.[1];
    return id === undefined ? [] : { id, file: fields[index + 1] ?? '' };
  });
  if (versions.length > MAX_VERSIONS) throw new Error('the history is too long');

  return versions;
}
