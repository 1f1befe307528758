import { expect, test } from 'vitest';
import { maintenance, secure } from '../../../test/support/step-table.ts';
import { read } from '../../observe/facts/observation.ts';
import { belongsToOtherMachine } from '../../observe/inventory/machine-uuid.ts';

const UUID = '4c4c4544-0051-3510-8052-b4c04f4e4c32';
const identity = { identity: read({ macs: [], uuid: UUID }, 'test') };

test.each([
  ['the same', UUID, false],
  ['the same but byte-swapped', '44454c4c-5100-1035-8052-b4c04f4e4c32', false],
  ['another', '4c4c4544-0051-3510-8052-b4c04f4e4c33', true],
  ['a common placeholder', '03000200-0400-0500-0006-000700080009', false],
  ['no', undefined, false],
])('a Node with %s UUID', (_, systemUuid, isOther) => {
  const node = systemUuid === undefined ? {} : { systemUuid };
  expect(belongsToOtherMachine(maintenance('w-1', '1', identity), node)).toBe(isOther);
  expect(belongsToOtherMachine(secure('w-1', identity), node)).toBe(false);
});
