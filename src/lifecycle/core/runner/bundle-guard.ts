/** Checks every operation against the state of the secrets bundle, so that no machine gets a secret that the cluster has replaced. */
import { isOutdated, outdatedSecrets, type SecretState } from '../../../observe/facts/bundle-state.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { controlPlanes, type Cluster } from '../../../spec/model.ts';
import { bundleRefusal, outdatedBundle, sharedBundle, strayCas, unfinishedRotation } from '../plan/bundle.ts';
import { isDisruption } from '../plan/invariants.ts';
import type { Plan } from '../plan/plan.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Operation, RunDeps } from './operation.ts';

export interface BundleGuard {
  /** Throws if the operation relies on an outdated secret, or on those of another cluster. Runs first, since other checks would misreport that as a fault of the nodes. */
  admit(observation: Observation): void;
  /** Returns the plan with the findings about the bundle first. Throws if a step relies on a secret that is outdated or in rotation. */
  review(plan: Plan, observation: Observation): Plan;
}

/** An operation that needs none of the outdated secrets runs with a warning: a reboot must not wait for a `git pull`. */
export function operationGuard({ cluster, prunes }: RunDeps, operation: Operation): BundleGuard {
  return {
    admit(observation) {
      const shared = sharedBundle(cluster, observation);
      if (shared !== undefined && !operation.runsWithoutSecrets) throw bundleRefusal(shared);

      const outdated = outdatedBundle(observation.bundle);
      if (outdated === undefined) return;

      const needsAll = operation.sends === 'configs' || operation.rotates !== undefined;
      if (needsAll || (lacksAccess(cluster, observation) && !operation.runsWithoutSecrets))
        throw bundleRefusal(outdated);
    },
    review(plan, observation) {
      const rotation = observation.bundle?.rotation;
      if (rotation !== undefined && operation.converges) {
        const consequence = harmToRotation(plan, operation, prunes === true);
        if (consequence !== undefined) throw unfinishedRotation(rotation, consequence);
      }

      const outdated = outdatedBundle(observation.bundle);
      if (outdated === undefined) return plan;
      if (reliesOnOutdated(plan, cluster, observation)) throw bundleRefusal(outdated);

      const warning = { ...outdated, ...byRule('bundle-outdated-unused') } as const;
      return { ...plan, findings: [warning, ...plan.findings] };
    },
  };
}

/**
 * Returns the guard for `plan`, `status`, `doctor` and `watch`, which never refuses. An outdated bundle empties the plan, since `apply`
 * would do nothing.
 */
export function reportGuard(): BundleGuard {
  return {
    admit() {},
    review(plan, observation) {
      const outdated = outdatedBundle(observation.bundle);
      if (outdated === undefined)
        return { ...plan, findings: [...strayCas(observation).map(({ finding }) => finding), ...plan.findings] };
      const { held: _, path: __, consents: ___, ...rest } = plan;
      const others = isOutdated(observation.bundle, 'talos-ca') ? [] : plan.findings;
      return { ...rest, steps: [], differences: [], estimateMs: 0, findings: [outdated, ...others] };
    },
  };
}

function reliesOnOutdated({ steps }: Plan, cluster: Cluster, observation: Observation): boolean {
  if (lacksAccess(cluster, observation) && steps.some((step) => isDisruption(step, observation))) return true;
  // On blank control planes, a restore makes the backup's own bundle the current one again.
  const startsAnew =
    steps.some((step) => traitsOf(step).startsEtcd === 'restored') &&
    outdatedOnControlPlanes(cluster, observation).length === 0;
  return steps.some((step) => traitsOf(step).enrollsMachine) && !startsAnew;
}

/** Returns true if outdated secrets block the Talos or Kubernetes API. A run could then not check quorum, drain a node or acquire the Lease. */
function lacksAccess(cluster: Cluster, observation: Observation): boolean {
  return outdatedOnControlPlanes(cluster, observation).some(
    ({ name }) => name === 'talos-ca' || (name === 'kubernetes-ca' && observation.kubernetes.kind === 'unread'),
  );
}

function outdatedOnControlPlanes(cluster: Cluster, { bundle }: Observation): readonly SecretState[] {
  return outdatedSecrets(bundle).filter(({ differsOn }) =>
    controlPlanes(cluster).some(({ name }) => differsOn.includes(name)),
  );
}

/** Describes how the plan would break an unfinished rotation. Harmless changes stay allowed, since the rotation may need them to finish. */
function harmToRotation(plan: Plan, operation: Operation, prunes: boolean): string | undefined {
  const joining =
    plan.steps.find((step) => traitsOf(step).enrollsMachine)?.node ??
    (operation.goesOn?.(plan) ? 'a wiped node' : undefined);
  if (joining !== undefined) return `${joining} would get secrets that the other nodes are replacing`;
  return prunes && plan.steps.length > 0 ? '--prune would remove secrets that the nodes still need' : undefined;
}
