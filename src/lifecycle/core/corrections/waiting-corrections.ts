/** Recognises the steps that may correct what an earlier Ichor made of the same file. */
import { parseInstallerImage } from '../../../images/urls.ts';
import { recordedInstaller } from '../../../observe/facts/installer.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { omittedSettings, overlookedInstaller } from './misread-patches.ts';
import { settlesDifference, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { PlanInput } from '../step/draft.ts';

/** Returns undefined unless the step would reboot a node, or change an address or a mount, for such a correction. */
export function whyCorrectionWaits(
  step: Step,
  { cluster, observation }: Pick<PlanInput, 'cluster' | 'observation'>,
): string | undefined {
  const node = cluster.nodes.find(({ name }) => name === step.node);
  const seen = nodeIn(observation, step.node ?? '');
  if (node === undefined || seen === undefined) return undefined;

  const installer = traitsOf(step).pulls === 'installer' ? overlookedInstaller(node) : undefined;
  if (installer !== undefined && runsOtherImage(seen, installer))
    return 'it installs the image of a patch with `extraMounts`, which Ichor up to 0.6.0 overlooked';

  const config = valueOf(seen.facts.config);
  const added =
    config?.differences.filter(
      (difference) => difference.change === 'added' && settlesDifference(step, difference, config),
    ) ?? [];
  if (added.length === 0) return undefined;

  const omitted = omittedSettings(node).find((name) =>
    added.some(({ document, path }) => `${document} ${path}`.includes(name)),
  );
  return omitted && `it adds ${omitted}, which Ichor up to 0.6.0 left out for these patches`;
}

/**
 * Returns true if the node got an Image Factory installer in place of the one that was overlooked. A new version of the right installer is
 * an ordinary upgrade.
 */
function runsOtherImage(seen: NodeObservation, installer: string): boolean {
  const wanted = parseInstallerImage(installer);
  const schematic = valueOf(seen.facts.schematic);
  if (wanted.kind === 'factory') return wanted.schematicId !== schematic;
  const recorded = recordedInstaller(seen);
  return recorded === undefined ? schematic !== undefined : parseInstallerImage(recorded).kind === 'factory';
}
