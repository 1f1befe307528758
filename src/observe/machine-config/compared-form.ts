/** A node is compared with the form of the wanted config that is nearest to its own. */
import { canonicalConfig } from './canonical.ts';
import type { Digest } from './digest.ts';
import { keptAddressForms } from './kept-address.ts';
import type { WantedConfig } from './wanted-config.ts';

/** The form from which an observation's differences come. */
export function comparedForm(
  { wantedDigest }: { readonly wantedDigest?: string },
  wanted: WantedConfig,
  digest: Digest,
): string | undefined {
  const isCompared = (form: string): boolean => digest(canonicalConfig(form)) === wantedDigest;
  return (
    [wanted.config, ...(wanted.released === undefined ? [] : [wanted.released])].find(isCompared) ??
    keptAddressForms(wanted).find(isCompared) ??
    wanted.older?.().find(isCompared)
  );
}
