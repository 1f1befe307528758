/** The check that every scenario makes must itself notice a change. */
import { expect, test } from 'vitest';
import { edited, patched } from '../../../support/edited-cluster.ts';
import { activeText } from '../../../support/example-world.ts';
import { unplannedChanges } from '../../../talos/lab/unplanned.ts';

test('a document that comes along with a planned setting is reported', async () => {
  const run = await edited(patched('{ machine: { sysctls: { vm.swappiness: "10" } } }'));
  const before = await activeText(run, 'w-1');
  await run.apply();
  const after = `${await activeText(run, 'w-1')}---\napiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nmount: { secure: true }\n`;

  expect(unplannedChanges(new Map([['w-1', before]]), new Map([['w-1', after]]), run.events)).toEqual([
    'w-1: new VolumeConfig/EPHEMERAL',
  ]);
});
