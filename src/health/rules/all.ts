/** All doctor rules. Within a component, causes are listed in this order. */
import type { Rule } from '../rule.ts';
import { clientCertificateUsage } from './access/client-certificate-usage.ts';
import { insecureRefused } from './access/insecure-refused.ts';
import { kubeconfigExpired } from './access/kubeconfig-expired.ts';
import { kubeletCertificateExpired } from './access/kubelet-certificate-expired.ts';
import { roleTooWeak } from './access/role-too-weak.ts';
import { talosconfigEndpoints } from './access/talosconfig-endpoints.ts';
import { talosconfigExpires } from './access/talosconfig-expires.ts';
import { configBusy } from './config/config-busy.ts';
import { configDownloadFails } from './config/config-download-fails.ts';
import { configIsAPatch } from './config/config-is-a-patch.ts';
import { configSetTwice } from './config/config-set-twice.ts';
import { configUnknownKeys } from './config/config-unknown-keys.ts';
import { bootstrapTooEarly } from './etcd/bootstrap-too-early.ts';
import { etcdBadArgument } from './etcd/etcd-bad-argument.ts';
import { etcdCannotJoin } from './etcd/etcd-cannot-join.ts';
import { etcdCorrupt } from './etcd/etcd-corrupt.ts';
import { etcdCrashes } from './etcd/etcd-crashes.ts';
import { etcdDataNewer } from './etcd/etcd-data-newer.ts';
import { etcdFull } from './etcd/etcd-full.ts';
import { etcdLearnerStuck } from './etcd/etcd-learner-stuck.ts';
import { etcdNearlyFull } from './etcd/etcd-nearly-full.ts';
import { etcdMemberCutOff } from './etcd/etcd-member-cut-off.ts';
import { etcdNoQuorum } from './etcd/etcd-no-quorum.ts';
import { etcdNotBootstrapped } from './etcd/etcd-not-bootstrapped.ts';
import { etcdOldData } from './etcd/etcd-old-data.ts';
import { etcdOnlyMember } from './etcd/etcd-only-member.ts';
import { etcdPeerAddress } from './etcd/etcd-peer-address.ts';
import { etcdSlowDisk } from './etcd/etcd-slow-disk.ts';
import { etcdSplit } from './etcd/etcd-split.ts';
import { etcdTooManyLearners } from './etcd/etcd-too-many-learners.ts';
import { etcdTwoMembers } from './etcd/etcd-two-members.ts';
import { etcdUnlistedMember } from './etcd/etcd-unlisted-member.ts';
import { snapshotWithoutHash } from './etcd/snapshot-without-hash.ts';
import { amdFirmware } from './extensions/amd-firmware.ts';
import { containerdFails } from './extensions/containerd-fails.ts';
import { extensionCrashes } from './extensions/extension-crashes.ts';
import { extensionMissing } from './extensions/extension-missing.ts';
import { extensionWaits } from './extensions/extension-waits.ts';
import { gpuNotOffered } from './extensions/gpu-not-offered.ts';
import { iscsiMissing } from './extensions/iscsi-missing.ts';
import { kvmMissing } from './extensions/kvm-missing.ts';
import { moduleNotLoaded } from './extensions/module-not-loaded.ts';
import { nvidiaDriver } from './extensions/nvidia-driver.ts';
import { runtimeUnknown } from './extensions/runtime-unknown.ts';
import { tailscaleKey } from './extensions/tailscale-key.ts';
import { extensionNotAvailable } from './images/extension-not-available.ts';
import { imageNotFound } from './images/image-not-found.ts';
import { imagePullFails } from './images/image-pull-fails.ts';
import { installerMoved } from './images/installer-moved.ts';
import { registryLogin } from './images/registry-login.ts';
import { registryRateLimit } from './images/registry-rate-limit.ts';
import { registryTls } from './images/registry-tls.ts';
import { registryUnreachable } from './images/registry-unreachable.ts';
import { schematicUnknown } from './images/schematic-unknown.ts';
import { bootMediaTooOld } from './install/boot-media-too-old.ts';
import { bootPartitionFull } from './install/boot-partition-full.ts';
import { bootloaderNotFound } from './install/bootloader-not-found.ts';
import { installDiskAmbiguous } from './install/install-disk-ambiguous.ts';
import { installDiskMissing } from './install/install-disk-missing.ts';
import { installFails } from './install/install-fails.ts';
import { kernelArgumentMissing } from './install/kernel-argument-missing.ts';
import { platformDiffers } from './install/platform-differs.ts';
import { runsFromOtherDisk } from './install/runs-from-other-disk.ts';
import { talosVersionDiffers } from './install/talos-version-differs.ts';
import { upgradeInProgress } from './install/upgrade-in-progress.ts';
import { upgradeTooFar } from './install/upgrade-too-far.ts';
import { wipesAtEveryBoot } from './install/wipes-at-every-boot.ts';
import { apiServerCrashes } from './kubernetes/api-server-crashes.ts';
import { apiServerDown } from './kubernetes/api-server-down.ts';
import { checkFails } from './kubernetes/check-fails.ts';
import { ciliumCapabilities } from './kubernetes/cilium-capabilities.ts';
import { cniFails } from './kubernetes/cni-fails.ts';
import { cniMissing } from './kubernetes/cni-missing.ts';
import { controlPlaneBadArgument } from './kubernetes/control-plane-bad-argument.ts';
import { controllerCrashes } from './kubernetes/controller-crashes.ts';
import { corednsDown } from './kubernetes/coredns-down.ts';
import { corednsHostDns } from './kubernetes/coredns-host-dns.ts';
import { dnsOnDeadNode } from './kubernetes/dns-on-dead-node.ts';
import { dnsOnOneNode } from './kubernetes/dns-on-one-node.ts';
import { drainBlocked } from './kubernetes/drain-blocked.ts';
import { kubeletBadSetting } from './kubernetes/kubelet-bad-setting.ts';
import { kubeletCrashes } from './kubernetes/kubelet-crashes.ts';
import { kubeletStopped } from './kubernetes/kubelet-stopped.ts';
import { kubeletWithoutAddress } from './kubernetes/kubelet-without-address.ts';
import { kubeletsDiffer } from './kubernetes/kubelets-differ.ts';
import { kubernetesVersionRefused } from './kubernetes/kubernetes-version-refused.ts';
import { labelRefused } from './kubernetes/label-refused.ts';
import { legacyIptables } from './kubernetes/legacy-iptables.ts';
import { manifestFails } from './kubernetes/manifest-fails.ts';
import { nodeCordoned } from './kubernetes/node-cordoned.ts';
import { nodeLeftOver } from './kubernetes/node-left-over.ts';
import { nodeNotReady } from './kubernetes/node-not-ready.ts';
import { nodeNotRegistered } from './kubernetes/node-not-registered.ts';
import { outOfMemory } from './kubernetes/out-of-memory.ts';
import { podSecurity } from './kubernetes/pod-security.ts';
import { podUnschedulable } from './kubernetes/pod-unschedulable.ts';
import { servingCertificatePending } from './kubernetes/serving-certificate-pending.ts';
import { systemPodCrashes } from './kubernetes/system-pod-crashes.ts';
import { twoProxies } from './kubernetes/two-proxies.ts';
import { clockWrong } from './machines/clock-wrong.ts';
import { clonedMachine } from './machines/cloned-machine.ts';
import { cpuTooOld } from './machines/cpu-too-old.ts';
import { duplicateHostname } from './machines/duplicate-hostname.ts';
import { guestAgentWaits } from './machines/guest-agent-waits.ts';
import { inMaintenance } from './machines/in-maintenance.ts';
import { memoryLow } from './machines/memory-low.ts';
import { nodeDown } from './machines/node-down.ts';
import { bundleOutdated } from './machines/bundle-outdated.ts';
import { bundleShared } from './machines/bundle-shared.ts';
import { strayCa } from './machines/stray-ca.ts';
import { otherCluster } from './machines/other-cluster.ts';
import { otherMachine } from './machines/other-machine.ts';
import { poweredOff } from './machines/powered-off.ts';
import { talosApiClosed } from './machines/talos-api-closed.ts';
import { talosApiUnusable } from './machines/talos-api-unusable.ts';
import { timeNotSynced } from './machines/time-not-synced.ts';
import { addressMissing } from './network/address-missing.ts';
import { addressOnTwoLinks } from './network/address-on-two-links.ts';
import { addressOverlap } from './network/address-overlap.ts';
import { bondPortDown } from './network/bond-port-down.ts';
import { broadcomFirmware } from './network/broadcom-firmware.ts';
import { checksumErrors } from './network/checksum-errors.ts';
import { dhcpBesideStatic } from './network/dhcp-beside-static.ts';
import { dnsFails } from './network/dns-fails.ts';
import { endpointWithoutPort } from './network/endpoint-without-port.ts';
import { foreignBridge } from './network/foreign-bridge.ts';
import { gatewayUnreachable } from './network/gateway-unreachable.ts';
import { kubeprismRefuses } from './network/kubeprism-refuses.ts';
import { linkMissing } from './network/link-missing.ts';
import { mtuTooLarge } from './network/mtu-too-large.ts';
import { nameNotInCertificate } from './network/name-not-in-certificate.ts';
import { portBlocked } from './network/port-blocked.ts';
import { realtekFirmware } from './network/realtek-firmware.ts';
import { tailnetAddress } from './network/tailnet-address.ts';
import { vipHeldTwice } from './network/vip-held-twice.ts';
import { vipNotHeld } from './network/vip-not-held.ts';
import { diskFull } from './storage/disk-full.ts';
import { diskLocked } from './storage/disk-locked.ts';
import { proxmoxContentType } from './storage/proxmox-content-type.ts';
import { proxmoxRootOnly } from './storage/proxmox-root-only.ts';
import { tpmLockWaits } from './storage/tpm-lock-waits.ts';
import { tpmRefuses } from './storage/tpm-refuses.ts';
import { volumeFails } from './storage/volume-fails.ts';
import { volumeLocked } from './storage/volume-locked.ts';
import { volumeInUse } from './storage/volume-in-use.ts';
import { volumeMismatch } from './storage/volume-mismatch.ts';
import { volumeTypePending } from './storage/volume-type-pending.ts';
import { volumeNotEncrypted } from './storage/volume-not-encrypted.ts';
import { volumeWithoutDisk } from './storage/volume-without-disk.ts';
import { volumeWithoutRoom } from './storage/volume-without-room.ts';
import { runActive } from './upkeep/run-active.ts';
import { nodeStarting } from './machines/node-starting.ts';
import { cniMigrationUnfinished } from './upkeep/cni-migration-unfinished.ts';
import { runUnfinished } from './upkeep/run-unfinished.ts';
import { kubernetesUpgradeUnfinished } from './upkeep/kubernetes-upgrade-unfinished.ts';
import { kubernetesVersionDiffers } from './upkeep/kubernetes-version-differs.ts';
import { backupOld } from './upkeep/backup-old.ts';
import { backupsUnreadable } from './upkeep/backups-unreadable.ts';
import { chainItemMissing } from './upkeep/chain-item-missing.ts';
import { certificateExpires } from './upkeep/certificate-expires.ts';
import { inventoryConflict } from './machines/inventory-conflict.ts';
import { vmMissing } from './machines/vm-missing.ts';
import { powerUnknown } from './machines/power-unknown.ts';
import { factsUnreported } from './machines/facts-unreported.ts';
import { configStaged } from './config/config-staged.ts';
import { settingNotInEffect } from './config/setting-not-in-effect.ts';
import { configInTryMode } from './config/config-in-try-mode.ts';
import { endpointDown } from './network/endpoint-down.ts';
import { secondArgocd } from './kubernetes/second-argocd.ts';
import { gitopsNotInSync } from './kubernetes/gitops-not-in-sync.ts';
import { checkWaits } from './kubernetes/check-waits.ts';
import { bootStuck } from './machines/boot-stuck.ts';
import { COMMON_MESSAGE_RULES } from './common-messages.ts';
import { CLUSTER_SERVICE_RULES } from './cluster-services.ts';
import { VITAL_RULES } from './vital-rules.ts';
import { talosControllerPanics } from './machines/talos-controller-panics.ts';
import { bootedOlderTalos } from './install/booted-older-talos.ts';
import { nextBootDiffers } from './install/next-boot-differs.ts';
import { versionOwnerBehind } from './upkeep/version-owner-behind.ts';
import { bootMediumAttached } from './install/boot-medium-attached.ts';
import { settingStays } from './config/setting-stays.ts';
import { changePending } from './config/change-pending.ts';
import { planFinding } from './upkeep/plan-finding.ts';
import { talosControllerFails } from './machines/talos-controller-fails.ts';
import { apiRestarted } from './kubernetes/api-restarted.ts';
import { hostnameChanged } from './machines/hostname-changed.ts';
import { addressChanged } from './network/address-changed.ts';
import { corefileEdited } from './objects/corefile-edited.ts';
import { volumeBackupFailed } from './upkeep/volume-backup-failed.ts';
import { volumeBackupUnclaimed } from './upkeep/volume-backup-unclaimed.ts';
import { volumesOnDeadNode } from './upkeep/volumes-on-dead-node.ts';
import { volumeHistoryUnclear } from './upkeep/volume-history-unclear.ts';
import { volumeNotCovered } from './upkeep/volume-not-covered.ts';
import { volumeNotRestored } from './upkeep/volume-not-restored.ts';

