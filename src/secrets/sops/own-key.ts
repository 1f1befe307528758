/** Unwraps the data key of a SOPS file with plain age keys. */
import { decryptAge } from '../age.ts';
import type { AgeEntry, SopsKeys } from './metadata.ts';
import { combineShares } from './shamir.ts';

/** `shares` counts the key groups that have opened. */
export async function openOwnKey(
  { age, keyGroups }: SopsKeys,
  identities: readonly string[],
): Promise<{ readonly dataKey?: Uint8Array; readonly shares: number }> {
  const { groups, threshold } = keyGroups ?? { groups: [age], threshold: 1 };
  const shares = (await Promise.all(groups.map((group) => openFirst(group, identities)))).filter(
    (share) => share !== undefined,
  );
  const [first] = shares;
  if (first === undefined || shares.length < threshold) return { shares: shares.length };

  return { dataKey: keyGroups === undefined ? first : combineShares(shares), shares: shares.length };
}

async function openFirst(entries: readonly AgeEntry[], keys: readonly string[]): Promise<Uint8Array | undefined> {
  if (keys.length === 0) return undefined;
  for (const { enc } of entries) {
    const key = await decryptAge(new TextEncoder().encode(enc), keys);
    if (key !== undefined) return key;
  }
  return undefined;
}
