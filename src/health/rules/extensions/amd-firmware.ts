import type { Rule } from '../../rule.ts';
import { inKernelLog } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const amdFirmware: Rule = {
  id: 'amd-firmware',
  component: 'extensions',
  reads: ['logs'],
  title: 'The AMD GPU lacks its firmware',
  why: 'The image has no `amdgpu` extension, or this Talos is too old for the chip.',
  settings: [],
  remedy: [`Add the GPU under \`hardware\` in ${THE_FILE}`, thenApply(), '.'],
  texts: { other: ['Direct firmware load for amdgpu/… failed'] },
  find: inKernelLog,
};
