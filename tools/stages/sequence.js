// Chooses the stages that a command line asks for, and runs them in order.
import { parseArgs } from 'node:util';

const OPTIONS = {
  all: { type: 'boolean' },
  ci: { type: 'boolean' },
  from: { type: 'string' },
  shard: { type: 'string' },
  'keep-going': { type: 'boolean' },
};

/** Undefined if the arguments name no stage and no option of ours: then they are meant for Vitest. Throws on wrong usage. */
export function chooseStages(stages, args) {
  const names = stages.map(({ name }) => name);
  const isOurs = (arg) => names.includes(arg) || Object.keys(OPTIONS).some((key) => arg.split('=')[0] === `--${key}`);
  if (args.length > 0 && !isOurs(args[0])) return undefined;

  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const { from = names[0], all = false, ci = false } = values;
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

/** A stage gets the request, and fails by rejecting. Resolves with a result for each stage, including those that did not run. */
export async function runStages(request, say) {
  const { chosen, keepsGoing } = request;
  const results = new Map(chosen.map(({ name }) => [name, { name, state: 'not run' }]));
  const runInTurn = async (stages) => {
    for (const stage of stages) {
      if (!keepsGoing && [...results.values()].some(({ state }) => state === 'FAILED')) return;
      const running = runStage(stage, request, say).then((result) => results.set(stage.name, result));
      await Promise.all([running, runInTurn(chosen.filter(({ runsBeside }) => runsBeside === stage.name))]);
    }
  };
  await runInTurn(chosen.filter(({ runsBeside }) => !results.has(runsBeside)));

  return [...results.values()];
}

async function runStage({ name, run }, request, say) {
  say(`\n=== Stage ${name} ===`);
  const start = performance.now();
  let state = 'passed';

  try {
    await run(request);
  } catch (reason) {
    say(reason.message);
    state = 'FAILED';
  }

  return { name, state, seconds: Math.round((performance.now() - start) / 1000) };
}
