/** A bundle that disagrees with its cluster about one secret, as a checkout does after somebody else's rotation. */
import { beginRotation, finishRotation } from '../../src/secrets/rotation.ts';
import type { SecretName, SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { quickRandom } from './quick-random.ts';

export async function withOtherSecret(
  bundle: SecretsBundle,
  secret: SecretName,
  now = new Date(),
): Promise<SecretsBundle> {
  const begun = await beginRotation(
    bundle,
    { request: secret, names: [secret] },
    { now, random: quickRandom, talos: 'v1.13.9' },
  );
  const { ichor: _, ...other } = finishRotation(begun, [secret], now);

  return other;
}
