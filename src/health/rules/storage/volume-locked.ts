import { LOCKED_VOLUME } from '../../../catalog/locked-volume.ts';
import { matcherOf, type Rule } from '../../rule.ts';
import { inVolumes } from '../../search.ts';
import { tpmRefuses } from './tpm-refuses.ts';

export const volumeLocked: Rule = {
  id: 'volume-locked',
  component: 'disk',
  reads: ['observation'],
  title: 'An encrypted volume is locked',
  why: 'Talos has no key that unlocks it. The KMS is unreachable, the key has changed, or unlocking timed out.',
  settings: ['UserVolumeConfig', 'VolumeConfig'],
  remedy: LOCKED_VOLUME.remedy,
  texts: { talos: [LOCKED_VOLUME.text] },
  // Exclude TPM errors, which the `tpm-refuses` rule reports.
  find: (evidence, matches) => inVolumes(evidence, (text) => matches(text) && !matcherOf(tpmRefuses)(text)),
};
