/** Changes the machine config of running nodes. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { changeConfig } from './steps/change-config.ts';
import { matchImage } from './steps/match-image.ts';
import { rebootForConfig } from './steps/reboot-for-config.ts';
import { restartDns } from './steps/restart-dns.ts';
import { restartService } from './steps/restart-service.ts';
import { restoreManifests } from './steps/restore-manifests.ts';
import { serviceReady } from './steps/service-ready.ts';
import { syncManifests } from './steps/sync-manifests.ts';
import { unstageConfig } from './steps/unstage-config.ts';
import { writeNode } from './steps/write-node.ts';

export { writeNode } from './steps/write-node.ts';
export { recordAftereffects } from './aftereffects.ts';
export { planAftereffects } from './plan-aftereffects.ts';
export { deadNodeFindings } from './dead-nodes.ts';
export {
  defaultsKeptOff,
  defaultsLeftOut,
  inconsistentDefaultsFindings,
  withClusterDefaults,
} from './cluster-defaults.ts';
export {
  changesWithReboot,
  changeText,
  isSendable,
  isRegistrationOnlyTaint,
  networkChanges,
} from './config-differences.ts';
export { missingFiles, settingsWithImage, upgradeAwaitedBy } from './component-settings.ts';
export { kubeVipDelayFinding } from './held-vip.ts';
export {
  contentGaps,
  driftDifferences,
  lackedArguments,
  lackedExtensions,
  nodeImageDrift,
  type NodeImageDrift,
} from '../core/plan/image-drift.ts';
export { addsOnlyExistingKernelArgs, changesForInstaller } from './installer-settings.ts';
export { EFFECT_FACTS, firecrackerFindings, notInEffectOn, notInEffectText, planReadBacks } from './not-in-effect.ts';
export { manifestEditsLast } from './manifests-last.ts';
export { oneConfigAtATime } from './one-config-at-a-time.ts';
export { changeConfig, configChangeSketch, planConfigChanges, type ChangeStep } from './steps/change-config.ts';
export { reservationObstacles } from './kubelet-reservations.ts';
export { isImageRelated, matchImage, neededNames, needText, planImageMatches } from './steps/match-image.ts';
export {
  admit,
  mayShareReboot,
  rebootedAnyway,
  rebootingStepOf,
  requestRebootConsent,
  planConfigReboots,
  rebootForConfig,
  storeForBoot,
  waitsForUpgradeReboot,
} from './steps/reboot-for-config.ts';
export { planManifestRestore } from './steps/restore-manifests.ts';
export { removedFeatureOf, requestManifestSyncConsent, syncManifests } from './steps/sync-manifests.ts';
export { foreignStagingFindings, planUnstaging } from './steps/unstage-config.ts';
export { planAnnotationCleaning } from '../core/corrections/clean-aftereffects.ts';
export { planNodeWrites } from './steps/write-node.ts';
export { planStuckKubelets } from './stuck-api-server.ts';
export { refuseSilentTimeServers } from './time-servers.ts';
export { consentedUnknownChanges, unknownChangeConsent } from './unknown-changes.ts';
export { unknownOnOneNodeFirst } from './unknown-first.ts';

export const CONFIG_STEPS: readonly StepDefinition[] = [
  changeConfig,
  matchImage,
  rebootForConfig,
  restartDns,
  restartService,
  restoreManifests,
  serviceReady,
  syncManifests,
  unstageConfig,
  writeNode,
];
export { sendPlannedChanges, withPlannedChanges } from './planned-changes.ts';
