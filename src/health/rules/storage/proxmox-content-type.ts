import type { Rule } from '../../rule.ts';
import { THE_FILE } from '../../file-terms.ts';

export const proxmoxContentType: Rule = {
  id: 'proxmox-content-type',
  component: 'machine',
  title: 'The Proxmox storage does not allow this content type',
  why: 'Each storage has a list of content types, and this one lacks iso, import or images.',
  remedy: `Allow the type under Datacenter, Storage, or choose another storage in ${THE_FILE}.`,
  texts: { other: ['storage … content-type', 'storage … content type', 'content type … is not available on storage'] },
};
