/**
 * Keyed digests let two values be compared without revealing either, and cannot be brute-forced without the key. The key comes from the secrets
 * bundle, so everyone who works on the cluster gets the same digests.
 */
import { createHmac, createSecretKey } from 'node:crypto';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';

/** 32 hexadecimal digits. */
export type Digest = (text: string) => string;

export function createDigest(key: Uint8Array | string): Digest {
  // Import the key once, instead of for every digest.
  const secret = createSecretKey(Buffer.from(key));
  return (text) => createHmac('sha256', secret).update(text).digest('hex').slice(0, 32);
}

/** A rotation of the cluster secret keeps the first one as the key, so that stored digests stay valid. */
export function digestOfBundle(bundle: SecretsBundle): Digest {
  return createDigest(bundle.ichor?.digestKey ?? bundle.cluster.secret);
}

/** JSON with sorted keys, so that equal values have equal text. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(sorted(value)) ?? 'null';
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return typeof value === 'bigint' ? String(value) : value;

  return Object.fromEntries(
    Object.entries(value)
      .filter(([, inner]) => inner !== undefined)
      .sort(([left], [right]) => (left < right ? -1 : 1))
      .map(([key, inner]) => [key, sorted(inner)]),
  );
}
