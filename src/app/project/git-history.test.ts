import { mkdirSync, symlinkSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder, silentContext } from '../../../test/support/cli-in-process.ts';
import { GitRepository } from '../../../test/support/git-repository.ts';
import { Branch } from '../gitops/branch.ts';
import { gitHistories } from './git-history.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

const ENV = { PATH: process.env['PATH'] ?? '' };
const origin = new GitRepository(folder.path('origin'));
origin.git('config', 'uploadpack.allowFilter', 'true');
origin.git('config', 'uploadpack.allowAnySHA1InWant', 'true');
const FIRST = origin.commit({ 'talos/cluster.yaml': 'a', 'apps/web.yaml': 'a' });
const SECOND = origin.commit({ 'apps/web.yaml': 'b' });
const clone = (name: string, ...flags: readonly string[]) =>
  new GitRepository(folder.path(name), ...flags, `file://${origin.folder}`);
const behind = clone('behind');
const fetched = clone('fetched');
const dirty = clone('dirty');
const shallow = clone('shallow', '--depth=1');
const partial = clone('partial', '--filter=blob:none');
const THIRD = origin.commit({ 'apps/web.yaml': 'c' });
origin.git('tag', '--annotate', '--message=One', 'v1', SECOND);
fetched.git('fetch', '--quiet', '--tags');
fetched.git('worktree', 'add', '--quiet', '--detach', folder.path('linked'), THIRD);
mkdirSync(folder.path('plain'));
symlinkSync(folder.path('behind', 'talos'), folder.path('link'));

const open = (name: string, env: Record<string, string> = {}) =>
  gitHistories({ cwd: folder.path(), env: { ...ENV, ...env } })(name);
const known = (value: unknown) => ({ kind: 'known', value });
const unknown = (why: string) => ({ kind: 'unknown', why: expect.stringContaining(why) });

test.each([
  ['HEAD itself', 'behind', SECOND, known('included')],
  ['an ancestor, from a subfolder', 'behind/talos', FIRST, known('included')],
  ['an ancestor, through a link', 'link', FIRST, known('included')],
  ['a commit that was not fetched', 'behind', THIRD, known('absent')],
  ['a commit that was fetched but not merged', 'fetched', THIRD, known('fetched')],
  ['the HEAD of a linked worktree', 'linked', THIRD, known('included')],
  ['an annotated tag', 'fetched', origin.git('rev-parse', 'v1'), known('included')],
  ['a commit of another hash function', 'behind', 'a'.repeat(64), known('absent')],
  ['the HEAD of a shallow clone', 'shallow', SECOND, known('included')],
  ['the parent that a shallow clone has cut off', 'shallow', FIRST, known('included')],
  ['any other commit that a shallow clone lacks', 'shallow', THIRD, unknown('shallow')],
  ['text that Git would take for a branch', 'behind', 'main', unknown('no commit')],
  ['a folder outside any repository', 'plain', FIRST, unknown('not in a Git repository')],
])('the history answers for %s', (_, name, commit, expected) => {
  expect(open(name).ancestry(commit)).toEqual(expected);
});

test('a partial clone does not download the commit that it is asked about', () => {
  const before = partial.git('count-objects', '-v');

  expect(open('partial').ancestry(THIRD)).toEqual(known('absent'));
  expect(partial.git('count-objects', '-v')).toBe(before);
});

test('nothing is known without the program, or of a folder that a repository merely surrounds', () => {
  behind.write({ 'untracked/cluster.yaml': 'a' });

  expect(open('behind', { PATH: folder.path('plain') }).head()).toEqual(unknown('no `git`'));
  expect(open('behind/untracked').head()).toEqual(unknown('not committed'));
});

test("the variables of another repository's hook are ignored", () => {
  expect(open('shallow', { GIT_DIR: `${origin.folder}/.git` }).head()).toEqual(
    known({ commit: SECOND, isDirty: false }),
  );
  expect(shallow.git('status', '--porcelain')).toBe('');
});

test('the last change of some files ignores the commits and edits of others', () => {
  const files = ['dirty/talos/cluster.yaml', 'plain/outside.yaml'];
  dirty.write({ 'apps/new.yaml': 'a' });
  expect(open('dirty').head()).toEqual(known({ commit: SECOND, isDirty: true }));
  expect(open('dirty/talos').lastChange(files)).toEqual(known({ commit: FIRST, isDirty: false }));

  dirty.write({ 'talos/cluster.yaml': 'b' });

  expect(open('dirty/talos').lastChange(files)).toEqual(known({ commit: FIRST, isDirty: true }));
});

test('a pull after the first question changes no answer', () => {
  const own = clone('pulling');
  own.git('reset', '--quiet', '--hard', SECOND);
  const history = open('pulling');
  history.head();

  own.git('pull', '--quiet');

  expect(history.ancestry(THIRD)).toEqual(known('fetched'));
});

test("a tree of `ichor watch` has the history of the watcher's clone, not of a repository around it", async () => {
  const home = new GitRepository(folder.path('home'));
  home.commit({ profile: 'a' });
  const { context } = silentContext(home.folder, ENV);
  const confinement = { allowsExec: false, paths: [] };
  const options = { url: origin.folder, paths: ['talos'], confinement, stateFolder: folder.path('home', 'state') };
  const { host } = await new Branch(context, options).read(context.signal);
  const history = gitHistories(host)('talos');

  expect(history.head()).toEqual(known({ commit: THIRD, isDirty: false }));
  expect(history.lastChange(['talos/cluster.yaml'])).toEqual(known({ commit: FIRST, isDirty: false }));
  expect(history.ancestry(SECOND)).toEqual(known('included'));
});
