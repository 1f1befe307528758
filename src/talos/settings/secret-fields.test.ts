import { expect, it } from 'vitest';
import { isBundleField, secretFieldsIn } from './secret-fields.ts';

it('the values of secret fields are found inside nested lists and maps', () => {
  const document = {
    machine: {
      token: 'p0',
      registries: { config: { 'ghcr.io': { auth: { username: 'me', password: 'p1' } } } },
      network: { interfaces: [{ interface: 'wg0', wireguard: { privateKey: 'p2' } }] },
      systemDiskEncryption: { state: { keys: [{ slot: 0, static: { passphrase: 12_345 } }] } },
    },
  };

  expect(secretFieldsIn('v1alpha1', document).map(({ text }) => text)).toEqual(['p1', 'p2', '12345', 'p0']);
  expect(isBundleField('v1alpha1', ['machine', 'token'])).toBe(true);
  expect(isBundleField('v1alpha1', ['machine', 'ca', 'key'])).toBe(true);
  expect(isBundleField('v1alpha1', ['machine', 'type'])).toBe(false);
});

it.each([
  [true, ['p0']],
  [false, []],
])('the files of an inline data volume with secret: %s hold the secrets %j', (secret, texts) => {
  const document = { secret, files: { 'app/site.conf': { contents: 'p0' } } };

  expect(secretFieldsIn('InlineDataVolumeConfig', document).map(({ text }) => text)).toEqual(texts);
});
