/** Upgrades Talos and changes its image. Other folders import only this entry. */
import type { StepDefinition } from '../core/step/step-kind.ts';
import { adoptInstaller } from './steps/adopt-installer.ts';
import { keepUpgrade } from './steps/keep-upgrade.ts';
import { upgrade } from './steps/upgrade.ts';
import { revertBoot } from './steps/revert-boot.ts';
import { nameInstaller } from './steps/name-installer.ts';

export { olderMemberFindings } from './etcd-obstacles.ts';
export { etcdRollbackFindings } from './etcd-rollback-findings.ts';
export { grubRollbackTarget, recordGrubRollback } from './grub-default.ts';
export { stepsTowardUpgrade, upgradeHazardFindings } from './hazards.ts';
export { refuseBypassedDefault } from './last-good-image.ts';
export { oldTalosFindings } from './old-talos.ts';
export { planUpgrades } from './plan-upgrades.ts';
export { recordRolledBackFrom, withInstallerRecorded } from './record-installer.ts';
export { recordInstallers } from './record-installers.ts';
export { releaseFindings } from './release-findings.ts';
export { keepDrained } from './resumed-upgrade.ts';
export { assertEtcdStarts, checkLostEtcd, planEtcdRollback, type EtcdArguments } from './rollback-etcd.ts';
export { readRefusedSettings, rollbackFindings, rollbackTarget, type RefusedSettings } from './rollback.ts';
export { assertRollbackPossible } from './run-installer.ts';
export { planKeepUpgrade } from './steps/keep-upgrade.ts';
export { planInstallerName } from './steps/name-installer.ts';
export { upgrade } from './steps/upgrade.ts';
export { newerReleaseFindings, upgradeNoteFindings } from './upgrade-notes.ts';

export const TALOS_UPGRADE_STEPS: readonly StepDefinition[] = [
  adoptInstaller,
  keepUpgrade,
  nameInstaller,
  revertBoot,
  upgrade,
];
