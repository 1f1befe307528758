/** When a whole cluster is wiped, one consent covers its end and its system disks, so that only the data disks are left to read singly. */
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { systemDisksWord, type Consent } from '../consent/consent.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

/** The consents of any other plan stay as they are. */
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
  return consents.map((consent) =>
    consent.action === 'destroy' || isSystemDisk(consent)
      ? { ...consent, coveredBy: systemDisksWord(cluster.name) }
      : consent,
  );
}
