import type { Rule } from '../../rule.ts';

export const cpuTooOld: Rule = {
  id: 'cpu-too-old',
  component: 'machine',
  title: 'The CPU lacks x86-64-v2',
  why: 'Talos requires x86-64-v2. The default CPU type of older Proxmox VE, kvm64, does not have it.',
  remedy: "Set the VM's CPU type to `host` or `x86-64-v2-AES`.",
  texts: {
    other: [
      'microarchitecture level … or higher is required',
      'CPU does not support x86-64-v2',
      'can only be run on AMD64 processors with v2 microarchitecture',
    ],
  },
};
