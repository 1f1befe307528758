/** What `ichor rotate` gets from the bundle's file, for worlds that have their bundle in memory. */
import type { LifecycleDeps } from '../../src/lifecycle/lifecycle.ts';
import { kubernetesIdentity, talosIdentity } from '../../src/secrets/client-identity.ts';
import { beginRotation, pendingRotations } from '../../src/secrets/rotation.ts';
import type { SecretName, SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { quickRandom } from './quick-random.ts';

export async function memoryRotation(
  stored: SecretsBundle,
  secret: SecretName,
  { clock, connector, kubernetes }: Pick<LifecycleDeps, 'clock' | 'connector' | 'kubernetes'>,
): Promise<Pick<LifecycleDeps, 'bundle' | 'rotation' | 'credentials' | 'kubernetesCredentials'>> {
  const now = (): Date => new Date(clock.now());
  const making = { now: now(), random: quickRandom };
  const bundle = await beginRotation(stored, { request: secret, names: [secret] }, { ...making, talos: 'v1.13.9' });
  const credentials = await talosIdentity(bundle, { ...making, roles: ['os:admin'] });
  const kubernetesCredentials = await kubernetesIdentity(bundle, making);
  const rotation = {
    changes: pendingRotations(bundle),
    file: 'secrets.yaml',
    copy: 'copy.yaml',
    isResumed: false,
    skipped: [],
    isSimulated: false,
    finalConfig: () => undefined,
    async store() {},
    async finish() {},
    talos: connector,
    talosCredentials: credentials,
    kubernetes,
    caPem: kubernetesCredentials.caPem,
    now,
    random: quickRandom,
  };

  return { bundle, rotation, credentials, kubernetesCredentials };
}
