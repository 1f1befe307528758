import { expect, test } from 'vitest';
import { secure, volumes } from '../../../test/support/step-table.ts';
import { read } from '../../observe/facts/observation.ts';
import { keyRisks } from './encryption-keys.ts';

const WANTED = `apiVersion: v1alpha1
kind: UserVolumeConfig
name: db
encryption: { provider: luks2, keys: [{ slot: 1, tpm: {} }] }
`;
const document = 'UserVolumeConfig/db';

test.each([
  ['the node has booted with the other key', 1, {}, []],
  ['its config has changed since the boot', 2, {}, ['not-booted']],
  ['Talos could not write the other key', 1, { lacksKeys: true }, ['not-written']],
] as const)('the risks of removing an old key when %s', (_, changes, state, kinds) => {
  const differences = [{ document, path: 'encryption.keys[0]', change: 'removed' }] as const;
  const node = secure('w-1', {
    config: read({ digest: 'a', wantedDigest: 'b', differences }, 'test'),
    configTrial: read({ isTried: false, isWanted: false, changes }, 'test'),
    ...volumes({ id: 'u-db', isEncrypted: true, ...state }),
  });

  expect(keyRisks(node, WANTED).map(({ kind }) => kind)).toEqual(kinds);
});
