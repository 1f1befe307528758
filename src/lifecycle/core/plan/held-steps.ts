/**
 * Holds steps until a maintenance window if they take a node down, restart a shared service, or depend on such a step. All other steps run at
 * any time.
 */
import type { Cluster } from '../../../spec/model.ts';
import { criticalPathMs } from '../step/estimates.ts';
import type { Step } from '../step/step.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { countsTowardDisruptionLimit } from './invariants.ts';
import { windowStateAt, momentText, type WindowState } from './maintenance-window.ts';
import { withoutSteps, type HeldStep, type Plan } from './plan.ts';
import { windowsOf } from '../../../observe/facts/waves.ts';
import { SKIP_WINDOW, type Confirmed } from '../consent/consent.ts';
import { traitsOf } from '../step/step-kind.ts';

export interface WindowInput {
  readonly cluster: Pick<Cluster, 'limits'>;
  readonly observation: Observation;
  readonly confirmed?: Confirmed;
  readonly now: number;
  /** Nodes whose disruption an interrupted run began in a window, and which may be finished outside it. */
  readonly begun?: ReadonlySet<string>;
}

/** Returns whether the step may begin now, so that it ends while its window is open. */
export function stepWindowState(step: Step, { cluster, observation, confirmed, now, begun }: WindowInput): WindowState {
  const { beginsOutageMs, continuesOutage, completesEdit } = traitsOf(step);
  if (begun?.has(step.node ?? '') === true || continuesOutage === true || completesEdit === true)
    return { kind: 'open' };
  if (beginsOutageMs !== undefined && confirmed?.has(SKIP_WINDOW) !== true) {
    const states = observation.nodes.map(({ node }) => windowStateAt(windowsOf(cluster, node), now, beginsOutageMs));
    return states.find(({ kind }) => kind === 'closed') ?? { kind: 'open' };
  }

  if (
    step.node === undefined ||
    confirmed?.has(SKIP_WINDOW) === true ||
    !countsTowardDisruptionLimit(step, observation)
  )
    return { kind: 'open' };

  return windowStateAt(windowsOf(cluster, step.node), now, step.estimateMs);
}

/** Moves the steps that must wait for a window from `steps` to `held`. */
export function holdSteps(plan: Plan, input: WindowInput): Plan {
  return hold(plan, input.cluster, (step) => stepWindowState(step, input));
}

/** In unattended runs, changes to the pod network and storage also wait for the cluster's window. */
export function holdDisruptions(
  plan: Plan,
  { cluster, observation }: Pick<WindowInput, 'cluster' | 'observation'>,
): Plan {
  return hold(plan, cluster, (step) =>
    traitsOf(step).disruptsPods === true
      ? windowStateAt(windowsOf(cluster, ''), observation.at, step.estimateMs)
      : { kind: 'open' },
  );
}

function hold(plan: Plan, cluster: WindowInput['cluster'], windowOf: (step: Step) => WindowState): Plan {
  const held = new Map<string, HeldStep>();
  for (const step of plan.steps) {
    const windowState = windowOf(step);
    const before = traitsOf(step).isIndependent ? undefined : step.waitsFor.map((id) => held.get(id)).find(Boolean);
    if (windowState.kind === 'open' && before === undefined) continue;
    const until = windowState.kind === 'closed' ? untilText(step, windowState, cluster) : (before?.until ?? '');
    held.set(step.id, { step, until });
  }

  if (held.size === 0) return plan;

  const all = [...held.values()];
  const steps = withoutPostponed(
    plan.steps,
    all.map(({ step }) => step),
  );

  return { ...plan, steps, held: [...(plan.held ?? []), ...all], estimateMs: criticalPathMs(steps) };
}

/** Removes postponed steps and their image pulls, since the images might be deleted again before the upgrade. */
export function withoutPostponed(steps: readonly Step[], postponed: readonly Step[]): readonly Step[] {
  const ids = new Set(postponed.map(({ id }) => id));
  const upgraded = new Set(
    postponed.filter((step) => traitsOf(step).upgrades === 'kubernetes').map(({ node }) => node),
  );

  return withoutSteps(
    steps,
    (step) => !ids.has(step.id) && !(traitsOf(step).pulls === 'kubernetes' && upgraded.has(step.node)),
  );
}

function untilText(
  step: Step,
  { opensAt }: WindowState & { kind: 'closed' },
  cluster: Pick<Cluster, 'limits'>,
): string {
  const [window] = windowsOf(cluster, step.node ?? '');
  return opensAt === undefined
    ? `no window is long enough for about ${Math.ceil((traitsOf(step).beginsOutageMs ?? step.estimateMs) / 60_000)} min`
    : momentText(opensAt, window?.timezone ?? 'UTC');
}
