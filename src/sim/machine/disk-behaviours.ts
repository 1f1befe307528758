import type { Behaviour } from '../behaviours.ts';

/** The simulated disk and volume behaviours, and the evidence for each. */
export const DISK_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'disks',
    what: 'Disks, system disk, discovered volumes and volume statuses, from partition tables with real offsets and sizes. Partitions of an MBR are block devices only.',
    mark: 'read in source',
    source: 'siderolabs/talos block controllers; the recorded nodes had no disks',
  },
  {
    name: 'volumes',
    what: 'Declared volumes are found by label, grown once per boot, made in the order and on the disk that Talos takes, and fail with its texts; a failed one keeps those behind it waiting.',
    mark: 'read in source',
    source:
      'siderolabs/talos 1.13.9 internal/app/machined/pkg/controllers/block/volume_manager.go, internal/volumes/{locate,grow,disk,partition,format}.go',
  },
  {
    name: 'encryption-keys',
    what: 'An encrypted partition opens with a key that it has, and only then gets the other keys of the config. Each key can be written; STATE and whole disks have no keys.',
    mark: 'read in source',
    source: 'siderolabs/talos 1.13.9 internal/pkg/encryption/encryption.go',
  },
  {
    name: 'volumes-in-use',
    what: 'A volume whose document is taken away is released at once: no simulated pod holds it; a fault rule on BlockDeviceWipe simulates one that does. Promotable volumes of 1.14, LVM and RAID are not simulated.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'block-device-wipe',
    what: 'BlockDeviceWipe refuses what a volume uses, and drops the partition when asked to.',
    mark: 'read in source',
    source: 'siderolabs/talos 1.13.9 internal/app/storaged/server.go; secondaries are not simulated',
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
    what: 'A virtio-scsi, SATA, SAS or USB disk has no serial number, only links. Faults swap device names at a boot, and report partitions at offset 0.',
    mark: 'recorded',
    source:
      'seen on real Talos 1.13.9 and 1.14.1 in a virtual machine; the transports other than virtio are read in controllers/block/disks.go',
  },
  {
    name: 'proxmox-disk-links',
    what: 'The by-id link of a SCSI disk has its slot on Proxmox VE 9, and its serial number, if any, on 8. A WWN replaces both.',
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
    what: 'An installer of LifecycleService that fails while it copies has deleted the previous image. From 1.14 on it exits with 7.',
    mark: 'recorded',
    source: 'seen on real Talos 1.14.1 with systemd-boot',
  },
  {
    name: 'unstarted-installer',
    what: 'An upgrade whose image is not in the store logs its start and the error of the call, and leaves the disk alone. Real Talos also ends so when the caller leaves before the installer runs; the simulated installer runs at once.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/lifecycle; the cancelled call was seen on real Talos 1.14.1',
  },
  {
    name: 'foreign-disks',
    what: 'Disks may hold LVM, Ceph, ZFS, Windows, Linux or another Talos, which the machine then boots; blkid names those that Talos knows.',
    mark: 'read in source',
    source: 'siderolabs/go-blockdevice blkid; the partition layouts of the other systems are assumed',
  },
];
