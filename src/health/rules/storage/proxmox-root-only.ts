import type { Rule } from '../../rule.ts';

export const proxmoxRootOnly: Rule = {
  id: 'proxmox-root-only',
  component: 'machine',
  title: 'Only root may set this VM option',
  why: 'Proxmox VE does not let API tokens set `args` or raw device paths.',
  remedy: 'Use a resource mapping for devices, and `platform: nocloud` for the first address.',
  texts: { other: ['only root can … config'] },
};
