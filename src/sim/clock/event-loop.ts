/** Tells when this process has nothing left to do but wait, so that simulated time may go on. */
import { monotonic, wallClock } from '../../base/system.ts';

/** Turns of the event loop without input or output that count as quiet. */
const QUIET_TURNS = 4;
/** A request to the system that takes longer than this is not waited for (a read from a pipe, say). */
const LONGEST_REQUEST_MS = 2_000;

export interface EventLoopWatch {
  /** Resolves when everything that is ready has run. The value tells whether anything came in since the last time. */
  settle(): Promise<boolean>;
  /** The message that was just read belongs to the clock itself and is no work. */
  leaveOut(): void;
}

export function watchEventLoop(): EventLoopWatch {
  let seen = countEvents();
  let leftOut = 0;
  /** Requests that have been open for too long. */
  let ignored = 0;

  const hasNews = (): boolean => {
    const now = countEvents();
    const isNew = now - seen > leftOut;
    seen = now;
    leftOut = 0;
    return isNew;
  };

  /** Files are read and written by other threads: no event tells of them before they are done. */
  const waitForRequests = async (): Promise<boolean> => {
    const startedAt = monotonic(wallClock);
    // Counting takes long in a process with many sockets.
    let open = countRequests();
    ignored = Math.min(ignored, open);
    if (open === ignored) return false;
    while (open > ignored) {
      if (monotonic(wallClock) - startedAt > LONGEST_REQUEST_MS) ignored = open;
      else {
        await new Promise((resolve) => setTimeout(resolve, 1));
        open = countRequests();
      }
    }
    return true;
  };

  return {
    leaveOut() {
      leftOut += 1;
    },
    async settle() {
      let hadNews = false;
      for (let quiet = 0; quiet < QUIET_TURNS; quiet += 1) {
        await new Promise((resolve) => setImmediate(resolve));
        if (!hasNews() && !(quiet === QUIET_TURNS - 1 && (await waitForRequests()))) continue;
        hadNews = true;
        quiet = -1;
      }
      return hadNews;
    },
  };
}

/** Number of events that the system has sent to the event loop since the process started: sockets, pipes, finished work of other threads. */
function countEvents(): number {
  return performance.nodeTiming.uvMetricsInfo.events;
}

function countRequests(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind.includes('Req') || kind === 'TCPConnectWrap').length;
}
