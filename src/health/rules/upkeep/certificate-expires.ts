import type { Rule } from '../../rule.ts';
import { expiryText } from '../../expiry.ts';
import { cure, inspect } from '../../remedy.ts';

export const certificateExpires: Rule = {
  id: 'certificate-expires',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  title: 'A certificate has expired, or will soon',
  why: 'TLS connections that use an expired certificate fail.',
  remedy: [inspect('ichor certificates'), ' lists all certificates.'],
  severity: 'warning',
  find: ({ certificates = [] }) =>
    certificates
      // The talosconfig has a rule of its own.
      .filter(({ name, state }) => state !== 'valid' && name !== 'your talosconfig')
      .map((one) => ({
        ...(one.source === 'node' && { node: one.place }),
        subject: one.name,
        message: expiryText(one).slice(0, -1),
        severity: one.state === 'expired' && one.source !== 'client' ? 'error' : 'warning',
        summary: () => expiryText(one),
        evidence: [`renewal: ${one.renewal}`],
        remedy: ['Run ', cure(one.source === 'node' ? 'ichor reboot NODE' : one.fix), '.'],
      })),
};
