/** Finds the warnings of the Talos upgrades that a later stage plans, so that the first plan, which the user approves, shows them. */
import { read, type Observation } from '../../observe/facts/observation.ts';
import type { Finding } from '../../spec/finding.ts';
import { draftOf, type Draft } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { planUpgrades } from '../talos-upgrade/index.ts';
import type { VersionStage } from './version-path.ts';
import { imagesAt, type PlannedVersions } from './versions.ts';

/** Plans each later stage as if the earlier ones were done, and keeps only the findings. The stage's own plan decides what is refused. */
export function laterTalosFindings(draft: Draft, { stages = [] }: PlannedVersions): readonly Finding[] {
  const { input, steps } = draft;
  const { images } = input;
  if (images === undefined || !steps.some((step) => traitsOf(step).isOfStage)) return [];

  const shown = new Set(draft.findings.map(({ message }) => message));
  const changesConfig = (node: string | undefined): boolean =>
    steps.some((step) => step.node === node && (traitsOf(step).sends ?? []).length > 0);

  return stages.flatMap((stage, index) => {
    if (index === 0 || stage.part !== 'talos') return [];

    const later = { ...input, observation: stages.slice(0, index).reduce(afterStage, input.observation) };
    const trial = { ...draftOf({ ...later, images: imagesAt(later, images, stage) }), barred: new Set(draft.barred) };

    return planUpgrades(trial).flatMap((finding): readonly Finding[] => {
      // The plan asks for the consent to reboot an only control plane.
      if (shown.has(finding.message) || finding.severity === 'notice' || finding.rule === 'only-voter') return [];

      shown.add(finding.message);
      if (finding.severity === 'warning') return [{ ...finding, message: `in a later stage: ${finding.message}` }];

      const verb = changesConfig(finding.node) ? 'may' : 'will';

      return [{ ...finding, severity: 'warning', message: `a later stage ${verb} be refused: ${finding.message}` }];
    });
  });
}

function afterStage(observation: Observation, { part, version, nodes }: VersionStage): Observation {
  const { kubernetes } = observation;
  if (part === 'kubernetes')
    return kubernetes.kind === 'read'
      ? { ...observation, kubernetes: { ...kubernetes, value: { ...kubernetes.value, version } } }
      : observation;

  return {
    ...observation,
    nodes: observation.nodes.map((seen) =>
      nodes.includes(seen.node)
        ? { ...seen, facts: { ...seen.facts, talos: read(version, 'an earlier stage') } }
        : seen,
    ),
  };
}
