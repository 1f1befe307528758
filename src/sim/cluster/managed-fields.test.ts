import { expect, test } from 'vitest';
import { listAt, textAt, type Tree } from '../machine/tree.ts';
import { recordUpdateOwnership } from './managed-fields.ts';

test('a manager has one entry, however often it updates an object', () => {
  let lease: Tree | undefined;
  for (const time of ['1', '2', '2', '3']) {
    const renewed = { ...lease, spec: { holderIdentity: 'laptop', renewTime: time } };
    lease = recordUpdateOwnership(lease, renewed, { manager: 'ichor', time });
  }

  expect(listAt(lease, 'metadata', 'managedFields').map((entry) => textAt(entry, 'time'))).toEqual(['3']);
});
