import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const talosconfigExpires: Rule = {
  id: 'talosconfig-expires',
  part: 'client',
  severity: 'warning',
  title: 'The certificate in your talosconfig has expired, or will soon',
  why: 'It is valid for a year. Ichor itself does not need it, but talosctl does.',
  remedy: 'Run `ichor talosconfig`.',
  texts: { talos: ['tls: …expired certificate', 'certificate has expired or is not yet valid'] },
  find: inFindings('talosconfig-expires'),
};
