/** The settings of the install, and of disks and volumes. */
import { INSTALLER, LIVE, REBOOT, RESET, VOLUMES } from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings } from '../setting.ts';

export const INSTALL = matchSettings('machine.install', 'UnattendedInstallConfig');
export const INSTALL_DISK = matchSettings(
  'machine.install.disk',
  'machine.install.diskSelector',
  'UnattendedInstallConfig.provisioning.diskSelector',
);
export const INSTALLER_IMAGE = matchSettings('machine.install.image', 'UnattendedInstallConfig.installer.image');
export const INSTALL_WIPE = matchSettings('machine.install.wipe', 'UnattendedInstallConfig.provisioning.wipe');
export const INSTALL_KERNEL_ARGUMENTS = matchSettings('machine.install.extraKernelArgs');
export const GRUB_USES_UKI_ARGUMENTS = matchSettings('machine.install.grubUseUKICmdline');
/** What the installer reads to set up the boot loader. */
export const INSTALLER_BOOT_SETTINGS = anyOf(
  INSTALL_KERNEL_ARGUMENTS,
  GRUB_USES_UKI_ARGUMENTS,
  matchSettings('machine.install.legacyBIOSSupport'),
);

export const SYSTEM_VOLUMES = matchSettings('VolumeConfig');
/** The system volumes that every machine with a disk has. */
export const TALOS_PARTITIONS = matchSettings('VolumeConfig/STATE', 'VolumeConfig/EPHEMERAL');
export const USER_VOLUMES = matchSettings('UserVolumeConfig');
export const MACHINE_DISKS = matchSettings('machine.disks');
export const SYSTEM_DISK_ENCRYPTION = matchSettings('machine.systemDiskEncryption');

/** The volumes for which Talos creates a partition. */
const PARTITIONS = anyOf(SYSTEM_VOLUMES, USER_VOLUMES, matchSettings('RawVolumeConfig', 'SwapVolumeConfig'));

export const VOLUME_DOCUMENTS = anyOf(PARTITIONS, matchSettings('ExistingVolumeConfig', 'ExternalVolumeConfig'));
export const VOLUME_PROVISIONING = fieldsBelow(PARTITIONS, 'provisioning');
export const VOLUME_MIN_SIZE = fieldsBelow(VOLUME_PROVISIONING, 'minSize');
export const VOLUME_MAX_SIZE = fieldsBelow(VOLUME_PROVISIONING, 'maxSize');
export const VOLUME_GROWTH = fieldsBelow(VOLUME_PROVISIONING, 'grow');
export const VOLUME_TYPE = fieldsBelow(USER_VOLUMES, 'volumeType');
export const VOLUME_ENCRYPTION = fieldsBelow(PARTITIONS, 'encryption');
export const VOLUME_KEYS = fieldsBelow(VOLUME_ENCRYPTION, 'keys');
export const ENCRYPTION_PROVIDER = fieldsBelow(VOLUME_ENCRYPTION, 'provider');
/** What is fixed when a volume is encrypted. */
export const ENCRYPTION_CIPHER = fieldsBelow(VOLUME_ENCRYPTION, 'cipher', 'keySize', 'blockSize');
/** What says which existing partition or share a volume is. */
export const VOLUME_SOURCE = matchSettings(
  'ExistingVolumeConfig.discovery',
  'ExternalVolumeConfig.mount.virtiofs',
  'ExternalVolumeConfig.mount.nfs.server',
  'ExternalVolumeConfig.mount.nfs.path',
);

const ENCRYPTION = anyOf(VOLUME_ENCRYPTION, fieldsBelow(SYSTEM_DISK_ENCRYPTION, 'state', 'ephemeral'));

export const STORAGE_ROWS: readonly Row[] = [
  { setting: INSTALL, effect: INSTALLER, visibility: 'public' },
  { setting: INSTALL_DISK, effect: RESET },

  { setting: MACHINE_DISKS, effect: REBOOT, visibility: 'public' },
  { setting: SYSTEM_DISK_ENCRYPTION, effect: RESET, visibility: 'public' },
  { setting: VOLUME_DOCUMENTS, effect: VOLUMES, visibility: 'public' },
  {
    setting: matchSettings('LVMVolumeGroupConfig', 'LVMLogicalVolumeConfig', 'RAIDArrayConfig'),
    effect: VOLUMES,
    visibility: 'public',
  },
  { setting: fieldsBelow(ENCRYPTION, 'keys.static.passphrase'), visibility: 'secret' },
  {
    setting: matchSettings('FilesystemTrimConfig', 'FilesystemScrubConfig', 'DiskSMARTConfig'),
    effect: LIVE,
    visibility: 'public',
  },

  // A plan never shows the files. `secretFieldsIn` counts them only if the document has `secret: true`, as Talos does.
  { setting: matchSettings('InlineDataVolumeConfig'), effect: LIVE, visibility: 'public' },
  { setting: matchSettings('InlineDataVolumeConfig.files.*.contents'), visibility: 'secret' },
];
