/** Gathers the doctor's evidence about a cluster, for the command line and the library. */
import type { Evidence } from '../health/evidence.ts';
import { gatherEvidence } from '../health/gather/gather.ts';
import { decodePem } from '../secrets/bundle.ts';
import { secretValuesOf } from '../secrets/redact.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import type { Host } from './host.ts';
import { withLifecycle, type Place } from './operate.ts';
import { openBundle } from './secrets.ts';
import { lookAtTalosconfig } from './talosconfig-check.ts';

export { diagnose } from '../health/diagnose.ts';

/** Opens connections of its own, so it can run beside an operation. It needs no secret but the bundle. */
export async function examine(
  host: Host,
  { cluster, surroundings, at }: Place,
  opened?: SecretsBundle,
): Promise<Evidence> {
  const bundle = opened ?? (await openBundle(host, cluster));
  const { clock } = surroundings;
  const authority = decodePem(bundle.certs.os.crt);
  const findings = await lookAtTalosconfig(host, { cluster, authority, now: new Date(clock.now()) });
  const parts = { clock, findings, secrets: secretValuesOf(bundle) };
  const session = {
    cluster,
    surroundings,
    at,
    bundle,
    command: 'ichor status',
    configs: 'samples',
    isJournaled: false,
  } as const;
  return withLifecycle(host, session, async (lifecycle) => {
    const { evidence } = await lifecycle.status(host.signal, { isPatient: true });
    return gatherEvidence(evidence, { ...parts, sessions: lifecycle.sessions }, host.signal);
  });
}