export const RULES: readonly Rule[] = [
  ...COMMON_MESSAGE_RULES,
  bundleOutdated,
  bundleShared,
  strayCa,
  poweredOff,
  nodeDown,
  talosApiClosed,
  talosApiUnusable,
  inMaintenance,
  otherCluster,
  otherMachine,
  clonedMachine,
  duplicateHostname,
  hostnameChanged,
  memoryLow,
  clockWrong,
  timeNotSynced,
  guestAgentWaits,
  cpuTooOld,
  linkMissing,
  bondPortDown,
  addressChanged,
  realtekFirmware,
  broadcomFirmware,
  addressOnTwoLinks,
  dhcpBesideStatic,
  addressMissing,
  addressOverlap,
  foreignBridge,
  gatewayUnreachable,
  dnsFails,
  portBlocked,
  mtuTooLarge,
  checksumErrors,
  tailnetAddress,
  vipNotHeld,
  vipHeldTwice,
  endpointWithoutPort,
  nameNotInCertificate,
  kubeprismRefuses,
  talosconfigExpires,
  talosconfigEndpoints,
  clientCertificateUsage,
  insecureRefused,
  roleTooWeak,
  kubeconfigExpired,
  kubeletCertificateExpired,
  etcdNotBootstrapped,
  etcdCannotJoin,
  bootstrapTooEarly,
  etcdOldData,
  etcdDataNewer,
  etcdSplit,
  etcdMemberCutOff,
  etcdNoQuorum,
  etcdLearnerStuck,
  etcdTooManyLearners,
  etcdTwoMembers,
  etcdFull,
  etcdNearlyFull,
  etcdCorrupt,
  etcdSlowDisk,
  etcdUnlistedMember,
  etcdPeerAddress,
  etcdBadArgument,
  etcdCrashes,
  etcdOnlyMember,
  snapshotWithoutHash,
  kubeletBadSetting,
  kubeletWithoutAddress,
  kubeletStopped,
  kubeletCrashes,
  controlPlaneBadArgument,
  apiServerCrashes,
  controllerCrashes,
  apiServerDown,
  cniMissing,
  cniFails,
  ciliumCapabilities,
  legacyIptables,
  twoProxies,
  corednsHostDns,
  corednsDown,
  dnsOnDeadNode,
  dnsOnOneNode,
  servingCertificatePending,
  nodeNotReady,
  nodeNotRegistered,
  nodeLeftOver,
  nodeCordoned,
  drainBlocked,
  labelRefused,
  kubeletsDiffer,
  kubernetesVersionRefused,
  manifestFails,
  podSecurity,
  outOfMemory,
  podUnschedulable,
  systemPodCrashes,
  imagePullFails,
  registryUnreachable,
  imageNotFound,
  registryTls,
  registryLogin,
  registryRateLimit,
  installerMoved,
  extensionNotAvailable,
  schematicUnknown,
  installDiskMissing,
  installDiskAmbiguous,
  runsFromOtherDisk,
  installFails,
  wipesAtEveryBoot,
  platformDiffers,
  talosVersionDiffers,
  nextBootDiffers,
  bootedOlderTalos,
  bootMediumAttached,
  bootMediaTooOld,
  kernelArgumentMissing,
  bootPartitionFull,
  bootloaderNotFound,
  upgradeInProgress,
  upgradeTooFar,
  configDownloadFails,
  configUnknownKeys,
  configBusy,
  configIsAPatch,
  configSetTwice,
  extensionMissing,
  extensionWaits,
  extensionCrashes,
  moduleNotLoaded,
  nvidiaDriver,
  amdFirmware,
  gpuNotOffered,
  containerdFails,
  runtimeUnknown,
  kvmMissing,
  tailscaleKey,
  iscsiMissing,
  volumeWithoutDisk,
  volumeWithoutRoom,
  volumeMismatch,
  tpmLockWaits,
  tpmRefuses,
  volumeLocked,
  diskLocked,
  volumeFails,
  volumeInUse,
  volumeNotEncrypted,
  volumeTypePending,
  diskFull,
  proxmoxContentType,
  proxmoxRootOnly,
  ...CLUSTER_SERVICE_RULES,
  ...VITAL_RULES,
  checkFails,
  runActive,
  nodeStarting,
  runUnfinished,
  cniMigrationUnfinished,
  kubernetesUpgradeUnfinished,
  kubernetesVersionDiffers,
  versionOwnerBehind,
  backupOld,
  backupsUnreadable,
  volumeBackupFailed,
  volumeNotCovered,
  volumeNotRestored,
  volumeBackupUnclaimed,
  volumesOnDeadNode,
  volumeHistoryUnclear,
  chainItemMissing,
  certificateExpires,
  inventoryConflict,
  vmMissing,
  powerUnknown,
  factsUnreported,
  configInTryMode,
  configStaged,
  settingNotInEffect,
  endpointDown,
  corefileEdited,
  apiRestarted,
  secondArgocd,
  gitopsNotInSync,
  checkWaits,
  changePending,
  settingStays,
  planFinding,
  talosControllerPanics,
  talosControllerFails,
  bootStuck,
];
