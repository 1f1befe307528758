// `npm test [-- [STAGE …] [--all | --ci] [--from STAGE] [--shard I/N] [--keep-going]]` runs the stages of tools/stages/stages.ts, and stops at the first that fails.
// `npm test -- FILE …` passes its arguments to Vitest.
import { messageOf } from '../src/base/errors.ts';
import { ensurePackages, run } from './install.js';
import { chooseStages, runStages, type Request } from './stages/sequence.ts';
import { gateNotes, STAGES, VITEST } from './stages/stages.ts';
import { renderSummary } from './stages/summary.ts';

const say = (text: string): void => void process.stdout.write(`${text}\n`);
const args = process.argv.slice(2);
const request = readRequest();
ensurePackages();
if (request === undefined) run('node', [...VITEST, ...args]);
else {
  for (const stage of request.chosen) void stage.startEarly?.(request);
  const results = await runStages(request, say);
  const code = results.every(({ state }) => state === 'passed') ? 0 : 1;
  process.stdout.write(`${renderSummary(results, request.leftOut, gateNotes(request))}\n`, () => process.exit(code));
}

function readRequest(): Request | undefined {
  try {
    return chooseStages(STAGES, args);
  } catch (reason) {
    process.stderr.write(`${messageOf(reason)}\n`);
    return process.exit(1);
  }
}
