import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { expiryText } from '../../expiry.ts';
import { cure } from '../../remedy.ts';

export const talosconfigExpires: Rule = {
  id: 'talosconfig-expires',
  component: 'client',
  severity: 'warning',
  reads: ['observation'],
  title: 'The certificate in your talosconfig has expired, or will soon',
  why: 'The certificate is valid for a year. Ichor itself does not need it, but talosctl does.',
  remedy: ['Run ', cure('ichor talosconfig'), '.'],
  texts: { talos: ['tls: …expired certificate', 'certificate has expired or is not yet valid'] },
  find(evidence, matches) {
    const own = evidence.certificates?.find(({ name, state }) => name === 'your talosconfig' && state !== 'valid');
    if (own === undefined) return inFindings('talosconfig-expires')(evidence, matches);
    return [{ evidence: [expiryText(own)], summary: () => expiryText(own), remedy: ['Run ', cure(own.fix), '.'] }];
  },
};
