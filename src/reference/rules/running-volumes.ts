/** Rules about the volumes that a machine has, or is about to get. */
import type { RuleEntries } from './rule-entry.ts';

export const RUNNING_VOLUME_RULES = {
  'volume-below-xfs': ['notice', 'A volume will be smaller than XFS supports.', 'Give it more room.'],
  'volume-disk-slot': [
    'error or warning',
    'A volume refers to a Proxmox data disk whose slot does not match its position in `proxmox.disks`.',
    'Restore the order of the list, or select the disk by its link.',
    'in-plan',
  ],
  'volume-shrinks': [
    'warning',
    'The cluster file makes a volume smaller than it is. Talos cannot shrink a partition, so the volume must be erased and recreated.',
    'To keep the data, write the size that the message shows.',
    'in-plan',
  ],
  'volume-on-other-disk': [
    'warning',
    'A volume is on a disk that its `disk` selector does not match. Ichor does not move the volume.',
    'Correct `disk`, or recreate the volume with `ichor wipe`.',
    'in-plan',
  ],
  'volume-type-pending': [
    'warning',
    "A node's config has another type for a volume than the one in use. The next boot hides the volume's data, so `apply` does not reboot the node.",
    'Declare the old type again, or recreate the volume with `ichor wipe`.',
    'in-plan',
  ],
  'volume-not-encrypted': [
    'error',
    'The cluster file enables encryption for a system volume, such as STATE, that already exists unencrypted.',
    'Run `ichor rebuild --node`. Back up, reset and restore the only control plane instead.',
  ],
  'volume-disk-ambiguous': [
    'error or warning',
    "Several disks match a volume's `disk`. This is an error if one of them holds other data or is a workload's volume, or the volume takes a whole disk.",
    'Use the selector that `ichor discover` shows for the disk.',
    'in-plan',
  ],
  'volume-disk-foreign': [
    'error',
    "A volume's disk holds other data, and Talos does not overwrite it.",
    'Wipe the disk if you do not need the data.',
  ],
  'volume-disk-missing': ['error', "No disk of the machine matches a volume's `disk`.", 'Correct the selector.'],
  'volume-locked': [
    'error',
    'Talos cannot open an encrypted volume. Ichor plans nothing for it.',
    'Make its key available: the KMS, the TPM state, or the key in the config.',
  ],
  'volume-on-ephemeral': [
    'notice',
    'The plan creates a volume of the type `directory`. Its data lies on EPHEMERAL, which a restore, reset or rebuild erases.',
    'Copy the data out before those, or give the volume a disk.',
  ],
  'volume-kept': [
    'notice',
    'A volume is no longer in the cluster file, but stays mounted because a new volume of its node is refused.',
    'Correct the new volume, or free the space with `ichor wipe`.',
  ],
  'volume-left': [
    'notice',
    'A volume is no longer in the cluster file, but its partition and data remain.',
    '`ichor wipe` frees the space.',
  ],
  'volume-cannot-grow': [
    'warning',
    'A volume is below its minimum size and cannot grow, so the plan offers to erase it.',
    'To keep its data, write a size that fits into the free space after it.',
    'in-plan',
  ],
  'volume-keeps-size': [
    'notice',
    'A volume is below its `maxSize`, and does not grow.',
    'Add `grow: true`, or write `size`. Both need free space after the volume.',
  ],
  'volume-waits-for-growth': [
    'error',
    'A new or recreated volume could take the space into which another one grows at the next boot.',
    'Apply the larger size alone, and reboot the node first.',
  ],
  'volume-sizes-inverted': ['error', "A volume's minimum size is above its maximum on this disk.", 'Correct one.'],
  'volume-without-room': ['error', 'The disk has no room for a new volume.', 'Make it smaller, or use another disk.'],
} as const satisfies RuleEntries;
