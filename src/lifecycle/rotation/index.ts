/** Replaces the cluster's secrets. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import {
  awaitKubelets,
  awaitToken,
  awaitTokensRead,
  dropExtensionTrust,
  removeOldToken,
  restartWorkloads,
  rewriteSecrets,
} from './steps/rotation-objects.ts';
import { rebootForEtcdCa, rebootForToken, renewTokens } from './steps/rotation-restarts.ts';
import { awaitControlPlanes, finishSecrets, storeSecrets, tryOldSecrets } from './steps/rotation-tasks.ts';
import { sendSecrets } from './steps/send-secrets.ts';

export { rotate } from './rotate-operation.ts';

export const ROTATION_STEPS: readonly StepDefinition[] = [
  awaitToken,
  removeOldToken,
  rewriteSecrets,
  awaitTokensRead,
  restartWorkloads,
  dropExtensionTrust,
  awaitKubelets,
  rebootForToken,
  rebootForEtcdCa,
  renewTokens,
  storeSecrets,
  awaitControlPlanes,
  tryOldSecrets,
  finishSecrets,
  sendSecrets,
];
