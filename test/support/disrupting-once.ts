/** Every run of every test on simulated machines is held to this: a step makes its disruptive call once. */
import type { RunEvent } from '../../src/lifecycle/core/engine/event.ts';
import type { Simulation } from '../../src/sim/simulation.ts';

const DISRUPTIVE = / (Reboot|Upgrade|Rollback|Reset|Shutdown)$/;

/** Rejects when a machine got more such calls than steps have asked for. Each fault that struck the machine excuses one more. */
export async function disruptingOnce<T>(
  simulation: Simulation,
  events: readonly RunEvent[],
  run: () => Promise<T>,
): Promise<T> {
  const { faults } = simulation;
  const before = new Map(faults.calls);
  const first = events.length;
  const struck: string[] = [];
  const atStart = simulation.views();
  const result = await run().finally(faults.onHit(({ machine }) => struck.push(machine)));
  const own = events.slice(first);
  const plans = own.flatMap((event) => (event.kind === 'plan' ? event.plan.steps : []));
  const disruptive = new Set(
    plans.filter(({ impact }) => !['none', 'live', 'restart', 'network'].includes(impact)).map(({ id }) => id),
  );

  // A revert is as disruptive as the step that it takes back.
  const started = own.filter(
    ({ kind, step = '' }) => kind === 'step-started' && disruptive.has(step.replace(/^revert\//, '')),
  );
  const most = Math.max(0, ...started.map(({ node }) => started.filter((other) => other.node === node).length));

  // After a kill or a fault, a run asks LifecycleService with empty requests whether its installer still runs.
  const probed = atStart.flatMap(({ name, run: boot }) => {
    const mayRun =
      struck.includes(name) ||
      boot?.log.some(({ text }) => /starting upgrade|LifecycleService started/.test(text)) === true;
    return mayRun && (boot?.version.minor ?? 0) >= 13 ? `${name} Upgrade` : [];
  });

  for (const [call, count] of faults.calls) {
    if (probed.includes(call)) continue;
    const calls = count - (before.get(call) ?? 0) - struck.filter((machine) => call.startsWith(`${machine} `)).length;
    if (DISRUPTIVE.test(call) && calls > most) throw new Error(`${call} was called ${calls} times by ${most} steps`);
  }

  // A refused Bootstrap does nothing. One that is accepted cancels the pull of etcd's image, also that of an earlier run.
  for (const { name, run: boot } of simulation.views()) {
    const notes = boot?.services['etcd']?.notes ?? [];
    const asked = notes.filter(({ message }) => message === 'Bootstrap requested');
    const failures = notes.filter(({ state, message }) => state === 'Failed' && !message.endsWith('context canceled'));
    if (asked.length > 1 + failures.length)
      throw new Error(`${name} accepted ${asked.length} Bootstrap calls in one boot`);
  }

  return result;
}
