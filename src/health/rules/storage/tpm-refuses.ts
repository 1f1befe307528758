import type { Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';

export const tpmRefuses: Rule = {
  id: 'tpm-refuses',
  component: 'disk',
  reads: ['observation'],
  title: 'The TPM does not unlock an encrypted volume',
  why: 'The Secure Boot state in PCR 7 has changed, for example by a firmware update or a new revocation list. Or the TPM was cleared, the VM has lost its TPM state, or the image has another signer.',
  remedy:
    "Do not wipe the volume yet. Restore the firmware's version and Secure Boot keys, the TPM state, or the previous image. If that is impossible and the volume has no second key, its data is lost, and the node must be reinstalled.",
  texts: {
    talos: [
      'sealing policy digest does not match',
      'srk name does not match',
      'no signatures matching PCR',
      'failed to execute policy authorize',
      'failed to unseal op',
    ],
  },
  find: inVolumes,
};
