/** Lists which volumes and Secrets are lost with a cluster and which survive it, while Kubernetes can still be queried. */
import type { PersistentVolume } from '../../kubernetes/persistent-volumes.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';

/** Storage drivers that keep data on the nodes and locate it only through objects in etcd. */
const IN_CLUSTER = /longhorn|rook-ceph|linstor|mayastor/;

/** `volumes` is undefined if Kubernetes does not answer. Node-local volumes are listed with their node's wipe instead. */
export function outlivingFindings(
  { keep }: Cluster,
  volumes: readonly PersistentVolume[] | undefined,
): readonly Finding[] {
  const remote = (volumes ?? []).filter(({ isLocal }) => !isLocal);
  const lost = remote.filter(({ driver }) => IN_CLUSTER.test(driver));
  const kept = remote.filter((one) => !lost.includes(one));
  const findings: readonly (Finding | false)[] = [
    lost.length > 0 && {
      ...byRule('volumes-lost'),
      message: `these volumes are stored by the cluster itself, and are destroyed with it: ${lost.map(({ claim, driver }) => `${claim} (${driver})`).join('; ')}`,
      hint: 'Back up these volumes first.',
    },
    kept.length > 0 && {
      ...byRule('volumes-outlive'),
      message: `these volumes outlive the cluster, and nothing will refer to them: ${kept.map(({ claim, driver, handle }) => `${claim} (${driver}: ${handle})`).join('; ')}`,
      hint: 'Save `kubectl get pv -o yaml` to reuse these volumes later, or delete their PVCs first to free the space.',
    },
    keep !== undefined && {
      ...byRule('secrets-outlive'),
      message: `the Secrets ${keep.secrets.join(', ')} outlive the cluster in ${keep.file}. All other Secrets are destroyed with it`,
    },
  ];

  return findings.filter((finding) => finding !== false);
}
