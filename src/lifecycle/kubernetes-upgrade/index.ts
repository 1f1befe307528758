/** Upgrades Kubernetes. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { pullKubernetes } from './steps/pull-kubernetes.ts';
import { upgradeKubernetes } from './steps/upgrade-kubernetes.ts';

export {
  isKubernetesNext,
  laterKubernetesFindings,
  planKubernetesUpgrade,
  planManifestSync,
} from './plan-kubernetes-upgrade.ts';
export { joiningVersion, lowestControlPlane } from './running-version.ts';

export const KUBERNETES_UPGRADE_STEPS: readonly StepDefinition[] = [pullKubernetes, upgradeKubernetes];
