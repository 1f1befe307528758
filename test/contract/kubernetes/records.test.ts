/** Records in the cluster: those without a format open, and those of a newer Ichor are neither read nor overwritten. */
import { expect, test } from 'vitest';
import { getRecord, RECORD_FIELDS, recordAddress, RECORDS, putRecord } from '../../../src/kubernetes/records.ts';
import { edited, FILE, patched } from '../../support/edited-cluster.ts';
import { operatorWorld } from '../../support/example-world.ts';

async function withSettingTakenOut() {
  const before = await edited(patched('{ machine: { sysctls: { vm.swappiness: "10" } } }'));
  expect(await before.apply()).toMatchObject({ exit: 0 });
  return operatorWorld({ text: FILE }, { inside: before });
}

test('a record without a format still decides what is removed from nodes', async () => {
  const world = await withSettingTakenOut();
  const written = await world.withKubernetes(({ objects }) => getRecord(objects, RECORDS.applied));
  const without = { metadata: { annotations: { [RECORD_FIELDS.format]: null } } };
  await world.withKubernetes(({ objects }) => objects.merge(recordAddress(RECORDS.applied), without));

  const { plan } = await world.plan();

  expect(written?.metadata.annotations).toMatchObject({ [RECORD_FIELDS.format]: '1' });
  expect(plan.steps.filter(({ kind }) => kind !== 'probe-pods').map(({ id }) => id)).toEqual([
    'change-config/cp-1',
    'change-config/w-1',
  ]);
});

test.each(['applied', 'inventory', 'manifestsDue'] as const)(
  'a newer %s ends the run before any change',
  async (name) => {
    const world = await withSettingTakenOut();
    const options = name === 'inventory' ? { suffix: 'cni' } : {};
    await world.withKubernetes(({ objects }) =>
      putRecord(objects, { ...RECORDS[name], version: RECORDS[name].version + 1 }, {}, options),
    );

    expect(await world.apply()).toMatchObject({
      exit: 1,
      outcomes: [],
      message: expect.stringContaining('was written by a newer Ichor'),
    });
  },
);
