import { rmSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder, silentContext } from '../../../test/support/cli-in-process.ts';
import { fileOf } from '../../../test/support/cluster-shape.ts';
import { FileFollower } from './files.ts';

function follow(files: Readonly<Record<string, string>>) {
  const folder = new CommandFolder();
  const follower = new FileFollower();
  onTestFinished(() => folder.remove());
  const host = silentContext(folder.path()).context;
  const write = (name: string, text: string): void => writeFileSync(folder.path(name), text);
  for (const [name, text] of Object.entries(files)) write(name, text);

  return { folder, write, read: () => follower.read({ host, paths: ['.'] }, host.signal) };
}

const HOME = fileOf({ controlPlanes: 1 });
const SPLIT = {
  'base.yaml': HOME.replace('name: home\n', ''),
  'home.yaml': 'extends: base.yaml\nname: home\npatches: ["@patch.yaml"]\n',
  'patch.yaml': 'machine: { sysctls: { vm.swappiness: "1" } }\n',
  'secrets.yaml': 'a: 1\n',
};

test.each(Object.entries(SPLIT))('a cluster is loaded again when %s changes, and not before', async (name, text) => {
  const { read, write } = follow(SPLIT);
  const [first] = await read();
  expect(first?.error).toBeUndefined();
  expect((await read())[0]?.good).toBe(first?.good);
  write(name, `${text}# changed\n`);
  expect((await read())[0]?.good).not.toBe(first?.good);
});

test.each(['home.yaml', 'base.yaml', 'patch.yaml'])(
  'if %s is broken, the last valid cluster is kept and no extra cluster appears',
  async (name) => {
    const { read, write } = follow(SPLIT);
    const [first] = await read();
    write(name, `${SPLIT[name as keyof typeof SPLIT]}a: [`);
    for (const found of [await read(), await read()])
      expect(found).toMatchObject([{ name: 'home', good: first?.good, error: { code: 'invalid-input' } }]);
  },
);

test('a duplicate cluster name belongs to the file that used it first, until that file is removed', async () => {
  const { folder, read, write } = follow({ 'old.yaml': HOME });
  await read();
  write('copy.yaml', HOME);
  const error = { message: 'old.yaml and copy.yaml both describe home' };

  for (const found of [await read(), await read()])
    expect(found).toMatchObject([
      { name: 'copy.yaml', error },
      { name: 'home', file: 'old.yaml' },
    ]);

  rmSync(folder.path('old.yaml'));
  expect(await read()).toMatchObject([{ name: 'home', file: 'copy.yaml', error: undefined }]);
});
