import { once } from 'node:events';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { GitRepository } from '../../../test/support/git-repository.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import { Branch, type BranchOptions } from './branch.ts';

const { signal } = new AbortController();
let folder: string;
let repository: GitRepository;
let first: string;
let said: string[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ichor-branch-'));
  repository = new GitRepository(join(folder, 'ops'));
  first = repository.commit({ 'cluster.yaml': 'one' });
  said = [];
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function follow(options: Partial<BranchOptions> = {}, env = {}): Branch {
  const host = {
    ...silentContext(folder).context,
    env: { PATH: process.env['PATH'], HOME: folder, ...env },
    say: (text: string) => void said.push(text),
  };
  const confinement = { allowsExec: false, paths: [] };

  return new Branch(host, {
    url: 'ops',
    branch: 'main',
    paths: [],
    confinement,
    stateFolder: join(folder, 'state'),
    ...options,
  });
}

async function read(branch: Branch) {
  const { host, revision, error } = await branch.read(signal);
  return { revision, text: readFileSync(join(host.cwd, 'cluster.yaml'), 'utf8'), error: error?.message, cwd: host.cwd };
}

test("a commit's checkout is kept while in use, and deleted afterwards", async () => {
  const branch = follow({ branch: undefined });
  const old = await read(branch);
  expect(await read(branch)).toEqual(old);

  const second = repository.commit({ 'cluster.yaml': 'two' });

  const now = await read(branch);
  branch.keep(new Set([old.cwd]));

  expect(now).toMatchObject({ revision: second, text: 'two', error: undefined });
  expect(readFileSync(join(old.cwd, 'cluster.yaml'), 'utf8')).toBe('one');
  branch.keep(new Set());
  expect([existsSync(old.cwd), existsSync(now.cwd)]).toEqual([false, true]);

  branch.close();
  expect(existsSync(now.cwd)).toBe(false);
});

test.each([
  ['a force-push', () => repository.commit({ 'cluster.yaml': 'other' }, '--amend'), 'the branch was rewritten'],
  [
    'the branch disappears',
    () => repository.git('branch', '--move', 'other/refs/heads/main'),
    'ops has no branch main',
  ],
  ['the server disappears', () => renameSync(repository.folder, join(folder, 'gone')), 'git could not fetch ops'],
])('after %s, the last commit stays in use, even across a restart', async (_, happen, words) => {
  const branch = follow();
  await read(branch);

  happen();

  for (const one of [branch, follow()])
    expect(await read(one)).toMatchObject({ revision: first, text: 'one', error: expect.stringContaining(words) });
});

test('a rewritten branch is followed with --from-commit, or once it has merged the old commit', async () => {
  await read(follow());
  const rewritten = repository.commit({ 'cluster.yaml': 'other' }, '--amend');

  expect(await read(follow({ fromCommit: rewritten.slice(0, 12) }))).toMatchObject({ text: 'other', error: undefined });
  await expect(read(follow({ fromCommit: first }))).rejects.toThrow('does not include');
  repository.git('merge', '--strategy=ours', '--allow-unrelated-histories', '--message', 'Merge', first);
  expect(await read(follow())).toMatchObject({ text: 'other', error: undefined });
});

test('symlinks that point outside the checkout are removed', async () => {
  writeFileSync(join(folder, 'private'), 'mine');
  const links = {
    inner: 'cluster.yaml',
    absolute: join(folder, 'private'),
    up: '..',
    through: 'up/..',
    none: 'missing',
  };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(repository.folder, name));
  repository.commit();

  const { cwd } = await read(follow());

  expect(readdirSync(cwd).toSorted()).toEqual(['cluster.yaml', 'inner']);
  expect(said.at(-1)).toContain('ignored: absolute, none, through, up');
});

test("a repository cannot use the operator's settings to run a filter, hook or program", async () => {
  const mark = join(folder, 'ran');
  const script = (text: string) => [`#!/bin/sh\n${text}\n`, { mode: 0o755 }] as const;
  writeFileSync(join(folder, '.gitconfig'), `[filter "a"]\nsmudge = touch ${mark}\n[core]\nhooksPath = .\n`);
  for (const name of ['post-index-change', 'key', 'sh'])
    writeFileSync(join(repository.folder, name), ...script(`touch ${mark}`));
  writeFileSync(join(folder, 'key'), ...script('echo "# $1" > asked'));
  repository.commit({ '.gitattributes': '* filter=a\n' });

  const env = { PATH: `.:${process.env['PATH']}`, SOPS_AGE_KEY_CMD: './key "a b"' };
  const { host } = await follow({}, env).read(signal);
  await createSystemSources({ folder: host.cwd, env: host.env }).identities();

  expect([existsSync(mark), readFileSync(join(folder, 'asked'), 'utf8')]).toEqual([false, '# a b\n']);
});

test("the Git password is sent to the server, but never leaks to arguments, messages, files or the cluster file's commands", async () => {
  const password = 'correct-horse';
  repository.git('update-server-info');
  const server = createServer(({ headers, url = '' }, response) => {
    const path = join(repository.folder, '.git', url.replace(/\?.*/, ''));
    if (headers.authorization !== `Basic ${btoa(`ops:${password}`)}`)
      response.writeHead(401, { 'www-authenticate': 'Basic' }).end();
    else if (existsSync(path)) response.end(readFileSync(path));
    else response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  writeFileSync(join(folder, '.gitconfig'), '[credential]\nhelper = store\n');

  // The trace has the arguments of each program that git starts.
  const env = { ICHOR_GIT_USERNAME: 'ops', GIT_TRACE: join(folder, 'trace') };
  try {
    const wrong = await follow({ url }, { ...env, ICHOR_GIT_PASSWORD: `${password}-not` })
      .read(signal)
      .catch(String);
    const inAddress = await follow({ url: url.replace('//', `//ops:${password}@`) })
      .read(signal)
      .catch(String);
    const { revision, host } = await follow({ url }, { ...env, ICHOR_GIT_PASSWORD: password }).read(signal);

    expect([wrong, inAddress, revision]).toEqual([
      expect.stringContaining('Authentication failed'),
      expect.stringContaining('contains credentials'),
      first,
    ]);

    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name));
    const texts = files.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path, 'utf8'));
    expect(JSON.stringify([wrong, inAddress, said, host.env, texts])).not.toContain(password);
  } finally {
    server.close();
  }
});
