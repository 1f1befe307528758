/**
 * From Talos 1.14.9 on, containerd starts only after the TPM is locked, and the lock waits for every volume with a TPM key.
 * Source: siderolabs/talos, controllers/hardware/pcr_status.go.
 */
import { isAtLeastMinor } from './version.ts';

/** What the service `cri` says that it waits for. */
export const TPM_LOCK_CONDITION = 'TPM to be locked';

/** A volume that was added after the lock has this error until the next boot. */
export const TPM_LOCKED_ERROR = 'a reboot might be required';

export function waitsForTpmVolumes(talos: string): boolean {
  return isAtLeastMinor(talos, '1.14.9');
}

/** Talos does not wait for a volume that is ready, missing or closed. */
export function holdsTpmLock(phase: string): boolean {
  return ['waiting', 'failed', 'located', 'provisioned', 'prepared'].includes(phase);
}
