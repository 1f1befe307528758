/** The password of the feature `volume-backup`, and the restore of PVCs. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { acceptLosses } from './accept-losses.ts';
import { backUpNow } from './steps/back-up-now.ts';
import { prepareVolumeBackup } from './steps/prepare-password.ts';
import { awaitJobs, fetchVolumes, proveStore, saveReplaced, stopUsers, swapVolumes } from './steps/restore-steps.ts';
import { bindClaims, replaceClaim } from './steps/bind-claims.ts';
import { holdWorkloads, recordRestores, restoreLost } from './steps/run-restores.ts';

export { restoreVolumes } from './restore-operation.ts';
export { restoringVolumes } from './restoring-run.ts';
export { backUpVolumes } from './backup-operation.ts';
export { planFirstBackups } from './steps/back-up-now.ts';
export { planVolumePassword } from './steps/prepare-password.ts';

export const VOLUME_BACKUP_STEPS: readonly StepDefinition[] = [
  prepareVolumeBackup,
  backUpNow,
  replaceClaim,
  bindClaims,
  fetchVolumes,
  proveStore,
  awaitJobs,
  stopUsers,
  saveReplaced,
  swapVolumes,
  holdWorkloads,
  recordRestores,
  restoreLost,
  acceptLosses,
];
