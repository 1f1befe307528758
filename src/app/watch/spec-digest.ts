/** Computes a digest of a cluster's spec. */
import { createHash } from 'node:crypto';
import type { Cluster } from '../../spec/model.ts';

const digests = new WeakMap<Cluster, string>();

/** The digest covers bases, patches and manifests, but no secrets. It serves as the revision for files that are not from Git. */
export function digestOfSpec(spec: Cluster): string {
  const plain = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);
  const digest = digests.get(spec) ?? createHash('sha256').update(JSON.stringify(spec, plain)).digest('hex');
  digests.set(spec, digest);
  return digest;
}
