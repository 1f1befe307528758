/** Rules about the install disk and volumes, as the file declares them. */
import type { RuleEntries } from './rule-entry.ts';

export const DISK_RULES = {
  'disk-key': [
    'error or warning',
    'Talos cannot create this encryption key on this machine.',
    "Use another kind of key, or follow the finding's hint.",
    { breaks: ['install', 'volume'] },
  ],
  'duplicate-disk-serial': [
    'notice',
    'Two nodes have the same serial number for their install disk.',
    'Correct one.',
    { mattersTo: ['install'] },
  ],
  'install-disk-any': [
    'notice',
    'The selector of the install disk matches any disk.',
    'Use the selector that `ichor discover` shows for the disk.',
    { mattersTo: ['install'] },
  ],
  'install-disk-by-label': [
    'notice',
    'The install disk is selected by its content, which the install wipes.',
    'Use the selector that `ichor discover` shows for the disk.',
    { mattersTo: ['install'] },
  ],
  'install-disk-by-name': [
    'notice',
    'The install disk is selected by its `/dev` name, which can change between boots.',
    'Use the selector that `ichor discover` shows for the disk.',
    { mattersTo: ['install'] },
  ],
  'install-disk-expression': [
    'error',
    'A CEL expression selects the install disk, which needs Talos 1.14.',
    'Select by `serial`, `wwid`, `model`, `type` or `size`.',
  ],
  'install-disk-has-data': [
    'error',
    'The install disk is also a device of `machine.disks`.',
    'Set `install.disk` to another disk.',
  ],
  'install-disk-never': ['error', 'No disk can match the expression for the install disk.', 'Correct the expression.'],
  'install-disk-on-vm': [
    'warning',
    'A Proxmox VM would install to an NVMe disk, which it has only by passthrough.',
    'Set `install.disk: virtio`.',
    { breaks: ['install'] },
  ],
  'install-disk-twice': ['error', 'Both `install.disk` and `install.device` are set.', 'Keep `disk`.'],
  'nowhere-to-install': [
    'error or warning',
    'A node has no install disk.',
    'Set `install.disk`. `ichor discover` lists the disks.',
    { breaks: ['install'] },
  ],
  'tpm-only-key': [
    'notice',
    "A volume's only key is in the TPM and bound to the Secure Boot state, which a firmware update can change.",
    'Add a second key.',
    { mattersTo: ['install', 'volume'] },
  ],
  'volume-disk-by-name': [
    'notice',
    'A volume or `machine.disks` selects a disk by its `/dev` name, which can change between boots.',
    'Use the selector that `ichor discover` shows for the disk.',
    { mattersTo: ['install', 'volume'] },
  ],
  'volume-disk-never': [
    'warning',
    'No disk can match the expression of a volume, so it is never created.',
    'Correct the expression.',
    { breaks: ['install', 'volume'] },
  ],
  'volume-disk-on-vm': [
    'warning',
    'A volume of a Proxmox VM asks for an NVMe disk, which the VM has only by passthrough.',
    'Set `disk: virtio`.',
    { breaks: ['install', 'volume'] },
  ],
  'volume-size-twice': [
    'error',
    'A volume has `size` and also `minSize` or `maxSize`.',
    'Use `size` alone, or the other two.',
  ],
  'volume-sizes-crossed': ['error', "A volume's `minSize` is larger than its `maxSize`.", 'Correct one.'],
  'volume-without-disk': ['error', 'A volume does not specify a disk.', 'Set `disk`, such as `system` or `nvme`.'],
} as const satisfies RuleEntries;
