import { writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { CommandFolder } from '../../test/support/cli-in-process.ts';
import { fileOf } from '../../test/support/cluster-shape.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

test.each([
  ['cluster.yaml', '`ichor explain LIST`'],
  ['other.yaml', '`ichor explain LIST -f other.yaml`'],
])('a hint of a command with -f %s is %s', async (file, command) => {
  writeFileSync(folder.path(file), fileOf({ controlPlanes: 1, workers: 0 }));

  expect((await folder.run(['explain', 'no-such-term', '-f', file])).stderr).toContain(command);
});
