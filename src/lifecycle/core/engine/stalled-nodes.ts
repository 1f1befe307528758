/**
 * Detects within a minute that a run is waiting for a machine that is off, has no route, or has a wrong clock. Asks whether to keep waiting,
 * or just reports it if there is no terminal.
 */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { monotonic, type Clock } from '../../../base/system.ts';
import { nodeIn, type Observation, type Reached } from '../../../observe/facts/observation.ts';
import { CLOCKS_APART } from '../../../observe/discovery/connect.ts';
import { describeBarrier, describePort, portHint } from '../../../observe/facts/port-state.ts';
import type { Step } from '../step/step.ts';
import { runSteps, type Emit, type Engine, type StepOutcome } from './engine.ts';
import { traitsOf } from '../step/step-kind.ts';

/** Shows the reasons and resolves with false to stop the run. The signal cancels the prompt once the machines answer. */
export type AskToWait = (reasons: string, signal: AbortSignal) => Promise<boolean>;

export interface WatchedOutcomes {
  readonly outcomes: readonly StepOutcome[];
  /** The error that stops the run if the user declines to wait. */
  readonly refusal?: IchorError;
}

/** Runs the steps like `runSteps`, but aborts all steps if the user declines to wait. */
export async function runStepsWatched(
  engine: Engine,
  { steps, observation }: Pick<WatchDeps, 'steps' | 'observation'>,
  ask: AskToWait | undefined,
  signal: AbortSignal,
): Promise<WatchedOutcomes> {
  const stop = new AbortController();
  const onParent = (): void => stop.abort(signal.reason);
  if (signal.aborted) onParent();
  signal.addEventListener('abort', onParent, { once: true });
  let refusal: IchorError | undefined;
  const watch = new StalledNodes({
    clock: engine.clock,
    emit: engine.emit,
    steps,
    observation,
    ask,
    onRefusal(reason) {
      refusal = reason;
      stop.abort(reason);
    },
  });

  try {
    const outcomes = await runSteps({ ...engine, emit: watch.emit }, steps, stop.signal);
    return { outcomes, refusal };
  } finally {
    watch.close();
    signal.removeEventListener('abort', onParent);
  }
}

interface WatchDeps {
  readonly clock: Clock;
  readonly emit: Emit;
  readonly steps: readonly Step[];
  /** The plan's observation. Unlike a step's polls, it has tested the ports of silent nodes. */
  readonly observation: Observation;
  readonly ask: AskToWait | undefined;
  readonly onRefusal: (reason: IchorError) => void;
}

interface Obstacle {
  readonly why: string;
  readonly hint: string;
  /** True if the obstacle is reported even for a machine that this run has reached before. */
  readonly isLasting: boolean;
  readonly patienceMs: number;
}

interface Stall {
  readonly since: number;
  readonly obstacle: Obstacle;
  readonly isReported: boolean;
}

/**
 * This says how long to wait before reporting a stalled node, which gives a time server a chance to correct its clock. Including the
 * initial observation, the wait stays under a minute.
 */
const REPORT_AFTER_MS = 30_000;
/** This says how long to wait before reporting a blocked network path, since a VPN may be down only briefly. */
const BARRIER_REPORT_AFTER_MS = 10_000;
const CHECK_INTERVAL_MS = 5_000;

class StalledNodes {
  readonly #deps: WatchDeps;
  readonly #stalls = new Map<string, Stall>();
  /** When the wait began for each node that has not been reached yet. */
  readonly #awaited = new Map<string, { readonly since: number; readonly startMs: number }>();
  #question: { readonly nodes: readonly string[]; readonly stop: AbortController } | undefined;
  #cancel: () => void;

  constructor(deps: WatchDeps) {
    this.#deps = deps;
    this.#cancel = deps.clock.setTimer(CHECK_INTERVAL_MS, () => this.#checkStalls());
  }

  /** Forwards events, and uses them to track which nodes are reachable. */
  readonly emit: Emit = (body, about = {}) => {
    this.#deps.emit(body, about);
    if (body.kind === 'observed') for (const { node, reached } of body.nodes) this.#recordReachability(node, reached);
    const step = this.#deps.steps.find(({ id }) => id === about.step);
    if (step?.node === undefined || traitsOf(step).milestone !== 'answers') return;
    if (body.kind === 'step-started') this.#awaited.set(step.node, this.#startWait(step));
    if (body.kind === 'step-done' || body.kind === 'step-failed') this.#awaited.delete(step.node);
  };

  close(): void {
    this.#cancel();
    this.#question?.stop.abort();
  }

