/** Every operation. The command line, the library, the table of mistaken machines and the fault schedules all take them from here. */
import { clearAlarms } from './clear-alarms.ts';
import { converge } from './converge.ts';
import { drillNode, drillVip } from './drills.ts';
import { reboot, rollback, shutdown, shutdownAll } from './power.ts';
import { destroy, destroyAll } from './destroy.ts';
import { rebuild, rebuildAll } from './rebuild.ts';
import { remove, reset } from './reset.ts';
import { recover, restore } from './restore.ts';
import { rotate } from './rotate.ts';
import { wipe } from './wipe.ts';
import { defrag } from './defrag.ts';
import { powerBoot, powerCycle, powerOff, powerOn } from './power-control.ts';

export const operations = {
  apply: converge,
  reboot,
  rollback,
  shutdown,
  shutdownAll,
  powerOn,
  powerOff,
  powerCycle,
  powerBoot,
  reset,
  remove,
  wipe,
  rebuild,
  rebuildAll,
  destroy,
  destroyAll,
  recover,
  restore,
  drillNode,
  drillVip,
  defrag,
  clearAlarms,
  rotate,
};

export type Operations = typeof operations;
