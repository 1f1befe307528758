/** Connects a run to the cluster's boot servers through the store that they share. No server has to be running. */
import { monotonic, wallClock } from '../../base/system.ts';
import type { BootServers } from '../../lifecycle/core/index.ts';
import { openDiskStateStore } from '../../netboot/boot/disk-state.ts';
import { lastAnswer } from '../../netboot/boot/last-answer.ts';
import { createBootOrderer } from '../../netboot/boot/orderer.ts';
import type { Timelines } from '../../netboot/boot/timeline.ts';
import { readTimelines } from '../../netboot/boot/timeline-journal.ts';
import type { Environment } from '../environment/environment.ts';

/** All waiting steps of a run share one read in this time. It is well below the time between two reports of a wait, which would else be one behind. */
const READ_INTERVAL_MS = 3_000;
/** The test order must outlast the wait for it, since an order that is gone counts as served. */
const TEST_ORDER_MS = 24 * 3_600_000;

export function openBootServers(
  { store: { journal }, clock }: Environment,
  cluster: { readonly name: string; readonly id: string },
): BootServers {
  let timelines: Timelines = new Map();
  let readAt = -Infinity;

  /** Nothing waits for the read, since an unreachable store must not delay a step. */
  async function refresh(): Promise<void> {
    if (monotonic(clock) - readAt < READ_INTERVAL_MS) return;
    readAt = Infinity;
    timelines = await readTimelines(journal, cluster.name).catch(() => timelines);
    readAt = monotonic(clock);
  }

  return {
    async announceWipe(node) {
      await (await openDiskStateStore({ journal, cluster, now: () => clock.now() })).announceReset(node);
    },
    isRunning(signal) {
      // No node can have this name, so the order changes no machine's boot.
      const nobody = `test:${wallClock.now()}`;
      const orderer = createBootOrderer({ journal, cluster, sharedNow: wallClock.now }, clock, nobody);
      return orderer.order('disk', TEST_ORDER_MS, signal);
    },
    follow(node, lookBackMs) {
      // Boot servers use the wall clock, in a simulation too.
      const since = wallClock.now() - lookBackMs;
      return () => {
        void refresh();
        return lastAnswer(node, timelines.get(node), since);
      };
    },
  };
}
