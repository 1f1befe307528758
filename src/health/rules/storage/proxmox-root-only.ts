import type { Rule } from '../../rule.ts';

export const proxmoxRootOnly: Rule = {
  id: 'proxmox-root-only',
  part: 'machine',
  title: 'Only root may set this option of a VM',
  why: 'Proxmox VE refuses `args` and raw device paths to API tokens.',
  remedy: 'Use a resource mapping for devices, and `platform: nocloud` for the first address.',
  texts: { other: ['only root can set'] },
};
