// `npm test [-- [STAGE …] [--all | --ci] [--from STAGE] [--shard I/N] [--keep-going]]` runs the stages of tools/stages/stages.js, and stops at the first that fails.
// `npm test -- FILE …` passes its arguments to Vitest.
import { ensurePackages, run } from './install.js';
import { chooseStages, runStages } from './stages/sequence.js';
import { gateNotes, STAGES, VITEST } from './stages/stages.js';
import { renderSummary } from './stages/summary.js';

const say = (text) => process.stdout.write(`${text}\n`);
const args = process.argv.slice(2);
const request = readRequest();
ensurePackages();
if (request === undefined) run('node', [...VITEST, ...args]);
else {
  for (const stage of request.chosen) stage.startEarly?.(request);
  const results = await runStages(request, say);
  const code = results.every(({ state }) => state === 'passed') ? 0 : 1;
  process.stdout.write(`${renderSummary(results, request.leftOut, gateNotes(request))}\n`, () => process.exit(code));
}

function readRequest() {
  try {
    return chooseStages(STAGES, args);
  } catch (reason) {
    process.stderr.write(`${reason.message}\n`);
    return process.exit(1);
  }
}
