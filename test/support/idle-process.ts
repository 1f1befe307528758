/** Tells the clocks of the tests when the process has nothing left to do, so that simulated time may pass. */
import { watchEventLoop } from '../../src/sim/clock/event-loop.ts';
import { waitForCryptoJobs } from './crypto-jobs.ts';

/** Returns a function that waits for files and encryption. A file is given up after `maxWaitMs`. */
export function watchProcess(maxWaitMs: number): () => Promise<void> {
  const loop = watchEventLoop(maxWaitMs);

  return async () => {
    do await loop.settle();
    while (await waitForCryptoJobs());
  };
}
