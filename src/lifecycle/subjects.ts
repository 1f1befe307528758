/** Every operation. The command line, the library, the table of mistaken machines and the fault schedules all take them from here. */
import { clearAlarms } from './etcd/clear-alarms-operation.ts';
import { converge } from './apply/converge-operation.ts';
import { drillNode, drillVip } from './drills/drills-operation.ts';
import { reboot, rollback, shutdown, shutdownAll } from './power/power-operation.ts';
import { destroy, destroyAll } from './teardown/destroy-operation.ts';
import { rebuild, rebuildAll } from './rebuild/rebuild-operation.ts';
import { remove, reset } from './teardown/reset-operation.ts';
import { recover, restore } from './restore/restore-operation.ts';
import { rotate } from './rotation/rotate-operation.ts';
import { wipe } from './volumes/wipe-operation.ts';
import { defrag } from './etcd/defrag-operation.ts';
import { powerBoot, powerCycle, powerOff, powerOn } from './power/power-control-operation.ts';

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
