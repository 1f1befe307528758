/**
 * When a whole cluster is wiped, one consent covers the cluster and its system disks, so that the user reviews only the data disks
 * individually.
 */
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { systemDisksToken, type Consent } from '../consent/consent.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

/** Leaves the consents unchanged unless the plan destroys or rebuilds the cluster. */
export function coverSystemDisks(
  consents: readonly Consent[],
  steps: readonly Step[],
  { cluster, observation }: PlanInput,
): readonly Consent[] {
  const continuesRebuild = steps.some((step) => traitsOf(step).continuesRebuild);
  if (!continuesRebuild && !consents.some(({ action }) => action === 'destroy')) return consents;

  const isSystemDisk = ({ action, subject, node = '' }: Consent): boolean => {
    const seen = nodeIn(observation, node);
    const disk = seen && valueOf(seen.facts.systemDisk)?.devPath.replace('/dev', node);
    return action === 'erase' && (subject === node || subject === disk);
  };

  // A reboot in such a plan belongs to the upgrade of the new cluster, which is still empty.
  return consents.map((consent) =>
    consent.action === 'destroy' || consent.action === 'reboot' || isSystemDisk(consent)
      ? { ...consent, coveredBy: systemDisksToken(cluster.name) }
      : consent,
  );
}
