/**
 * Runs a plan's steps concurrently, each as soon as its dependencies are done. The engine observes before and after every action, so that
 * nothing is done twice and a step is done only when an observation confirms it.
 */
import type { NodeSpec } from '../../../spec/model.ts';
import { monotonic, type Clock } from '../../../base/system.ts';
import { DisruptionLog } from './disrupted-nodes.ts';
import { BudgetHolds } from './budget-holds.ts';
import type { RunLease } from './run-lease.ts';
import type { EventBody } from './event.ts';
import { JoiningWorkers } from './joining-workers.ts';
import { HeadStart } from './control-planes-first.ts';
import { createLimiter, type Limiter } from '../../../observe/discovery/concurrency-limit.ts';
import type { Observer } from '../../../observe/observer/observer.ts';
import { startPrefetch, stepsBehindPrecautions } from './prefetch.ts';
import { StepRun } from './step-run.ts';
import type { StepTools } from '../step/step-context.ts';
import { kindOf, type StepDefinition } from '../step/step-kind.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Step } from '../step/step.ts';
import type { IchorError } from '../../../base/errors.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';
import type { RunCauses } from '../../../health/run-causes.ts';
import type { Planned } from './assess.ts';
import { Diagnoses } from './diagnoses.ts';
import type { RoundState } from './wait-cause.ts';
import type { ChangeLog } from './change-log.ts';

export interface Engine {
  readonly cluster: Fleet;
  readonly observer: Observer;
  readonly tools: StepTools;
  readonly clock: Clock;
  readonly emit: Emit;
  /** The maximum number of concurrent actions. Control planes and workers are counted separately. */
  readonly parallel: number;
  /** Lengthens a step's pause between polls, given how long nothing has changed. A node's event still ends the pause. Real runs have none. */
  readonly minPauseMs?: (quietMs: number) => number;
  readonly kindOf?: (step: Step) => StepDefinition;
  /** True if the step still fits its maintenance window. It is absent if no window applies. */
  readonly isInTime?: (step: Step, observation: Observation) => boolean;
  /** The Lease that locks out other runs. It is absent if no other program can change the cluster. */
  readonly lease?: RunLease;
  /** Diagnoses the cluster as `status` does. `known` is a fresh observation with its plan. */
  readonly readCauses?: (signal: AbortSignal, known?: Planned) => Promise<RunCauses>;
  /**
   * The hint after a timeout, for a command that must not simply be repeated. A step's own hint takes
   * precedence.
   */
  readonly deadlineHint?: string;
  /** Gets what the steps change, so that it can be taken back. */
  readonly changes?: ChangeLog;
  /** Called when a step's request was accepted or may have arrived. */
  readonly onCalled?: (step: Step) => void | Promise<void>;
}

/** Emits an event with a header and sequence number; `about` names its step and node. */
export type Emit = (body: EventBody, about?: { readonly node?: string; readonly step?: string }) => void;

export type StepOutcome =
  | { readonly kind: 'done' | 'skipped'; readonly step: Step }
  | { readonly kind: 'failed'; readonly step: Step; readonly error: IchorError }
  /** The step was deferred to the next plan. */
  | { readonly kind: 'replanned'; readonly step: Step }
  | { readonly kind: 'blocked'; readonly step: Step; readonly by: string }
  | { readonly kind: 'interrupted'; readonly step: Step };

/** Resolves when every step has an outcome. A failed step blocks only its dependents. It never rejects. */
export async function runSteps(
  engine: Engine,
  steps: readonly Step[],
  signal: AbortSignal,
): Promise<readonly StepOutcome[]> {
  const outcomes = new Map<string, Promise<StepOutcome>>();
  const shared: SharedRunState = {
    engine,
    polls: {
      controlplane: createLimiter(MAX_CONCURRENT_POLLS.controlplane),
      worker: createLimiter(MAX_CONCURRENT_POLLS.worker),
    },
    actions: { controlplane: createLimiter(engine.parallel), worker: createLimiter(engine.parallel) },
    disruptions: new DisruptionLog(steps),
    joining: new JoiningWorkers(engine.cluster, steps),
    budgets: new BudgetHolds(engine.tools.confirmed),
    headStart: new HeadStart(engine.clock, firstOfControlPlanes(engine, steps)),
    diagnoses: new Diagnoses(engine.clock, engine.readCauses),
    prefetching: stepsBehindPrecautions(steps),
    open: new Set(steps),
    endedAt: new Map(),
  };

  for (const step of steps) {
    // Steps are in dependency order, so the promises of their dependencies exist already.
    const before = step.waitsFor.flatMap((id) => outcomes.get(id) ?? []);
    outcomes.set(step.id, runInTurn(shared, step, before, signal));
  }

  return Promise.all(outcomes.values()).finally(() => shared.diagnoses.close());
}

/**
 * Limits on concurrent observations. They are high because polling a silent machine is slow but cheap, and
 * must not delay the others. The workers' limit is lower so that they do not crowd out the control planes.
 */
const MAX_CONCURRENT_POLLS = { controlplane: 256, worker: 32 } as const;

interface SharedRunState extends RoundState {
  readonly engine: Engine;
  readonly polls: Readonly<Record<NodeSpec['role'], Limiter>>;
  /** Each role has its own limiter, so that control planes do not queue behind a hundred workers. */
  readonly actions: Readonly<Record<NodeSpec['role'], Limiter>>;
  readonly joining: JoiningWorkers;
  readonly budgets: BudgetHolds;
  /** Control planes start before the workers. */
  readonly headStart: HeadStart;
  /** The steps that may download before their turn. */
  readonly prefetching: ReadonlySet<Step>;
}

/** Returns the control planes' steps that have an action and no dependencies. */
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
  shared: SharedRunState,
  step: Step,
  before: readonly Promise<StepOutcome>[],
  signal: AbortSignal,
): Promise<StepOutcome> {
  const { engine, disruptions } = shared;
  const kind = (engine.kindOf ?? kindOf)(step);
  const prefetch = shared.prefetching.has(step) ? startPrefetch(step, kind.action, engine.tools, signal) : undefined;
  const earlier = await Promise.all(before);
  const obstacle = earlier.find((outcome) => outcome.kind !== 'done' && outcome.kind !== 'skipped');
  let outcome: StepOutcome;

  if (obstacle) {
    engine.emit({ kind: 'step-blocked', by: obstacle.step.id }, { step: step.id, node: step.node });
    outcome = { kind: 'blocked', step, by: obstacle.step.id };
  } else {
    const role = roleOf(engine, step);
    const stepRun = new StepRun({
      ...shared,
      polls: shared.polls[role],
      actions: shared.actions[role],
      role,
      step,
      kind,
      prefetched: prefetch?.take,
    });
    outcome = await (engine.changes?.runStep(step, signal, (own) => stepRun.run(own)) ?? stepRun.run(signal));
    const isDone = outcome.kind === 'done';

    for (const message of (await kind.afterwards?.(step, engine.tools, isDone, stepRun.latestObservation)) ?? [])
      engine.emit({ kind: 'step-progress', message, isNotice: true }, { step: step.id, node: step.node });
  }

  prefetch?.cancel();
  shared.open.delete(step);
  if (outcome.kind === 'done') shared.endedAt.set(step.node, monotonic(engine.clock));
  shared.headStart.markBegun(step.id);
  disruptions.settle(step, outcome.kind === 'failed');
  shared.joining.settle(step, outcome.kind === 'failed');

  return outcome;
}
