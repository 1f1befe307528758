/** Finds the secrets that the commits of a clone have in the clear. Encrypting a file does not take them out of its history. */
import { basename, dirname, resolve } from 'node:path';
import type { GitAnswer } from '../../base/git-history.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { bundleSecretAt, listSecrets, readableSecrets } from '../../secrets/readable.ts';
import { writtenObjects } from '../../secrets/written-values.ts';
import type { Finding } from '../../spec/finding.ts';
import { SECRET_NAMES } from '../../talos/secrets-bundle.ts';
import type { Host } from '../environment/host.ts';
import { askGit, type RunGit } from '../project/git-history.ts';
import { findRepositoryRoot, realPathOf } from '../project/repository.ts';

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

/** Names what to rotate: the secrets that any commit has in the clear, and that `plain`, the file's content, still uses. */
export function leakFindings(host: Host, file: string, plain: string): readonly Finding[] {
  const path = realPathOf(resolve(host.cwd, file));
  const root = findRepositoryRoot(dirname(path));
  if (root === undefined) return [];
  const objects = writtenObjects(plain);
  const isBundle = objects[0]?.kind === 'bundle';
  // A retired key has been rotated already.
  const inUse = objects.flatMap(({ values }) => values).filter(({ path: [top] }) => !isBundle || top !== 'ichor');
  const answer = askGit(host, root, (git) => {
    // A bundle is often renamed when it is encrypted.
    const others = (isBundle && git(...LOG, '--all', '--name-only', '-Strustdinfo')) || '';
    const versions = versionsIn(git, ['--all', '--', path, ...others.split('\0').filter(Boolean)]);
    const readable = new Set(versions.flatMap(({ id }) => readableValues(git('cat-file', 'blob', id) ?? '')));
    const keys = inUse.filter(({ text }) => readable.has(text)).map((value) => value.path.join('.'));
    if (keys.length === 0 && git('rev-parse', '--is-shallow-repository') === 'true')
      throw new Error('the clone is shallow');
    return keys;
  });
  if (answer.kind === 'known') return answer.value.length === 0 ? [] : [leakFinding(file, answer.value, isBundle)];
  const message = `Ichor could not check whether ${basename(file)} was ever committed in the clear: ${answer.why}`;
  return [{ ...byRule('history-not-checked'), message, hint: 'If it was, rotate its secrets.' }];
}

/** The files that have a readable secret in one of `commits`, which are arguments of `git log`. */
export function committedInClear(host: Host, root: string, commits: readonly string[]): GitAnswer<readonly string[]> {
  return askGit(host, root, (git) => {
    const leaking = versionsIn(git, [...commits, '--']).filter(
      ({ id, file }) => readableSecrets(git('cat-file', 'blob', id) ?? '', { file }).length > 0,
    );
    return [...new Set(leaking.map(({ file }) => file))];
  });
}

function leakFinding(file: string, keys: readonly string[], isBundle: boolean): Finding {
  const names = isBundle ? SECRET_NAMES.filter((name) => keys.some((key) => bundleSecretAt(key) === name)) : [];
  const commands = (names.length === SECRET_NAMES.length ? ['all'] : names).map((name) => `\`ichor rotate ${name}\``);
  const cure = isBundle ? `Once the file is encrypted, run ${commands.join(', ')}` : 'Replace each with a new value';
  return {
    ...byRule('secret-in-history'),
    message: `Git's history has these secrets of ${file} in the clear: ${names.join(', ') || listSecrets(keys.map((what) => ({ what })))}`,
    hint: `Anybody with a clone can read them. ${cure}.`,
  };
}

function readableValues(text: string): readonly string[] {
  const offsets = readableSecrets(text, { judgesKeys: true }).map(({ offset }) => offset);
  return writtenObjects(text)
    .flatMap(({ values }) => values)
    .filter(({ start, end }) => offsets.some((offset) => start <= offset && offset < end))
    .map((value) => value.text);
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
