/**
 * Runs the steps of a plan: each as soon as those that it waits for are done, side by side, generic over their kinds. There is an
 * observation before and after every action; nothing is done twice, and a step is "done" only when the later observation shows it.
 */
import type { NodeSpec } from '../../../spec/model.ts';
import type { Clock } from '../../../base/system.ts';
import { DisruptionLog } from './disrupted-nodes.ts';
import { BudgetHolds } from './budget-holds.ts';
import type { RunLease } from './run-lease.ts';
import type { EventBody } from './event.ts';
import { JoiningWorkers } from './joining-workers.ts';
import { HeadStart } from './control-planes-first.ts';
import { createLimiter, type Limiter } from '../../../observe/discovery/concurrency-limit.ts';
import type { Observer } from '../../../observe/observer/observer.ts';
import { StepRun } from './step-run.ts';
import type { StepTools } from '../step/step-context.ts';
import { kindOf, type StepDefinition } from '../step/step-kind.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Step } from '../step/step.ts';
import type { IchorError } from '../../../base/errors.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';

export interface Engine {
  readonly cluster: Fleet;
  readonly observer: Observer;
  readonly tools: StepTools;
  readonly clock: Clock;
  readonly emit: Emit;
  /** Number of actions that run at once, for control planes and for workers each. */
  readonly parallel: number;
  readonly kindOf?: (step: Step) => StepDefinition;
  /** Whether the step may still begin by the clock; absent where no maintenance window counts. */
  readonly isInTime?: (step: Step, observation: Observation) => boolean;
  /** Absent where no other program can change the cluster. */
  readonly lease?: RunLease | undefined;
  /** What to do after a deadline, for a command that must not simply be repeated. A step's own hint comes first. */
  readonly deadlineHint?: string;
  /** Told when the call of a step was accepted, or may have arrived. */
  readonly onCalled?: (step: Step) => void;
}

/** Adds head and sequence number; `about` names the step and node of the event. */
export type Emit = (body: EventBody, about?: { readonly node?: string; readonly step?: string }) => void;

export type StepOutcome =
  | { readonly kind: 'done' | 'skipped'; readonly step: Step }
  | { readonly kind: 'failed'; readonly step: Step; readonly error: IchorError }
  /** Left to the next plan. */
  | { readonly kind: 'replanned'; readonly step: Step }
  | { readonly kind: 'blocked'; readonly step: Step; readonly by: string }
  | { readonly kind: 'interrupted'; readonly step: Step };

/** Resolves when every step has an outcome; a failed one blocks only those that wait for it. Never rejects. */
export async function runSteps(
  engine: Engine,
  steps: readonly Step[],
  signal: AbortSignal,
): Promise<readonly StepOutcome[]> {
  const outcomes = new Map<string, Promise<StepOutcome>>();
  const shared: Shared = {
    engine,
    looks: {
      controlplane: createLimiter(LOOKS_AT_ONCE.controlplane),
      worker: createLimiter(LOOKS_AT_ONCE.worker),
    },
    actions: { controlplane: createLimiter(engine.parallel), worker: createLimiter(engine.parallel) },
    disruptions: new DisruptionLog(steps),
    joining: new JoiningWorkers(engine.cluster, steps),
    budgets: new BudgetHolds(engine.tools.confirmed),
    headStart: new HeadStart(engine.clock, firstOfControlPlanes(engine, steps)),
  };
  for (const step of steps) {
    // Steps come after those that they wait for, so these have their promises already.
    const before = step.waitsFor.flatMap((id) => outcomes.get(id) ?? []);
    outcomes.set(step.id, runInTurn(shared, step, before, signal));
  }
  return Promise.all(outcomes.values());
}

/**
 * Many: a look at a silent machine takes seconds and costs nothing, and must not delay the others. Fewer for workers, so that a look at a
 * control plane does not queue behind a hundred of them.
 */
const LOOKS_AT_ONCE = { controlplane: 256, worker: 32 } as const;

interface Shared {
  readonly engine: Engine;
  readonly looks: Readonly<Record<NodeSpec['role'], Limiter>>;
  /** The cluster waits for its control planes, so they do not queue behind a hundred workers. */
  readonly actions: Readonly<Record<NodeSpec['role'], Limiter>>;
  readonly disruptions: DisruptionLog;
  readonly joining: JoiningWorkers;
  readonly budgets: BudgetHolds;
  /** Control planes start before the workers. */
  readonly headStart: HeadStart;
}

/** The steps with which control planes begin to change something. */
function firstOfControlPlanes(engine: Engine, steps: readonly Step[]): readonly string[] {
  return steps
    .filter((step) => step.waitsFor.length === 0 && (engine.kindOf ?? kindOf)(step).action !== undefined)
    .filter((step) => roleOf(engine, step) === 'controlplane')
    .map((step) => step.id);
}

function roleOf(engine: Engine, step: Step): NodeSpec['role'] {
  return engine.cluster.nodes.find((node) => node.name === step.node)?.role ?? 'controlplane';
}

async function runInTurn(
  shared: Shared,
  step: Step,
  before: readonly Promise<StepOutcome>[],
  signal: AbortSignal,
): Promise<StepOutcome> {
  const { engine, disruptions } = shared;
  const earlier = await Promise.all(before);
  const obstacle = earlier.find((outcome) => outcome.kind !== 'done' && outcome.kind !== 'skipped');
  let outcome: StepOutcome;
  if (obstacle) {
    engine.emit(
      { kind: 'step-blocked', by: obstacle.step.id },
      { step: step.id, ...(step.node === undefined ? {} : { node: step.node }) },
    );
    outcome = { kind: 'blocked', step, by: obstacle.step.id };
  } else {
    const kind = (engine.kindOf ?? kindOf)(step);
    const role = roleOf(engine, step);
    outcome = await new StepRun({
      ...shared,
      looks: shared.looks[role],
      actions: shared.actions[role],
      role,
      step,
      kind,
    }).run(signal);
    for (const message of (await kind.afterwards?.(step, engine.tools, outcome.kind === 'done')) ?? [])
      engine.emit(
        { kind: 'step-progress', message },
        { step: step.id, ...(step.node === undefined ? {} : { node: step.node }) },
      );
  }
  shared.headStart.begun(step.id);
  disruptions.settle(step, outcome.kind === 'failed');
  shared.joining.settle(step, outcome.kind === 'failed');
  return outcome;
}
