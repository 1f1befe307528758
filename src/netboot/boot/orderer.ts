/** Lets another process request a one-time boot of a node, through the records that all boot servers on this computer share. */
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import { openDiskStateStore, type DiskState, type DiskStateStore, type DiskStateStoreOptions } from './disk-state.ts';

type Boot = 'talos' | 'wipe' | 'disk';

const STATES: Readonly<Record<Boot, DiskState>> = { talos: 'from-network', wipe: 'wipe', disk: 'installed' };
/** How long to wait for a boot server to acknowledge the request. Servers read the records every five seconds. */
const PICKUP_TIMEOUT_MS = 15_000;

export function createBootOrderer(options: Omit<DiskStateStoreOptions, 'now'>, clock: Clock, node: string) {
  const open = (): Promise<DiskStateStore> => openDiskStateStore({ ...options, now: () => clock.now() });
  const withdraw = async (): Promise<void> => (await open()).endSingleBoot(node);

  return {
    withdraw,
    /** Returns false and withdraws the order if no server picks it up. */
    async order(boot: Boot, forMs: number, signal: AbortSignal): Promise<boolean> {
      const diskStates = await open();
      const start = monotonic(clock);
      await diskStates.orderSingleBoot(
        node,
        STATES[boot],
        Math.round((options.sharedNow?.() ?? start) + PICKUP_TIMEOUT_MS + forMs),
      );

      while (monotonic(clock) - start < PICKUP_TIMEOUT_MS) {
        await sleep(clock, 1_000, signal);
        await diskStates.refresh();
        // If the order is already gone, a server has served it.
        if (diskStates.singleBootOf(node)?.isTaken !== false) return true;
      }

      await withdraw();
      return false;
    },
    async read(): Promise<{ readonly order: Boot | undefined; readonly wipes: number }> {
      const diskStates = await open();
      const state = diskStates.singleBootOf(node)?.state;
      return {
        order: (['talos', 'wipe', 'disk'] as const).find((boot) => STATES[boot] === state),
        wipes: diskStates.wipeCount(node),
      };
    },
  };
}
