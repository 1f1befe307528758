/** The `whyUnknown` that several rules share. */
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { whyOutOfReach } from '../search.ts';

export function whyVolumesUnknown(evidence: Evidence, node: NodeEvidence | undefined): string | false {
  return evidence.volumeBackups?.whyUnread ?? whyOutOfReach(evidence, node);
}

export function whyStorageUnknown({ kubernetes, run }: Evidence): string | false {
  if (run !== undefined) return 'a run may take replicas down';

  return kubernetes?.storage === undefined && 'the replicated storage was not read';
}
