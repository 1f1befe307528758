import type { Rule } from '../../rule.ts';
import { inKernelLog } from '../../search.ts';

export const broadcomFirmware: Rule = {
  id: 'broadcom-firmware',
  component: 'link',
  reads: ['logs'],
  title: 'A Broadcom network card lacks its firmware',
  why: 'The drivers bnx2 and bnx2x do not bring a link up without it.',
  remedy: "Add the extension `bnx2-bnx2x` to the node's image and to its boot image.",
  texts: { other: ['Can\'t load firmware file "bnx2', "Can't load firmware file bnx2x"] },
  find: inKernelLog,
};
