/** Detects when this process is idle, so that simulated time can advance. */
import { createHook } from 'node:async_hooks';
import { monotonic, wallClock } from '../../base/system.ts';

/** The process counts as idle after this many event loop turns without I/O. */
const QUIET_TURNS = 4;
/** Stop waiting for an I/O request after this long (a read from a pipe, for example). */
const MAX_REQUEST_WAIT_MS = 2_000;

/** The async ids of running file requests. `getActiveResourcesInfo` does not list those of `readFile` and `writeFile`. */
const fileRequests = new Set<number>();
const fileRequestHook = createHook({
  trackPromises: false,
  init(id, type) {
    if (type === 'FSREQCALLBACK') fileRequests.add(id);
  },
  before(id) {
    fileRequests.delete(id);
  },
});

export interface EventLoopWatch {
  /** Resolves when all ready work has run. The result is true if any I/O occurred since the last call. */
  settle(): Promise<boolean>;
  /** Excludes the message just read from the I/O count, because it belongs to the clock protocol. */
  ignoreEvent(): void;
}

export function watchEventLoop(maxRequestWaitMs = MAX_REQUEST_WAIT_MS): EventLoopWatch {
  fileRequestHook.enable();

  let seen = countEvents();
  let ignoredEvents = 0;

  /** The number of I/O requests that have been open for too long and are no longer waited for. */
  let ignoredRequests = 0;

  const hasNewEvents = (): boolean => {
    const now = countEvents();
    const isNew = now - seen > ignoredEvents;
    seen = now;
    ignoredEvents = 0;
    return isNew;
  };

  /** File I/O runs on other threads and produces no event until it completes, so poll for it. */
  const waitForRequests = async (): Promise<boolean> => {
    const startedAt = monotonic(wallClock);
    // Count as rarely as possible, because counting requests is slow in a process with many sockets.
    let open = countRequests();
    ignoredRequests = Math.min(ignoredRequests, open);
    if (open === ignoredRequests) return false;

    while (open > ignoredRequests) {
      if (monotonic(wallClock) - startedAt > maxRequestWaitMs) ignoredRequests = open;
      else {
        await new Promise((resolve) => setTimeout(resolve, 1));
        open = countRequests();
      }
    }

    return true;
  };

  return {
    ignoreEvent() {
      ignoredEvents += 1;
    },
    async settle() {
      let hadNewEvents = false;
      for (let quiet = 0; quiet < QUIET_TURNS; quiet += 1) {
        await new Promise((resolve) => setImmediate(resolve));
        if (!hasNewEvents() && !(quiet === QUIET_TURNS - 1 && (await waitForRequests()))) continue;
        hadNewEvents = true;
        quiet = -1;
      }

      return hadNewEvents;
    },
  };
}

/** Number of events that the system has sent to the event loop since the process started: sockets, pipes, finished work of other threads. */
function countEvents(): number {
  return performance.nodeTiming.uvMetricsInfo.events;
}

function countRequests(): number {
  const listed = process.getActiveResourcesInfo().filter((kind) => kind.includes('Req') || kind === 'TCPConnectWrap');

  return listed.length + fileRequests.size;
}
