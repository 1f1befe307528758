import type { Rule } from '../../rule.ts';
import { inKernelLog } from '../../search.ts';

export const realtekFirmware: Rule = {
  id: 'realtek-firmware',
  component: 'link',
  severity: 'warning',
  reads: ['logs'],
  title: 'A Realtek network card lacks its firmware or driver',
  why: 'The card works in iPXE, which has its own driver. Talos needs the firmware from an extension, and a kernel that knows the chip.',
  remedy:
    'Add `hardware: [realtek-nic]` to the node, and update its boot image too. For an unknown chip, use a newer Talos.',
  texts: { other: ['Unable to load firmware rtl_nic', 'unknown chip XID'] },
  find: inKernelLog,
};
