/** Checks disks, and creates, recreates and wipes volumes. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { applyVolumes } from './steps/apply-volumes.ts';
import { eraseDisk, eraseHeldDisk } from './steps/erase-disk.ts';
import { createVolume, dropVolumes } from './steps/rearrange-volumes.ts';
import { relayoutNode, remakeVolume } from './steps/remake-volume.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { wipeSystemVolumes } from './steps/wipe-system-volumes.ts';

export { displacedVolumeFindings, newDirectoryFindings } from './directory-findings.ts';
export { diskSlotFindings } from './disk-slots.ts';
export { lockedFinding, nodeIdFindings } from './encryption-keys.ts';
export { installLosses, installsToDisk, volumesAfterInstall, willInstall } from './install-data-loss.ts';
export { sharedDiskFindings } from './volume-checks.ts';
export { contentLinkOf, installDiskText, isDiskAt, resolveInstallDisk, resolveInstallTarget } from './install-disk.ts';
export { noRoomFinding, placeVolumes } from './new-volumes.ts';
export { planVolumes } from './plan-volumes.ts';
export { hasSystemVolumesLeft, planSystemVolumeWipe } from './steps/wipe-system-volumes.ts';
export { installDiskMoved, volumeFindings, type InstallingNode } from './volume-checks.ts';
export { volumeNeeds } from './volume-needs.ts';
export { volumesAroundReboots, volumesBeforeAddons } from './volume-order.ts';
export { DiskSpace } from './volume-room.ts';
export { wipe } from './wipe-operation.ts';

export const VOLUMES_STEPS: readonly StepDefinition[] = [
  applyVolumes,
  createVolume,
  dropVolumes,
  eraseDisk,
  eraseHeldDisk,
  remakeVolume,
  relayoutNode,
  volumeReady,
  wipeSystemVolumes,
];
