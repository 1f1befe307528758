/** Keeps a setting that the first node accepts without effect from the other nodes. */
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { describeIneffective } from '../../observe/read-back/compare.ts';
import { faulty, type Judgement } from './step-kind.ts';

/** Waits for the settings that the step has sent. One that was without effect before the call does not hold the step up. */
export function awaitReadBacks(
  { node, facts }: NodeObservation,
  before: Observation | undefined,
): Judgement | undefined {
  const earlier = before && nodeIn(before, node);
  const known = (earlier && valueOf(earlier.facts.ineffective))?.map(describeIneffective);
  const late = known && valueOf(facts.ineffective)?.find((one) => !known.includes(describeIneffective(one)));
  return (
    late &&
    faulty(
      `${node} to put into effect its ${describeIneffective(late)}`,
      `The config is stored, and the setting is not in effect until ${late.until}.`,
    )
  );
}
