/** Restores etcd from a backup or a survivor. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { awaitEndpoint } from './steps/await-endpoint.ts';
import { recoverEtcd } from './steps/recover-etcd.ts';
import {
  clearRestoredAlarm,
  emptyEtcd,
  nodeRejoined,
  rebootWatchers,
  refreshKubelet,
  revokeOldTokens,
  revokeOldCas,
  awaitRootCa,
} from './steps/restore-steps.ts';

export { recover, restore } from './restore-operation.ts';

export const RESTORE_STEPS: readonly StepDefinition[] = [
  recoverEtcd,
  emptyEtcd,
  rebootWatchers,
  refreshKubelet,
  nodeRejoined,
  clearRestoredAlarm,
  revokeOldTokens,
  revokeOldCas,
  awaitRootCa,
  awaitEndpoint,
];
