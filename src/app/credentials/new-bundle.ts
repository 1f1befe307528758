/** Tells whether a secrets bundle is so new that no cluster can have been lost with it. */
import { inspectCertificate } from '../../pki/inspect.ts';
import { decodePem } from '../../secrets/bundle.ts';
import type { Cluster } from '../../spec/model.ts';
import { stateDirectory } from '../../store/paths.ts';
import { bundleUse } from '../../store/unused-bundles.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { declaredPlace } from '../backups/declared-place.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';

const DAY_MS = 24 * 3_600_000;

export function noteGeneratedBundle(host: Host, bundle: SecretsBundle): Promise<void> {
  return bundleUse(stateDirectory(host), bundle.cluster.id).markUnused();
}

/** A bundle from another computer is new for a day, unless its cluster is known to have had backups by then. */
export async function isNewBundle(
  host: Host,
  { cluster, environment }: { readonly cluster: Cluster; readonly environment: Environment },
  bundle: SecretsBundle,
): Promise<boolean> {
  if (await bundleUse(environment.stateFolder, bundle.cluster.id).isUnused()) return true;
  if (await declaredPlace(host, cluster, environment)?.hasHeldBackups()) return false;

  const { os, etcd, k8s, k8saggregator } = bundle.certs;

  return [os, etcd, k8s, k8saggregator].every(
    ({ crt }) => environment.clock.now() - inspectCertificate(decodePem(crt)).notBefore.getTime() < DAY_MS,
  );
}
