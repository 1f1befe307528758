/** Waits until the consequences of a change have played out, so that a script need not guess how long that takes. */
import { renderDuration } from '../base/duration.ts';
import { IchorError } from '../base/errors.ts';
import { monotonic, sleep } from '../base/system.ts';
import type { Simulation } from './simulation.ts';

const POLL_MS = 1_000;
/** The deadline, as a multiple of the quiet period. */
const MAX_QUIET_PERIODS = 30;

/**
 * Resolves when no machine has changed for longer than the slowest latency, and rejects if machines keep changing, as in a reboot loop.
 * Waiting for an empty job queue would not work: some jobs retry forever, and a Node becomes NotReady without any job.
 */
export async function settle(simulation: Simulation, signal?: AbortSignal): Promise<void> {
  const { clock, latencies } = simulation;
  // Ignore the two very long boot timeouts, so that a hung boot counts as settled.
  const quietMs = Math.max(POLL_MS, ...Object.values({ ...latencies, bootPause: 0, bootTimeout: 0 }));
  const startedAt = monotonic(clock);
  const lastChanges = new Map<string, { readonly state: string; readonly at: number }>();

  for (;;) {
    const now = monotonic(clock);
    for (const machine of simulation.inspect()) {
      const jobs = Object.keys(simulation.view(machine.name).machine.jobs).toSorted();
      const state = JSON.stringify([machine, jobs]);
      if (lastChanges.get(machine.name)?.state !== state) lastChanges.set(machine.name, { state, at: now });
    }

    const changing = [...lastChanges].flatMap(([name, { at }]) => (now - at > quietMs ? [] : name));
    if (changing.length === 0) return;
    if (now - startedAt >= MAX_QUIET_PERIODS * quietMs)
      throw new IchorError(
        'deadline',
        `the simulation has not settled after ${renderDuration(now - startedAt)}; still changing: ${changing.join(', ')}`,
      );

    await sleep(clock, POLL_MS, signal);
  }
}

const BOOT_TIMEOUT_MS = 60_000;

/** Resolves when these machines serve their API, or after a minute of simulated time. */
export async function awaitBoot(simulation: Simulation, names: readonly string[], signal: AbortSignal): Promise<void> {
  const { clock } = simulation;
  const deadline = monotonic(clock) + BOOT_TIMEOUT_MS;
  const isBooting = (name: string): boolean => (simulation.view(name).run?.api.kind ?? 'down') === 'down';
  while (names.some(isBooting) && monotonic(clock) < deadline) await sleep(clock, POLL_MS, signal);
  // Give the sockets and the world file time to catch up.
  await sleep(clock, 2 * POLL_MS, signal);
}
