import type { Rule } from '../../rule.ts';
import { cure } from '../../remedy.ts';

export const clientCertificateUsage: Rule = {
  id: 'client-certificate-usage',
  component: 'client',
  title: 'Talos rejects an old client certificate',
  why: 'From Talos 1.12 on, a client certificate needs the key usage for client authentication, which older certificates lack.',
  remedy: ['Run ', cure('ichor talosconfig'), '.'],
  texts: { talos: ['certificate specifies an incompatible key usage'] },
};
