/** Stops an upgrade after which a node is certain not to start: behind a TPM volume, or with a config that the new Talos refuses. */
import { holdsTpmLock, TPM_LOCKED_ERROR, waitsForTpmVolumes } from '../../catalog/tpm-lock.ts';
import { compareVersions } from '../../catalog/version.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { Draft } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { upgrade } from './steps/upgrade.ts';

/** The ids of the steps that lead to the node's upgrade: its own, or else those of an earlier stage, since the run would go on to the last. */
export function stepsTowardUpgrade({ input, steps }: Draft, node: NodeSpec): readonly string[] {
  const own = upgrade.among(steps).filter((step) => step.node === node.name);
  if (own.length > 0) return own.map(({ id }) => id);

  const seen = nodeIn(input.observation, node.name);
  const runs = seen && valueOf(seen.facts.talos);
  if (runs === undefined || compareVersions(runs, node.talos) === 0) return [];

  return steps.filter((step) => traitsOf(step).isOfStage === true).map(({ id }) => id);
}

export function upgradeHazardFindings(draft: Draft, node: NodeSpec): readonly Finding[] {
  const seen = nodeIn(draft.input.observation, node.name);
  const stops = stepsTowardUpgrade(draft, node);
  if (seen?.reached.kind !== 'secure' || stops.length === 0) return [];

  return [...tpmVolumeFindings(node, seen, stops), ...refusedConfigFindings(draft, node, seen, stops)].map((finding) =>
    findingAboutNode(node, finding),
  );
}

function tpmVolumeFindings(node: NodeSpec, { facts }: NodeObservation, stops: readonly string[]): readonly Finding[] {
  const sealed = valueOf(facts.configKinds)?.sealed ?? [];
  if (sealed.length === 0 || !waitsForTpmVolumes(node.talos)) return [];

  const reason = `Talos ${node.talos} starts no container until every volume with a TPM key is ready`;
  if (facts.volumes.kind === 'unread')
    return [
      {
        ...byRule('tpm-volume-pending'),
        message: `${reason}, and Ichor could not read the volumes of ${node.name}: ${facts.volumes.why}`,
      },
    ];

  return facts.volumes.value
    .filter(({ id, phase }) => sealed.some((volume) => volume.id === id) && holdsTpmLock(phase))
    .filter(({ error = '' }) => !error.includes(TPM_LOCKED_ERROR))
    .map(({ id, phase, error }) => ({
      ...byRule('tpm-volume-pending'),
      message: `${node.name} would run no pod after the upgrade: ${reason}, and ${id} is ${phase}${error === undefined ? '' : ` (${error})`}`,
      hint: 'Repair the volume or remove it from the file, and apply that before you change `talos` or the image. `ichor doctor` shows why it is not ready.',
      stops,
    }));
}

/** The node upgrades with the config that it runs, so a correction in the same edit comes too late, except in a later stage. */
function refusedConfigFindings(
  draft: Draft,
  node: NodeSpec,
  { facts }: NodeObservation,
  stops: readonly string[],
): readonly Finding[] {
  const [refusal] = valueOf(facts.configKinds)?.refusals ?? [];
  if (refusal === undefined) return [];

  const { talos, settings } = refusal;
  const own = draft.steps.filter((step) => step.node === node.name);
  const isNext = upgrade.among(own).some(({ args }) => args.talos === talos);
  const mayBeCorrected = !isNext && own.some((step) => (traitsOf(step).sends ?? []).length > 0);

  return [
    {
      ...byRule('saved-config-refused'),
      message: `Talos ${talos} refuses the config that ${node.name} runs (${settings.join(', ')}), so the upgrade to it would fail${mayBeCorrected ? ', unless an earlier stage corrects that' : ''}`,
      hint: `Keep \`talos: ${valueOf(facts.talos) ?? ''}\`, correct or remove these settings, and run \`ichor apply\`. Then upgrade. If a setting was never in the file, \`ichor apply --prune\` removes it.`,
      stops: !mayBeCorrected ? stops : undefined,
    },
  ];
}
