import { expect, test } from 'vitest';
import { commandFor } from '../../src/app/views/cluster-commands.ts';
import { isCommand, loadTargets } from './command-tree.ts';

test('a printed command gets `-f` if, and only if, it takes the cluster file that way', async () => {
  const wrong = (await loadTargets()).filter(isCommand).filter(({ name, target }) => {
    const takesFile = Reflect.get(target.parameters.aliases ?? {}, 'f') === 'file';
    return commandFor(`ichor ${name}`, 'b.yaml').endsWith(' -f b.yaml') !== takesFile;
  });

  expect(wrong.map(({ name }) => name)).toEqual([]);
});
