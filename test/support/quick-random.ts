import { generateKeyPairSync } from 'node:crypto';
import { systemRandom, type Random } from '../../src/base/system.ts';

/** The system's randomness with short RSA keys, which take a twentieth of the time. */
export const quickRandom: Random = {
  ...systemRandom,
  rsaKey: () => generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ type: 'pkcs1', format: 'der' }),
};