  /** Starts the wait for a node's first answer. Allows extra boot time if an earlier step has just started the machine. */
  #startWait({ waitsFor, estimateMs }: Step): { readonly since: number; readonly startMs: number } {
    return { since: monotonic(this.#deps.clock), startMs: waitsFor.length === 0 ? 0 : 2 * estimateMs };
  }

  #recordReachability(node: string, reached: Reached): void {
    const obstacle = obstacleOf(reached, nodeIn(this.#deps.observation, node)?.reached);
    const known = this.#stalls.get(node);
    if (obstacle !== undefined) {
      this.#stalls.set(node, { since: monotonic(this.#deps.clock), isReported: false, ...known, obstacle });
      return;
    }

    this.#stalls.delete(node);
    if (this.#question?.nodes.every((name) => !this.#stalls.has(name)) === true) this.#question.stop.abort();
  }

  #checkStalls(): void {
    this.#cancel = this.#deps.clock.setTimer(CHECK_INTERVAL_MS, () => this.#checkStalls());
    if (this.#question !== undefined) return;

    const due = [...this.#stalls].filter(([node, stall]) => this.#isDue(node, stall));
    if (due.length === 0) return;

    for (const [node, stall] of due) this.#stalls.set(node, { ...stall, isReported: true });
    const { ask, emit, steps } = this.#deps;
    if (ask !== undefined) return void this.#ask(ask, due);

    for (const [node, { obstacle }] of due) {
      const step = steps.find((candidate) => candidate.node === node)?.id;
      emit({ kind: 'step-progress', message: `${obstacle.why}. ${obstacle.hint}` }, { node, step });
    }
  }

  #isDue(node: string, { since, obstacle, isReported }: Stall): boolean {
    if (isReported) return false;
    const now = monotonic(this.#deps.clock);
    const awaited = this.#awaited.get(node);
    if (awaited !== undefined) return now - awaited.since >= Math.max(awaited.startMs, obstacle.patienceMs);
    return obstacle.isLasting && now - since >= obstacle.patienceMs;
  }

  async #ask(ask: AskToWait, due: readonly (readonly [string, Stall])[]): Promise<void> {
    const nodes = due.map(([node]) => node);
    const stop = new AbortController();
    this.#question = { nodes, stop };
    const reasons = reasonsOf(due);

    try {
      if (await ask(reasons.map(({ why, hint }) => `${why}. ${hint}`).join('\n'), stop.signal)) return;
      if (stop.signal.aborted) return;

      const [first] = reasons;
      this.#deps.onRefusal(
        new IchorError('unreachable', `stopped waiting: ${reasons.map(({ why }) => why).join('; ')}`, {
          hint: `${first?.hint ?? ''} Then run the same command again to continue.`.trim(),
        }),
      );
    } catch (reason) {
      if (stop.signal.aborted) return;
      this.#deps.onRefusal(reason instanceof IchorError ? reason : new IchorError('internal', messageOf(reason)));
    } finally {
      this.#question = undefined;
    }
  }
}

/** Groups machines with the same problem into one reason. */
function reasonsOf(due: readonly (readonly [string, Stall])[]): readonly Pick<Obstacle, 'why' | 'hint'>[] {
  const groups = new Map<string, { readonly names: string[]; readonly obstacle: Obstacle }>();
  for (const [node, { obstacle }] of due) {
    const key = `${obstacle.why}\n${obstacle.hint}`;
    const group = groups.get(key) ?? { names: [], obstacle };
    group.names.push(node);
    groups.set(key, group);
  }

  return [...groups.values()].map(({ names, obstacle: { why, hint } }) => ({
    why: `${names.join(', ')}: ${why}`,
    hint,
  }));
}

function obstacleOf(reached: Reached, planned: Reached | undefined): Obstacle | undefined {
  if (reached.kind !== 'unreachable') return undefined;

  const { why, hint, away = [] } = reached;
  const last = away.at(-1);
  if (last?.barrier !== undefined)
    return {
      why: describeBarrier(last.barrier),
      hint: portHint(last.barrier),
      isLasting: true,
      patienceMs: BARRIER_REPORT_AFTER_MS,
    };

  if (why === CLOCKS_APART && hint !== undefined) return { why, hint, isLasting: true, patienceMs: REPORT_AFTER_MS };
  // A machine that is up with its port closed is starting or installing.
  if (last?.isUp === true) return undefined;

  const open = planned?.kind === 'unreachable' ? planned.ports?.find(({ state }) => state === 'open') : undefined;
  if (open !== undefined && hint === undefined)
    return { why: describePort(open), hint: portHint(open.state), isLasting: false, patienceMs: REPORT_AFTER_MS };

  return {
    why: hint === undefined ? 'nothing answers at its address' : why,
    hint:
      hint ??
      'Check that the machine is on and booted into Talos. Then check its cable, its VLAN and its address in the cluster file.',
    isLasting: false,
    patienceMs: REPORT_AFTER_MS,
  };
}
