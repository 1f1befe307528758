/** Keeps a setting that the first node accepts without effect from the other nodes. */
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { describeIneffective } from '../../../observe/read-back/compare.ts';
import type { Judgement } from './step-kind.ts';

/** Waits for the settings that the step has sent. One that was without effect before the call does not hold the step up. */
export function awaitReadBacks(
  { node, facts }: NodeObservation,
  before: Observation | undefined,
): Judgement | undefined {
  const earlier = before && nodeIn(before, node);
  const known = (earlier && valueOf(earlier.facts.ineffective))?.map(describeIneffective);
  const late = known && valueOf(facts.ineffective)?.find((one) => !known.includes(describeIneffective(one)));
  if (late === undefined) return undefined;
  return {
    kind: 'pending',
    waitingFor: `${node} to put into effect its ${describeIneffective(late)}`,
    hint: `The config is stored, and the setting is not in effect until ${late.until}.`,
    patienceMs: 60_000,
    isFault: true,
  };
}
