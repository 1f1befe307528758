/**
 * Keeps `cri` and the kubelet from restarting together. Two controllers restart them without regard to each other (siderolabs/talos v1.14.1
 * controllers/cri/service.go, controllers/k8s/kubelet_service.go). The kubelet's task cannot be killed while containerd is down. Its next start then
 * fails to delete the old container, and Talos does not retry that (system/runner/containerd/containerd.go, `Open`).
 */
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { mayRepair } from '../core/step/repairs.ts';

interface Split {
  /** Empty if one config can carry all changes. */
  readonly early: readonly ConfigDifference[];
  /** The service that the early changes restart. */
  readonly item: string;
  readonly late: readonly ConfigDifference[];
}

/** `cri` goes first, since the kubelet may need its login. A repair does not wait for it, nor does a rewrite, which comes with the first config. */
export function splitRestarts(differences: readonly ConfigDifference[], observed: NodeObservation): Split {
  const ofRuntime = differences.filter(({ effect }) => effect?.services?.includes('cri'));
  const others = differences.filter((one) => !ofRuntime.includes(one));
  const isRewritten = valueOf(observed.facts.config)?.isRewritten === true;
  const restartsKubelet = others.some(({ effect }) => isRewritten || effect?.services?.includes('kubelet'));
  if (ofRuntime.length === 0 || !restartsKubelet) return { early: [], item: 'cri', late: differences };

  const repairs = (some: readonly ConfigDifference[]): boolean => some.some((one) => mayRepair(observed, one));
  const isKubeletFirst = repairs(others) === repairs(ofRuntime) ? isRewritten : repairs(others);

  return isKubeletFirst
    ? { early: others, item: 'kubelet', late: ofRuntime }
    : { early: ofRuntime, item: 'cri', late: others };
}
