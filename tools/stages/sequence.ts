// Chooses the stages that a command line asks for, and runs them in order.
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/base/errors.ts';

export interface Stage {
  readonly name: string;
  /** Fails by rejecting. */
  readonly run: Task;
  /** Begins background work before the first stage. */
  readonly startEarly?: Task;
  /** Set if plain `npm test` leaves the stage out, which then prints this description of it. */
  readonly onRequest?: string;
  /** `--all` and `--ci` leave the stage out, since other stages include it. */
  readonly isSample?: boolean;
  /** `--ci` leaves the stage out. */
  readonly isOutsideGate?: boolean;
  /** The stage that this one runs at the same time as. */
  readonly runsBeside?: string;
  /** The projects of Vitest that the stage runs whole with `--all`. */
  readonly projects?: readonly string[];
}

export type Task = (request: Request) => Promise<unknown> | undefined;

export interface Request {
  readonly chosen: readonly Stage[];
  readonly leftOut: readonly Stage[];
  readonly keepsGoing: boolean;
  readonly isAll: boolean;
  readonly isCi: boolean;
  readonly shard?: string;
}

export interface StageResult {
  readonly name: string;
  readonly state: 'passed' | 'FAILED' | 'not run';
  readonly seconds?: number;
}

type Say = (text: string) => void;

const OPTIONS = {
  all: { type: 'boolean' },
  ci: { type: 'boolean' },
  from: { type: 'string' },
  shard: { type: 'string' },
  'keep-going': { type: 'boolean' },
} as const;

/** Undefined if the arguments name no stage and no option of ours: then they are meant for Vitest. Throws on wrong usage. */
export function chooseStages(stages: readonly Stage[], args: readonly string[]): Request | undefined {
  const names = stages.map(({ name }) => name);
  const isOurs = (arg: string): boolean =>
    names.includes(arg) || Object.keys(OPTIONS).some((key) => arg.split('=')[0] === `--${key}`);
  if (args[0] !== undefined && !isOurs(args[0])) return undefined;

  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const { from = names[0] ?? '', all = false, ci = false } = values;
  const unknown = [from, ...positionals].find((name) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`There is no stage ${unknown}. The stages are: ${names.join(', ')}.`);

  const chosen = stages.slice(names.indexOf(from)).filter(({ name, onRequest, isSample, isOutsideGate }) => {
    if (positionals.length > 0) return positionals.includes(name);
    if (isOutsideGate) return all;
    return all || ci ? !isSample : onRequest === undefined;
  });
  if (chosen.length === 0) throw new Error(`No chosen stage is left from ${from} on. Name the stages, or add --all.`);

  const leftOut = stages.filter((stage) => stage.onRequest !== undefined && !chosen.includes(stage));
  return {
    chosen,
    leftOut,
    keepsGoing: values['keep-going'] === true,
    isAll: all,
    isCi: ci && !all,
    shard: values.shard,
  };
}

/** Resolves with a result for each stage, including those that did not run. */
export async function runStages(request: Request, say: Say): Promise<readonly StageResult[]> {
  const { chosen, keepsGoing } = request;
  const results = new Map<string, StageResult>(chosen.map(({ name }) => [name, { name, state: 'not run' }]));
  const runInTurn = async (stages: readonly Stage[]): Promise<void> => {
    for (const stage of stages) {
      if (!keepsGoing && [...results.values()].some(({ state }) => state === 'FAILED')) return;
      const running = runStage(stage, request, say).then((result) => results.set(stage.name, result));
      await Promise.all([running, runInTurn(chosen.filter(({ runsBeside }) => runsBeside === stage.name))]);
    }
  };
  await runInTurn(chosen.filter(({ runsBeside }) => runsBeside === undefined || !results.has(runsBeside)));

  return [...results.values()];
}

async function runStage({ name, run }: Stage, request: Request, say: Say): Promise<StageResult> {
  say(`\n=== Stage ${name} ===`);
  const start = performance.now();
  let state: StageResult['state'] = 'passed';

  try {
    await run(request);
  } catch (reason) {
    say(messageOf(reason));
    state = 'FAILED';
  }

  return { name, state, seconds: Math.round((performance.now() - start) / 1000) };
}
