/** Redacts a cluster's bundle and feature secrets from machine output. */
import { monotonic, type Clock } from '../../base/system.ts';
import { createRedactor, secretValuesOf } from '../../secrets/redact.ts';
import { openFeatures } from '../project/features.ts';
import type { OpenedClusterContext } from './session.ts';

type Redact = (text: string) => string;

const OPEN_AGAIN_MS = 30_000;

/** Caches one redactor per opened cluster. A failure is cached for `OPEN_AGAIN_MS`, then retried. */
export function createRedactors(clock: Clock): (opened: OpenedClusterContext) => Promise<Redact> {
  const known = new WeakMap<OpenedClusterContext, { readonly redact: Promise<Redact>; until: number }>();
  return (opened) => {
    const before = known.get(opened);
    if (before !== undefined && monotonic(clock) < before.until) return before.redact;
    const entry = { redact: openRedactor(opened), until: Infinity };
    entry.redact.catch(() => (entry.until = monotonic(clock) + OPEN_AGAIN_MS));
    known.set(opened, entry);
    return entry.redact;
  };
}

async function openRedactor({ host, cluster, bundle, environment }: OpenedClusterContext): Promise<Redact> {
  // Simulated machines never receive real feature secrets.
  const { secrets } =
    environment.simulated === undefined
      ? await openFeatures({ ...host, say() {} }, cluster, { fetchesEphemeral: false })
      : { secrets: [] };
  return createRedactor([...secretValuesOf(bundle), ...secrets]).redact;
}
