import type { Behaviour } from '../behaviours.ts';

const GRUB = 'siderolabs/talos 1.14.1 bootloader/grub';

/** The simulated disk and volume behaviours, and the evidence for each. */
export const DISK_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'disks',
    what: 'Disks, the system disk, discovered volumes and volume statuses are derived from partition tables with real offsets and sizes. MBR partitions appear only as block devices.',
    mark: 'read in source',
    source: 'siderolabs/talos block controllers; the recorded nodes had no disks',
  },
  {
    name: 'grub-slots',
    what: 'A machine without systemd-boot has the slots A and B. An installer overwrites the slot that is not the default, whichever has booted, and notes the old default in META. Talos drops that note once it is ready, also after a choice in the boot menu. A rollback switches the default. A kexec starts the default.',
    mark: 'recorded',
    source: `seen on real Talos 1.13.9 and 1.14.1 in a virtual machine; an upgrade after a choice in the menu is read in ${GRUB}`,
  },
  {
    name: 'grub-command-line',
    what: "GRUB gets the image's kernel arguments if the running config has `grubUseUKICmdline` or an UnattendedInstallConfig. Otherwise it gets a few of the running kernel, and `machine.install.extraKernelArgs`, which LifecycleService does not pass on.",
    mark: 'read in source',
    source: `${GRUB}, cmd/installer, internal/pkg/install, internal/app/lifecycle; an added and a removed argument were seen in a virtual machine`,
  },
  {
    name: 'grub-installer-fails',
    what: 'An installer that fails while it copies leaves the other slot broken, and a rollback goes there. One that fails in `grub-install` leaves the new image as the default, without a note in META.',
    mark: 'read in source',
    source: GRUB,
  },
  {
    name: 'grub-boot',
    what: 'GRUB names the slot in `BOOT_IMAGE`, which a kexec lacks. It never starts its fallback entry by itself. The partitions are those of systemd-boot, without BIOS and BOOT.',
    mark: 'assumed',
    source:
      'the argument was seen in a virtual machine; Talos names the fallback by its title, and GRUB expects a number',
  },
  {
    name: 'stored-log',
    what: "From 1.12 on, `/var/log/machined.log` has machined's lines of earlier boots, except those from while EPHEMERAL was not mounted. The simulator keeps only the lines about upgrades, and never rotates the file.",
    mark: 'read in source',
    source: 'siderolabs/talos 1.14.1 controllers/runtime/log_persistence.go',
  },
  {
    name: 'secure-boot',
    what: 'A machine whose node asks for Secure Boot when it is created enforces it from then on, and reports so in maintenance mode too. It boots with systemd-boot, and does no kexec. Talos installs an unsigned image without complaint, and the firmware then starts nothing and tries no other boot entry. A custom installer is taken to be signed.',
    mark: 'assumed',
    source:
      'siderolabs/talos 1.14.0-rc.1 bootloader/sdboot/sdboot.go, v1alpha1_sequencer_tasks.go; signed images were seen in a virtual machine, an unsigned install was not',
  },
  {
    name: 'content-links',
    what: 'A disk loses its links by label and by UUID when it is wiped, or when Talos is installed on it. A machine with Talos on its disk accepts a config that names such a link.',
    mark: 'assumed',
    source: 'udev derives these links from the file system or the partition table, which the installer replaces',
  },
  {
    name: 'volumes',
    what: 'Declared volumes are found by label and grown once per boot, but not into the place of a deleted partition if another follows it. Their order of creation, choice of disk and error messages match Talos. A failed volume blocks the volumes after it. A whole-disk volume fails if its selector uses `system_disk`.',
    mark: 'read in source',
    source:
      'siderolabs/talos 1.13.9 internal/app/machined/pkg/controllers/block/volume_manager.go, internal/volumes/{locate,grow,disk,partition,format}.go; siderolabs/go-blockdevice 2.0.32 partitioning/gpt/gpt.go',
  },
  {
    name: 'volume-type',
    what: 'A ready volume keeps its type, place and format until its document is removed or the machine boots. A directory stays on EPHEMERAL, hidden by whatever is mounted over it.',
    mark: 'read in source',
    source:
      'siderolabs/talos 1.14.1 controllers/block/{volume_manager,mount}.go; a directory that became a partition at the next boot was seen in a virtual machine',
  },
  {
    name: 'container-directories',
    what: 'A node in a container mounts user volumes of the type `directory` below /var/mnt, without a restart.',
    mark: 'read in source',
    source: 'siderolabs/talos 1.14.1 controllers/block/mount.go, internal/volumes/volumeconfig/resources.go',
  },
  {
    name: 'encryption-keys',
    what: "An encrypted partition must open with one of its existing keys before the config's other keys are added. Adding a key never fails. STATE and whole disks have no keys.",
    mark: 'read in source',
    source: 'siderolabs/talos 1.13.9 internal/pkg/encryption/encryption.go',
  },
  {
    name: 'volumes-in-use',
    what: 'A volume is released as soon as its document is removed, because no simulated pod uses it. A fault rule on BlockDeviceWipe simulates a volume in use. The LVM, RAID and promotable volumes of 1.14 are not simulated.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'block-device-wipe',
    what: 'BlockDeviceWipe rejects a device that a volume or an active logical volume uses, and drops the partition on request.',
    mark: 'read in source',
    source: 'siderolabs/talos 1.13.9 internal/app/storaged/server.go',
  },
  {
    name: 'locked-volume',
    what: 'An encrypted volume that cannot be opened is `failed`, with its location and without `encryptionProvider`. Its partition is discovered as `luks`.',
    mark: 'recorded',
    source:
      'seen on real Talos 1.14.1 in a virtual machine, after cryptsetup timed out; the text after "error opening encrypted volume" is assumed',
  },
  {
    name: 'disk-identity',
    what: 'A virtio-scsi, SATA, SAS or USB disk has no serial number, only links. Injected faults can swap device names at boot, or report partitions at offset 0.',
    mark: 'recorded',
    source:
      'seen on real Talos 1.13.9 and 1.14.1 in a virtual machine; the transports other than virtio are read in controllers/block/disks.go',
  },
  {
    name: 'proxmox-disk-links',
    what: 'The by-id link of a SCSI disk contains its slot on Proxmox VE 9. On Proxmox VE 8 it contains the serial number, if the disk has one. A WWN takes precedence on both versions.',
    mark: 'read in source',
    source: 'proxmox/qemu-server DriveDevice.pm; the links of a disk with a WWN are assumed',
  },
  {
    name: 'state-volume',
    what: 'STATE is `failed` between the first config and the install. An existing STATE stays unencrypted when a later config asks for encryption.',
    mark: 'recorded',
    source: 'seen on real Talos in a virtual machine',
  },
  {
    name: 'failed-installer',
    what: 'If a LifecycleService installer fails while copying, the previous image is already deleted. From 1.14 on, the installer exits with code 7.',
    mark: 'recorded',
    source: 'seen on real Talos 1.14.1 with systemd-boot',
  },
  {
    name: 'boot-menu',
    what: 'A kernel that panics never falls back, and a choice in the boot menu holds for one boot. systemd-boot shows its default in an EFI variable. A node whose boot waits for an extension is ready in stage booting.',
    mark: 'read in source',
    source: 'siderolabs/talos bootloader/sdboot/sdboot.go, controllers/runtime/{booted_entry,machine_status}.go',
  },
  {
    name: 'unstarted-installer',
    what: 'If the installer image is not in the image store, the node logs the start of the upgrade and the error, and does not change the disk. Real Talos does the same if the caller disconnects before the installer runs; the simulated installer runs at once.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/lifecycle; the cancelled call was seen on real Talos 1.14.1',
  },
  {
    name: 'foreign-disks',
    what: 'A disk can hold LVM, Ceph, ZFS, Windows, Linux, or another Talos that the machine then boots. blkid identifies the formats that Talos knows.',
    mark: 'read in source',
    source: 'siderolabs/go-blockdevice blkid; the partition layouts of the other systems are assumed',
  },
];
