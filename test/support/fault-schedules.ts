/**
 * Runs a property over fault schedules. By default a few, always the same ones. `npm run test:faults` gives ranges of seeds instead: each makes one
 * schedule, and a seed that fails is noted and keeps none of the others from being tried.
 */
import { appendFileSync } from 'node:fs';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import type { RunEvent } from '../../src/lifecycle/core/engine/event.ts';
import type { Clock } from '../../src/base/system.ts';
import { DEFAULT_LATENCIES, type Latencies } from '../../src/sim/latencies.ts';
import { useRealPacing } from './pacing.ts';

/** How many times as long a run pauses between two looks. */
let lateness = 1;

/**
 * The clock of a run. In three of four schedules by seed its short pauses end late, as on a busy computer: it misses more of what machines do, and the
 * schedule takes fewer looks. Deadlines are longer than these pauses, and stay.
 */
export function clockOfRun(clock: Clock): Clock {
  if (lateness === 1) return clock;
  return {
    now: () => clock.now(),
    setTimer: (ms, callback) => clock.setTimer(ms <= 2_000 ? ms * lateness : ms, callback),
  };
}

/** The longest that each part of a machine's work takes on real hardware and slow lines, in seconds. */
const SLOWEST_S: Partial<Record<keyof Latencies, number>> = {
  firmware: 720,
  kernel: 120,
  kexec: 10,
  loadConfig: 30,
  secureApi: 10,
  trustd: 15,
  installerPull: 600,
  install: 180,
  drain: 120,
  stop: 60,
  apiGone: 5,
  wipe: 120,
  volume: 20,
  cri: 15,
  kubeletPull: 600,
  kubelet: 20,
  etcdPull: 600,
  etcdStart: 15,
  etcdHealth: 25,
  etcdDirectory: 5,
  etcdJoin: 20,
  staticPodPull: 300,
  apiServer: 60,
  controllerManager: 30,
  scheduler: 30,
  nodeRegistration: 60,
  cni: 120,
  coreDns: 60,
  vipClaim: 3,
  dhcp: 20,
  imagePull: 600,
  upgrade: 180,
};

let isInSchedule = false;

/** The changes of a schedule are all sound, so no fault may make a run take one back. */
export function refuseRevertInSchedule(events: readonly RunEvent[]): void {
  const revert = events.find(({ step }) => step?.startsWith('revert/'));
  const failure = events.find((event) => event.kind === 'step-failed');

  if (isInSchedule && revert !== undefined)
    throw new Error(`${revert.step} took a sound change back: ${failure?.message}`);
}

let latencies: Partial<Latencies> = {};

/** Those of the schedule that is being tried; the simulator's own outside of one. */
export function latenciesOfSchedule(): Partial<Latencies> {
  return latencies;
}

/** Most are near the usual time, and one in eight is the slowest. */
async function drawLatencies(seed: number): Promise<Partial<Latencies>> {
  const shares = await fc.sample(fc.noBias(fc.nat(1_142)), { seed, numRuns: Object.keys(SLOWEST_S).length });
  return Object.fromEntries(
    Object.entries(DEFAULT_LATENCIES)
      .flatMap(([name, usual]) =>
        name in SLOWEST_S ? [{ name, usual, most: Reflect.get(SLOWEST_S, name) * 1_000 }] : [],
      )
      .map(({ name, usual, most }, index) => {
        const share = Math.min(1, (shares[index] ?? 0) / 1_000) ** 3;
        return [name, Math.round(usual * (most / usual) ** share)];
      }),
  );
}

export async function assertSchedules<Ts>(property: fc.Property<Ts>, numRuns: number): Promise<void> {
  const endRealPacing = useRealPacing();
  isInSchedule = true;

  await checkSchedules(property, numRuns).finally(() => {
    isInSchedule = false;
    endRealPacing();
  });
}

async function checkSchedules<Ts>(property: fc.Property<Ts>, numRuns: number): Promise<void> {
  const { ICHOR_SEEDS: seeds, ICHOR_SEED_RESULTS: results, ICHOR_PATH: path, ICHOR_RUNS: runs } = process.env;
  if (seeds === undefined) {
    const replay = path === undefined ? {} : { path };
    await fc.assert(property, { numRuns: Number(runs ?? numRuns), endOnFailure: true, ...replay });
    return;
  }

  const reasons: string[] = [];
  for (const seed of seeds.split(',').flatMap(seedsIn)) {
    lateness = [4, 8, 8, 1][seed % 4] ?? 1;
    latencies = await drawLatencies(seed);

    // fast-check begins with small cases; half of the schedules are to be of any size.
    const plugins = seed % 2 === 1 ? [fc.unbiased()] : [];
    const failure = await fc.assert(property, { seed, numRuns: 1, endOnFailure: true, plugins }).catch(inspect);

    if (results !== undefined) appendFileSync(results, `${seed} ${failure === undefined ? 'passed' : 'failed'}\n`);
    if (failure !== undefined) reasons.push(`seed ${seed}: ${failure}`);
  }

  if (reasons.length > 0) throw new Error(reasons.join('\n\n'));
}

/** `50-99` */
function seedsIn(range: string): readonly number[] {
  const [first = 0, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** A schedule that is tried again by itself tells what its runs did. */
export function traceEvent(event: RunEvent): void {
  if (process.env['ICHOR_TRACE'] === undefined || event.kind === 'observed' || event.kind === 'condition') return;
  if (event.kind === 'step-waiting' && event.sinceMs > 0) return;
  const { v: _v, runId: _runId, seq: _seq, node: _node, time, kind, step = '', ...rest } = event;
  const told = event.kind === 'plan' ? event.plan.steps.map(({ id }) => id).join(' ') : JSON.stringify(rest);
  process.stdout.write(`${new Date(time).toISOString().slice(11, 19)} ${kind} ${step} ${told}\n`);
}
