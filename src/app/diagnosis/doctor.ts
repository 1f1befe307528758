/** Collects the cluster data that `ichor doctor` diagnoses. Used by both the CLI and the library. */
import { podImages } from '../../addons/pod-images.ts';
import { messageOf } from '../../base/errors.ts';
import type { Evidence } from '../../health/evidence.ts';
import { gatherEvidence } from '../../health/gather/gather.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Host } from '../environment/host.ts';
import { withLifecycle, type ClusterTarget } from '../runs/operate.ts';
import { withOrigins } from './origins.ts';
import { openBundle } from '../credentials/secrets.ts';
import { readAndCheckTalosconfig } from '../credentials/talosconfig-check.ts';

export { diagnose } from '../../health/diagnose.ts';

/** Gathers the evidence over separate connections, so that a diagnosis can run during an operation. The bundle is the only secret needed. */
export async function examine(
  host: Host,
  { cluster, environment, at, isProbing = false }: ClusterTarget & { readonly isProbing?: boolean | undefined },
  opened?: SecretsBundle,
): Promise<Evidence> {
  const bundle = opened ?? (await openBundle(host, cluster));
  const { clock } = environment;
  const authority = decodePem(bundle.certs.os.crt);
  const findings = await readAndCheckTalosconfig(host, { cluster, authority, now: new Date(clock.now()) });
  const probe = {
    name: `ichor-probe-${Buffer.from(host.random.bytes(4)).toString('hex')}`,
    image: podImages(cluster).test,
    onLeftover: (reason: unknown) =>
      host.say(`The probe's pods could not be removed (${messageOf(reason)}). They expire in five minutes.`),
  };
  const options = { clock, findings, onSecrets: host.redactor.add, ...(isProbing && { probe }) };
  const session = {
    cluster,
    environment,
    at,
    bundle,
    command: 'ichor status',
    configs: 'samples',
    isJournaled: false,
  } as const;
  return withLifecycle(host, session, async (lifecycle) => {
    const { evidence } = await lifecycle.status(host.signal, { isPatient: true });
    const gathered = await gatherEvidence(evidence, { ...options, sessions: lifecycle.sessions }, host.signal);
    return withOrigins(gathered, { cluster, bundle, sessions: lifecycle.sessions }, host.signal);
  });
}
