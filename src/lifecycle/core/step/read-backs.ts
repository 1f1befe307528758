/** Stops a rollout if a node accepts a setting that then has no effect. */
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { describeIneffective } from '../../../observe/read-back/compare.ts';
import type { Judgement } from './step-kind.ts';

/** Waits for the step's settings to take effect, ignoring settings that were ineffective before the call. */
export function checkSettingsInEffect(
  { node, facts }: NodeObservation,
  before: Observation | undefined,
): Judgement | undefined {
  const earlier = before && nodeIn(before, node);
  const known = (earlier && valueOf(earlier.facts.ineffective))?.map(describeIneffective);
  const ineffectiveSetting =
    known && valueOf(facts.ineffective)?.find((setting) => !known.includes(describeIneffective(setting)));
  if (ineffectiveSetting === undefined) return undefined;

  return {
    kind: 'pending',
    waitingFor: `${node} to apply its ${describeIneffective(ineffectiveSetting)}`,
    hint: `The config is stored, and the setting is not in effect until ${ineffectiveSetting.until}.`,
    patienceMs: 60_000,
    isFault: true,
  };
}
