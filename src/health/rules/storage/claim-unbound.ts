import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const claimUnbound: Rule = {
  id: 'claim-unbound',
  component: 'workloads',
  title: "A pod's PersistentVolumeClaim has no volume",
  why: "Talos comes without a StorageClass. If you have one, it is neither the default nor the PVC's class, or its provisioner fails. A short wait is normal.",
  remedy: [
    inspect('kubectl -n NAMESPACE describe pvc'),
    " shows why. Without a StorageClass, install one with the feature `local-path` or `longhorn`, and set the PVC's `storageClassName`.",
  ],
  texts: { assumed: ['unbound immediate PersistentVolumeClaims'] },
};
