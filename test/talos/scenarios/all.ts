/** Every scenario, in an order in which most take over the real cluster of the one before. */
import type { Scenario } from '../lab/scenario.ts';
import { backupAndRestore, restoreLeast, restoreMajority } from './backups.ts';
import { bootstrapChain } from './bootstrap-chain.ts';
import { bringUp, grow } from './bring-up.ts';
import { ciliumMigration, cniMigration } from './cni-migration.ts';
import { deadNode } from './dead-node.ts';
import { etcdArgument } from './etcd-argument.ts';
import { defaultClass } from './default-class.ts';
import { deployment } from './deployment.ts';
import { doctorFirstDay, doctorNetwork, doctorSettings } from './doctor.ts';
import { doctorLayer } from './doctor-layer.ts';
import { givenStack } from './given-stack.ts';
import { firstRepository } from './first-repository.ts';
import { flannel, helmPod, lateFlannel } from './flannel.ts';
import { vmVolumeBackup } from '../volume-backup/on-disks.ts';
import { volumeStories } from '../volume-backup/stories.ts';
import { volumeBackup } from '../volume-backup/scenario.ts';
import { fluxBringUp, fluxCredentials, fluxRebuild } from './flux.ts';
import {
  badApiServerArgument,
  badKubeletArgument,
  badMirror,
  firstApiServerArgument,
  correctionWithoutApi,
  fullEtcd,
  refusedApiServerArgument,
} from './mistakes.ts';
import { growToVip, movedAlready, moveHouse, moveHouseAlone, newAddress, rename } from './moves.ts';
import { deadGateway, deadResolver, networkKept, platformGateway } from './network.ts';
import { nextTalos } from './next-talos.ts';
import { onboarding, secondHand } from './onboarding.ts';
import { lastCopy, twoRuns } from './precautions.ts';
import { readBacks } from './read-backs.ts';
import { rebuild, rebuildNode } from './rebuild.ts';
import { killedBringUp, killedChange, recovery } from './recovery.ts';
import { removeControlPlane, removeWorker } from './removal.ts';
import { rotateAll, rotateThree } from './rotation.ts';
import { clearNoSpace, defrag, importCluster } from './running.ts';
import {
  controlPlaneSettings,
  impossibleSettings,
  kubeletSetting,
  liveSettings,
  manifestSetting,
  rebootSetting,
} from './settings.ts';
import { stagedConfig } from './staged.ts';
import { storageReboots } from './storage-reboots.ts';
import { toleratedDrain } from './tolerated-drain.ts';
import { abandonedRotation, outdatedBundle } from './two-checkouts.ts';
import { kubernetesUpgrade, rewrite } from './upgrades.ts';
import { vmInstall, vmDestroy, vmNetboot, vmRebuild } from './vm-installs.ts';
import { vmExtensionConfig } from './vm-extension-config.ts';
import { kubernetesArguments } from './kubernetes-arguments.ts';
import { vmClaims } from './vm-claims.ts';
import { vmHardware } from './vm-hardware.ts';
import { singleOldMedium, vmOldMedium } from './vm-old-medium.ts';
import { vmStartOver } from './vm-start-over.ts';
import { vmNetbootApart } from './vm-netboot-apart.ts';
import { vmBudget, vmConfigReboot, vmExtension, vmFailingInstaller, vmRollback, vmUpgrade } from './vm-upgrades.ts';
import { vmLockedVolume, vmStateEncryption, vmVolumeEdits, vmVolumeGrows, vmVolumes } from './vm-volumes.ts';
import { watching } from './watching.ts';
import { canIUpgrade } from './can-i-upgrade.ts';
import { talosconfigOnly } from './talosconfig-only.ts';
import { doctorCures } from './doctor-cures.ts';
import { doctorPairs } from './doctor-pairs.ts';
import { firewallOfGuide, firewallTrial, wrongClusterDns } from './probed-changes.ts';
import { secretVariables } from './secret-variables.ts';
import {
  singleInstall,
  singleUpgrade,
  singleBadImage,
  singleStuckBoot,
  singleFailedImage,
  singleUsedDisk,
  singleRestore,
  singleRebuild,
} from './single-node.ts';
import { memberMinor, memberMinorRollback, singleMinor, singleMinorRollback } from './minor-upgrades.ts';
import { grubArguments, grubBadImage, grubInstall } from './vm-grub.ts';
import { secureInstall, secureKeyLists, secureUpgrade } from './vm-secure-boot.ts';
import { singleBond } from './vm-bond.ts';
import { longRun } from '../long-run/long-run.ts';
import { limitedAccess } from './access.ts';
import { firstMonth } from '../first-month/first-month.ts';
import { otherRole, restoreAtEndpoint, sharedAddress } from './identities.ts';
import { laws, oldFiles, singleLaws } from '../laws/laws.ts';
import { argoCd } from '../argocd/argocd.ts';
import { revertBeforeUpgrade } from './revert-before-upgrade.ts';
import { moreRevertsOfThree, revertsAlone, revertsOfThree } from './reverts.ts';
import { copiedFolder, killedRestore, vipFirst } from './safe-defaults.ts';
import { fatalMistakes, furtherMistakes, knownMistakes } from './silent-breaks.ts';
import { warnedEdits } from './warned-edits.ts';
import { soundEdits, soundEtcdEdit } from './sound-edits.ts';
import { loneControlPlane } from './lone-control-plane.ts';
import { grubInterruptedUpgrade, vmInterruptedUpgrade } from './interrupted-upgrade.ts';
import { ciliumLife } from './cilium.ts';
import { ciliumBreaks } from './cilium-breaks.ts';
import { outsideBreaks, refusedEdits } from './outside-breaks.ts';
import { removedSettings } from './removed-settings.ts';
import { takeOver } from './take-over.ts';

