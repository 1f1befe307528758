/** Resets, removes and destroys nodes. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { awaitMachine, buildAnew, removeRebuildMarks } from './steps/await-machine.ts';
import { resetNode } from './steps/reset-node.ts';

export { forgetWipes, noteWipeBegun, noteWipeDone, wasWiped } from './wiped-nodes.ts';
export { destroy, destroyAll } from './destroy-operation.ts';
export { nextInstallFindings, nextMediumFindings } from './next-install.ts';
export { withBootServer } from './read-boot-server.ts';
export { readOutliving } from './read-outliving.ts';
export {
  rebuildMarkOn,
  assertNotesWritable,
  clearEndingNote,
  writeEndingNote,
  removeMarks,
  wasKilledWhileRemovingMarks,
  type RebuildScope,
} from './rebuild-marks.ts';
export { remove, reset } from './reset-operation.ts';
export { buildAnew } from './steps/await-machine.ts';
export { resetNode } from './steps/reset-node.ts';
export { planClusterTeardown } from './teardown-cluster.ts';
export { planNodeTeardown } from './teardown-node.ts';

export const TEARDOWN_STEPS: readonly StepDefinition[] = [awaitMachine, removeRebuildMarks, buildAnew, resetNode];
export { oldOsdFindings } from './ceph-disks.ts';
