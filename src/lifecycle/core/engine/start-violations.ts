/** Finds the invariants that a step would violate if it started now, beside the steps that are under way. */
import type { Observation } from '../../../observe/facts/observation.ts';
import { violationsOfStart, type Violation } from '../plan/invariants.ts';
import type { Step } from '../step/step.ts';
import type { Engine } from './engine.ts';
import type { JoiningWorkers } from './joining-workers.ts';
import type { RoundState } from './wait-cause.ts';

interface Starting extends Pick<RoundState, 'disruptions'> {
  readonly engine: Engine;
  readonly joining: JoiningWorkers;
  readonly step: Step;
}

export function startViolations(
  { engine, step, disruptions, joining }: Starting,
  observation: Observation,
): readonly Violation[] {
  return violationsOfStart(step, disruptions.inProgress(), {
    cluster: engine.cluster,
    observation,
    confirmed: engine.tools.confirmed,
    joining: joining.names,
  });
}
