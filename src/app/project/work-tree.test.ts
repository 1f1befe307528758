import { cpSync, mkdirSync, rmdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { GitRepository } from '../../../test/support/git-repository.ts';
import { readWorkTree } from './work-tree.ts';

const env = { PATH: process.env['PATH'] ?? '' };

function repository() {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  return { folder, clone: new GitRepository(folder.path()) };
}

test('ignored files are not read, unless Git tracks them or their repository only surrounds the checkout', async () => {
  const { clone } = repository();
  clone.commit({ 'old/tracked.yaml': '' });
  clone.write({
    '.gitignore': 'old/\ndata/\n*.json',
    'old/a.yaml': '',
    'data/a.yaml': '',
    'new/a.json': '',
    'new/a.yaml': '',
  });
  const read = async (checkout: string) => [...(await readWorkTree({ cwd: clone.folder, env }, checkout)).keys()];

  expect(await read('.')).toEqual(['new/a.yaml', 'old/tracked.yaml']);
  expect(await read('data')).toEqual(['a.yaml']);
});

test.each([
  ['that Git ignores', 'data/', env],
  ['that nothing deploys', '', env],
  ['without Git', 'data/', { PATH: '/nonexistent' }],
])('`check` says the same beside an unreadable folder %s', async (_, ignored, variables) => {
  const { folder, clone } = repository();
  cpSync('examples/home-ops', folder.path(), { recursive: true });
  clone.write({ '.gitignore': ignored, 'data/a': '' });
  const before = await folder.run(['check'], variables);

  // No mode stops root, but a name that is not UTF-8 cannot be opened either.
  const closed = Buffer.concat([
    Buffer.from(folder.path('data/db')),
    Buffer.from(process.getuid?.() === 0 ? [255] : []),
  ]);
  mkdirSync(closed, { mode: 0 });

  const after = await folder.run(['check'], variables).finally(() => rmdirSync(closed));

  expect(after).toEqual({ ...before, code: 0 });
});
