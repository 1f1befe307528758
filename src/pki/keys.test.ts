import { expect, test } from 'vitest';
import { generateKey, readPrivateKey } from './keys.ts';
import { systemRandom } from '../base/system.ts';

test.each(['ed25519', 'ecdsa-p256'] as const)(
  'an %s key is ready before simulated time can advance',
  async (algorithm) => {
    expect(await Promise.race([generateKey(algorithm, systemRandom), Promise.resolve('pending')])).toContain(
      'PRIVATE KEY',
    );
  },
);

// Other tests use short keys. This one takes seconds, so plain `npm test` leaves it out.
test.skipIf(process.env['ICHOR_SAMPLE'] === '1')("the system's RSA key has 4096 bits", async () => {
  const key = readPrivateKey(await generateKey('rsa-4096', systemRandom));

  expect(key.asymmetricKeyDetails?.modulusLength).toBe(4096);
});
