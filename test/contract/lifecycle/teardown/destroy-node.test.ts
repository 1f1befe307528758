import { expect, test } from 'vitest';
import { variedFile } from '../../../support/checked.ts';
import { operatorShell } from '../../../support/operator-shell.ts';

test('destroy --node does not call a machine wiped that did not answer', async () => {
  const { ichor } = await operatorShell(variedFile('secrets: secrets.yaml, scheduling: true'));
  await ichor('apply --yes');
  await ichor('shutdown w --yes');

  const said = await ichor('destroy --node w --yes --confirm forget:w --confirm erase:w');

  expect(said).toContain('this run did not wipe it');
});