export const SCENARIOS: readonly Scenario[] = [
  bringUp,
  liveSettings,
  secretVariables,
  stagedConfig,
  networkKept,
  kubernetesUpgrade,
  importCluster,
  defrag,
  killedChange,
  canIUpgrade,
  soundEtcdEdit,
  revertsOfThree,
  moreRevertsOfThree,
  badApiServerArgument,
  deadResolver,
  deadGateway,
  platformGateway,
  firewallTrial,
  wrongClusterDns,
  etcdArgument,
  removeControlPlane,
  copiedFolder,
  vipFirst,
  sharedAddress,
  otherRole,

  badMirror,
  firstApiServerArgument,
  correctionWithoutApi,
  limitedAccess,
  twoRuns,
  lastCopy,
  kubeletSetting,
  controlPlaneSettings,
  rebootSetting,
  storageReboots,
  toleratedDrain,
  manifestSetting,
  impossibleSettings,
  badKubeletArgument,
  fullEtcd,
  removeWorker,
  grow,
  recovery,
  rebuild,
  rebuildNode,
  restoreLeast,
  restoreMajority,
  rotateThree,

  backupAndRestore,

  doctorCures,
  firewallOfGuide,
  doctorNetwork,
  doctorSettings,
  doctorFirstDay,
  doctorLayer,
  talosconfigOnly,
  takeOver,
  ...doctorPairs,

  watching,
  deployment,

  growToVip,
  newAddress,
  rename,
  moveHouse,
  movedAlready,
  moveHouseAlone,

  deadNode,
  restoreAtEndpoint,

  oldFiles,
  laws,
  readBacks,
  killedBringUp,
  killedRestore,
  rotateAll,
  outdatedBundle,
  abandonedRotation,
  clearNoSpace,
  refusedApiServerArgument,
  revertsAlone,
  knownMistakes,
  fatalMistakes,
  warnedEdits,
  refusedEdits,
  outsideBreaks,
  removedSettings,
  furtherMistakes,
  soundEdits,
  loneControlPlane,
  rewrite,
  revertBeforeUpgrade,
  kubernetesArguments,
  defaultClass,

  ...ciliumLife,
  ciliumBreaks,
  ciliumMigration,

  givenStack,
  fluxBringUp,
  flannel,
  fluxCredentials,
  fluxRebuild,
  lateFlannel,
  helmPod,
  cniMigration,
  bootstrapChain,
  firstRepository,
  firstMonth,
  argoCd,
  volumeBackup,
  volumeStories,

  vmInstall,
  vmInterruptedUpgrade,
  vmUpgrade,
  vmBudget,
  vmExtension,
  vmRollback,
  vmFailingInstaller,
  vmExtensionConfig,
  // Needs a blank data disk.
  vmVolumeEdits,
  vmVolumeGrows,
  vmClaims,
  vmHardware,
  vmVolumes,
  vmConfigReboot,
  vmLockedVolume,
  vmStateEncryption,
  vmRebuild,
  vmDestroy,
  vmStartOver,
  vmNetboot,
  vmNetbootApart,
  vmOldMedium,
  nextTalos,
  onboarding,
  vmVolumeBackup,

  singleInstall,
  singleUpgrade,
  singleBadImage,
  singleStuckBoot,
  singleFailedImage,
  singleUsedDisk,
  singleRestore,
  singleRebuild,
  secondHand,

  singleMinor,
  singleMinorRollback,
  singleBond,
  singleLaws,
  singleOldMedium,
  memberMinor,
  memberMinorRollback,

  grubInstall,
  grubInterruptedUpgrade,
  grubArguments,
  grubBadImage,

  secureInstall,
  secureUpgrade,
  secureKeyLists,
];

/** What CI runs on the real cluster: a bring-up, a change, and the one that guards against leaks. */
const IN_CI: readonly Scenario[] = [bringUp, liveSettings, secretVariables];

/** Scenarios that show a fault of Ichor, with the fault. `npm test` and CI leave them out and say so; `npm run test:talos` runs them. */
export const KNOWN_FAILURES: Readonly<Record<string, string>> = {};

/** Without names: all but the long run, which runs alone. `ci` stands for CI's part, `vm`, `firmware` and `single` for those on disks, `controllers` for those with flannel and Flux, and `cilium` for those with real Cilium. */
export function scenariosNamed(words: readonly string[]): readonly Scenario[] {
  if (words.join() === longRun.name) return [longRun];

  const onWorker = SCENARIOS.filter(({ on }) => on.hasVm === true && on.controlPlanes !== 0 && on.isVmMember !== true);
  const groups = new Map([
    ['vm', onWorker.filter(({ on }) => on.vmFirmware === undefined)],
    ['firmware', onWorker.filter(({ on }) => on.vmFirmware !== undefined)],
    ['single', SCENARIOS.filter(({ on }) => on.controlPlanes === 0)],
    ['cilium', SCENARIOS.filter(({ on }) => on.cilium !== undefined)],
    [
      'controllers',
      SCENARIOS.filter(({ name, on }) => Boolean(on.hasControllers) && !on.cilium && name !== argoCd.name),
    ],
  ]);
  const names = words.flatMap((word) => groups.get(word)?.map(({ name }) => name) ?? word);
  const known = SCENARIOS.map(({ name }) => name);
  const unknown = names.find((name) => name !== 'ci' && !known.includes(name));
  if (unknown !== undefined) throw new Error(`there is no scenario ${unknown}; there are: ${known.join(', ')}`);

  const ofCi = names.includes('ci') ? IN_CI.filter(({ name }) => !(name in KNOWN_FAILURES)) : [];
  return SCENARIOS.filter((scenario) => names.length === 0 || names.includes(scenario.name) || ofCi.includes(scenario));
}
