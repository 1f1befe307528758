/** Chooses the place for a backup that must be readable while the only control plane is down. */
import { lookup } from 'node:dns/promises';
import type { BackupPlace } from '../../backup/places/port.ts';
import { IchorError } from '../../base/errors.ts';
import { parseS3Address, resolveS3Store } from '../../catalog/s3-address.ts';
import { withEffectiveNetwork } from '../../render/configured.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import type { Cluster } from '../../spec/model.ts';
import { isHostOfCluster } from '../../spec/own-hosts.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { openPlaceForCopies } from './backup-places.ts';

/** Talos runs Ichor only in a pod, so any other computer's disk will do. A pod needs S3, since its volume may lie on the node. */
export async function openPlaceOffCluster(
  host: Host,
  cluster: Cluster,
  environment: Pick<Environment, 'store' | 'stateFolder' | 'volume' | 'simulated'>,
  isEncrypted: boolean,
): Promise<BackupPlace> {
  if (!host.env['KUBERNETES_SERVICE_HOST']) return openPlaceForCopies(host, cluster, environment, isEncrypted);
  if (parseS3Address(cluster.backup?.to ?? '') === undefined) throw refusal("this pod's files may lie on that node");
  const { endpoint } = resolveS3Store(cluster.backup?.s3, host.env);
  if (endpoint !== undefined && (await isServedBy(cluster, hostOfUrl(endpoint))))
    throw refusal(`${hostOfUrl(endpoint)} is inside the cluster`);
  return openPlaceForCopies(host, cluster, { ...environment, isStateLostWithPod: true }, isEncrypted);
}

/** Recognises Services, pods and nodes. The address of an ingress looks like any other. */
async function isServedBy(cluster: Cluster, name: string): Promise<boolean> {
  const effective = withEffectiveNetwork(cluster);
  if (isHostOfCluster(effective, name)) return true;

  // A name that only a proxy resolves is outside.
  const found = await lookup(name, { all: true }).catch(() => []);
  return found.some(({ address }) => isHostOfCluster(effective, address));
}

/** The fix is in the message, because steps quote only that. */
function refusal(why: string): IchorError {
  return new IchorError(
    'refused',
    `an unattended upgrade of the only control plane needs a backup elsewhere, and ${why}: set \`backup.to\` to an S3 bucket outside the cluster`,
  );
}
