/** Properties try the same cases in every run, so that a change is judged by itself. `ICHOR_SEED=random` looks for new ones. */
import * as fc from 'fast-check';

const { ICHOR_SEED: seed = '1' } = process.env;
if (seed !== 'random') fc.configureGlobal({ seed: Number(seed) });
