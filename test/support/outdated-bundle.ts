/** A bundle that disagrees with its cluster about one secret, as a checkout does after somebody else's rotation. */
import { systemRandom } from '../../src/base/system.ts';
import { beginRotation, finishRotation } from '../../src/secrets/rotation.ts';
import type { SecretName, SecretsBundle } from '../../src/talos/secrets-bundle.ts';

export async function withOtherSecret(
  bundle: SecretsBundle,
  secret: SecretName,
  now = new Date(),
): Promise<SecretsBundle> {
  const begun = await beginRotation(bundle, { request: secret, names: [secret] }, { now, random: systemRandom });
  const { ichor: _, ...other } = finishRotation(begun, [secret], now);
  return other;
}
