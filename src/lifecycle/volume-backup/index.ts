/** The password of the feature `volume-backup`, and the restore of PVCs. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { prepareVolumeBackup } from './steps/prepare-password.ts';
import { awaitJobs, fetchVolumes, proveStore, saveReplaced, stopUsers, swapVolumes } from './steps/restore-steps.ts';
import { bindClaims, replaceClaim } from './steps/bind-claims.ts';

export { restoreVolumes } from './restore-operation.ts';
export { planVolumePassword } from './steps/prepare-password.ts';

export const VOLUME_BACKUP_STEPS: readonly StepDefinition[] = [
  prepareVolumeBackup,
  replaceClaim,
  bindClaims,
  fetchVolumes,
  proveStore,
  awaitJobs,
  stopUsers,
  saveReplaced,
  swapVolumes,
];
