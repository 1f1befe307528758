/** Reads a GitOps checkout without the files that Git ignores. They never reach the cluster, and may be huge or belong to another user. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { GitFiles } from '../../addons/git/held-chart.ts';
import { readCheckout } from '../../addons/git/repository.ts';
import type { Host } from '../environment/host.ts';
import { askGit } from './git-history.ts';

const LIST_IGNORED = ['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'];

/** If Git cannot answer, nothing counts as ignored. */
export function readWorkTree(host: Pick<Host, 'cwd' | 'env' | 'checkedOut'>, checkout: string): Promise<GitFiles> {
  const folder = resolve(host.cwd, checkout);
  // A tree of `ichor watch` has only committed files.
  if (host.checkedOut !== undefined) return readCheckout(folder, { isTemporary: true });

  // A repository that merely surrounds the folder, as one of a home directory does, may ignore all of it.
  const answer = askGit(host, checkout, (git) =>
    existsSync(resolve(folder, '.git')) || git('ls-files', '--', '.') ? git(...LIST_IGNORED) : '',
  );
  const ignored = answer.kind === 'known' ? answer.value?.split('\0') : [];

  return readCheckout(folder, { ignored: new Set(ignored?.map((path) => path.replace(/\/$/, ''))) });
}
