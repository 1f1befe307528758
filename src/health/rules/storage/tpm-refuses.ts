import type { Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';

export const tpmRefuses: Rule = {
  id: 'tpm-refuses',
  component: 'disk',
  reads: ['observation'],
  restates: ['volumes-ready', 'no-diagnostics'],
  title: 'The TPM does not unlock an encrypted volume',
  why: 'The Secure Boot keys have changed, or the VM has lost its TPM state.',
  remedy: "Restore the firmware's keys, or the TPM state. Without a second key the node must be reinstalled.",
  texts: { talos: ['failed to unseal op'], other: ['Seal Policy'] },
  find: inVolumes,
};
