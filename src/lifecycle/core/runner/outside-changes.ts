/** Recognises steps that would undo what somebody else has changed since the approval. It answers only where both observations prove that. */
import type { AddonObservation } from '../../../kubernetes/addons/observe.ts';
import { triesConfig } from '../../../observe/facts/config-trial.ts';
import { nodeIn, valueOf, type ConfigObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { kindOf, sends, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { SECRET } from '../../../talos/settings/shown.ts';
import { overlapsSetting, outermostList } from '../../../talos/settings/setting.ts';

export interface Observations {
  readonly approved: Observation;
  readonly now: Observation;
}

/** Returns the differences that the step resolves, and that its node did not have at the approval. A change of a list may change the rest of it. */
export function newDifferences(step: Step, { approved, now }: Observations): readonly ConfigDifference[] {
  const known = observedConfig(step, approved)?.differences ?? [];
  const overlap = (difference: ConfigDifference, other: ConfigDifference): boolean =>
    overlapsSetting(outermostList(difference), outermostList(other));

  return (observedConfig(step, now)?.differences ?? []).filter(
    (difference) => sends(step, difference) && !known.some((other) => overlap(difference, other)),
  );
}

/** Returns true if new differences need no editor: a trial ends, a staged config boots, or a held-back part of the config becomes due. */
export function configChangesByItself(step: Step, { approved, now }: Observations): boolean {
  const isTrying = [approved, now].some(({ nodes }) =>
    nodes.some((seen) => seen.node === step.node && triesConfig(seen)),
  );
  const before = observedConfig(step, approved);
  if (isTrying || before === undefined) return isTrying;

  return (
    (before.wantedStored ?? before.unwantedStored) !== undefined ||
    before.wantedDigest !== observedConfig(step, now)?.wantedDigest
  );
}

export function undoesSetting(step: Step, seen: Observations): boolean {
  return (
    hasChanged(seen, (observation) => observedConfig(step, observation)?.digest) &&
    !configChangesByItself(step, seen) &&
    newDifferences(step, seen).length > 0
  );
}

/**
 * Returns true if an approved setting has got a third value. A hidden value may have, so it counts. The caller must know that this run has
 * sent nothing.
 */
export function overwritesNewValue(step: Step, seen: Observations): boolean {
  if (
    !hasChanged(seen, (observation) => observedConfig(step, observation)?.digest) ||
    configChangesByItself(step, seen)
  )
    return false;

  const known = observedConfig(step, seen.approved)?.differences ?? [];
  return (observedConfig(step, seen.now)?.differences ?? []).some(
    (difference) =>
      sends(step, difference) &&
      (difference.from === SECRET ||
        !known.some(({ place, from }) => place === difference.place && from === difference.from)),
  );
}

/** Returns true if the step sends a config, and its node has staged changes that are newer than the approval. Those change no running setting. */
export function undoesStaging(step: Step, { approved, now }: Observations, hasBegun: boolean): boolean {
  const before = observedConfig(step, approved);
  const after = observedConfig(step, now);
  if (before === undefined || kindOf(step).sendsConfig === undefined) return false;
  if (hasBegun && after?.isStagedByIchor === true) return false;

  return (after?.unwantedStored ?? []).some(
    (staged) => before.unwantedStored?.some(({ place, to }) => place === staged.place && to === staged.to) !== true,
  );
}

/** The caller must know that this run has not touched the node's image. */
export function undoesUpgrade(step: Step, seen: Observations): boolean {
  const factsOf = (observation: Observation) => nodeIn(observation, step.node ?? '')?.facts;
  return (
    step.impact === 'upgrade' &&
    (['talos', 'schematic'] as const).some((name) =>
      hasChanged(seen, (observation) => {
        const fact = factsOf(observation)?.[name];
        return fact && valueOf<unknown>(fact);
      }),
    )
  );
}

/** The caller must know that this run has not touched the add-on. */
export function undoesAddonChange(step: Step, seen: Observations): boolean {
  return (
    hasChanged(seen, (observation) => addonOf(step, observation)?.digest) ||
    hasChanged(seen, (observation) => addonOf(step, observation)?.release?.revision)
  );
}

/** Returns the installed add-on that the step writes. */
export function addonOf(step: Step, { platform }: Observation): AddonObservation | undefined {
  const { addon } = traitsOf(step);
  return (platform && valueOf(platform))?.addons.find(({ name }) => name === addon?.name);
}

function hasChanged({ approved, now }: Observations, read: (observation: Observation) => unknown): boolean {
  const before = read(approved);
  const after = read(now);
  return before !== undefined && after !== undefined && JSON.stringify(before) !== JSON.stringify(after);
}

function observedConfig({ node = '' }: Step, observation: Observation): ConfigObservation | undefined {
  const seen = nodeIn(observation, node);
  return seen && valueOf(seen.facts.config);
}
