/** Reports storage classes, their owners, and unbound claims. */
import { counted } from '../../base/plural.ts';
import { ownerOf, ownerText } from '../../kubernetes/addons/owner.ts';
import { skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { CLAIMS, STORAGE_CLASSES, type Claim, type StorageClassObject } from '../../kubernetes/kinds/storage.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';

const DEFAULT = 'storageclass.kubernetes.io/is-default-class';

const NO_CLASS_HINT =
  'Talos comes without storage. Add `features: {local-path: {install: true}}`, and give the PVC `storageClassName: local-path`. Or use `longhorn`, or another provisioner.';

export const storage: HealthCheck = {
  name: 'storage',
  title: 'PVCs can be bound',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async ({ objects }) => {
      const { signal } = input;
      const [classes, claims] = await Promise.all([
        listKind(objects, STORAGE_CLASSES, { signal }),
        listKind(objects, CLAIMS, { signal }),
      ]);
      if (classes.length === 0 && claims.length === 0) return skipped('the cluster has no StorageClass');

      const defaults = classes.filter(({ metadata }) => metadata.annotations[DEFAULT] === 'true').map(nameOf);
      const open = claims.filter(({ status }) => status.phase !== 'Bound');
      const unbound = open.filter((claim) => !awaitsPod(claim, classes));
      const evidence = [
        ...classes.map(
          (live) =>
            `StorageClass ${nameOf(live)}: ${live.provisioner ?? 'no provisioner'}${defaults.includes(nameOf(live)) ? ', the default' : ''}; it belongs to ${ownerText(ownerOf(live))}`,
        ),
        ...unbound.map((claim) => `PersistentVolumeClaim ${namespacedName(claim)} is not bound`),
      ];
      const [first] = unbound;
      const notBound = unbound.length === 1 ? '1 PVC is not bound' : `${unbound.length} PVCs are not bound`;
      const classless = unbound.flatMap((claim) => whyNoClass(claim, classes, defaults) ?? []);
      if (classless[0] !== undefined)
        return {
          ...waiting(`${notBound}: ${classless[0]}`, evidence),
          hint:
            classes.length === 0
              ? NO_CLASS_HINT
              : `Set the PVC's \`storageClassName\` to ${classes.map(nameOf).join(' or ')}.`,
        };

      if (first !== undefined)
        return waiting(
          `${unbound.length === 1 ? `the PVC ${namespacedName(first)} is not bound` : `${notBound}, including ${namespacedName(first)}`} (\`kubectl describe pvc -A\` shows why)`,
          evidence,
        );

      if (defaults.length > 1)
        return waiting(
          `${defaults.join(' and ')} are both the default, so PVCs without a class use the newest one`,
          evidence,
        );

      return succeeded(
        `${classes.map(nameOf).join(', ') || 'no class'}; ${counted(claims.length - open.length, 'bound PVC')}`,
        evidence,
      );
    }),
};

/** Undefined if the claim has a class, or asks for a volume that somebody creates by hand. */
function whyNoClass(
  claim: Claim,
  classes: readonly StorageClassObject[],
  defaults: readonly string[],
): string | undefined {
  const { storageClassName: wanted, volumeName } = claim.spec;
  if (wanted === '' || volumeName !== undefined) return undefined;

  const name = namespacedName(claim);
  if (classes.length === 0) return `${name} needs a StorageClass, and the cluster has none`;
  if (wanted === undefined)
    return defaults.length === 0 ? `${name} specifies no StorageClass, and none is the default` : undefined;

  return classes.map(nameOf).includes(wanted) ? undefined : `the StorageClass ${wanted} of ${name} does not exist`;
}

/** True if the claim's StorageClass waits for a first consumer, and the scheduler has not yet selected a node for the claim. */
function awaitsPod({ metadata, spec }: Claim, classes: readonly StorageClassObject[]): boolean {
  if ('volume.kubernetes.io/selected-node' in metadata.annotations) return false;

  return classes.find((live) => nameOf(live) === spec.storageClassName)?.volumeBindingMode === 'WaitForFirstConsumer';
}

function nameOf({ metadata }: StorageClassObject): string {
  return metadata.name;
}
