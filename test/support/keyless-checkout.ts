/** The cluster's files on a computer that has no age key. */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { systemRandom } from '../../src/base/system.ts';
import { encryptSops } from '../../src/secrets/sops/file.ts';

/** Copies cluster.yaml, and encrypts the plaintext secrets.yaml for a key that nobody keeps. */
export async function writeKeylessCheckout(from: string, to: string): Promise<void> {
  mkdirSync(to, { recursive: true });
  copyFileSync(join(from, 'cluster.yaml'), join(to, 'cluster.yaml'));
  const file = 'secrets.yaml';
  const recipients = [await identityToRecipient(await generateX25519Identity())];
  const context = { file, now: new Date(), random: systemRandom };
  writeFileSync(join(to, file), await encryptSops(readFileSync(join(from, file), 'utf8'), { recipients }, context));
}
