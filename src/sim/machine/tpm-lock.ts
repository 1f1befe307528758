/** Talos locks the TPM once in each boot, when no volume with a TPM key is pending (siderolabs/talos controllers/hardware/pcr_status.go). */
import { holdsTpmLock, waitsForTpmVolumes } from '../../catalog/tpm-lock.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { sealedVolumes } from '../../talos/effective/host.ts';
import type { Machine } from './state.ts';
import { volumeViews } from './volume-views.ts';

/** True while containerd waits for the lock. A restart of containerd later in the boot does not wait. */
export function waitsForTpmLock(machine: Machine): boolean {
  const { run } = machine;
  if (run?.config === undefined || !waitsForTpmVolumes(run.version.text)) return false;
  if (run.services['cri']?.state !== 'Waiting') return false;

  const sealed = sealedVolumes(documentsOf(run.config.facts.documents)).map(({ id }) => id);

  return sealed.length > 0 && volumeViews(machine).some(({ id, phase }) => sealed.includes(id) && holdsTpmLock(phase));
}
