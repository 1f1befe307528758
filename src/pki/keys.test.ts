import { expect, test } from 'vitest';
import { generateKey } from './keys.ts';

test.each(['ed25519', 'ecdsa-p256'] as const)(
  'an %s key is ready before simulated time can advance',
  async (algorithm) => {
    expect(await Promise.race([generateKey(algorithm), Promise.resolve('pending')])).toContain('PRIVATE KEY');
  },
);
