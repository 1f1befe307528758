/** The Lease for a run that takes the whole cluster down, whose steps do not take it themselves. */
import { BusyError } from '../../base/errors.ts';
import { sleep } from '../../base/system.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { RunParts } from './operation.ts';

const LEASE_PAUSE_MS = 2_000;

/** Rejects when another run is at work. Resolves without the Lease where none can be written. */
export async function holdLease(parts: RunParts, signal: AbortSignal): Promise<void> {
  let attempt = await parts.lease?.take(signal);
  if (attempt?.kind === 'taken' && !attempt.isAlive) {
    const message = `waiting for ${visibleText(attempt.holder)} to answer, or its Lease to expire`;
    parts.emit({ kind: 'step-progress', message });
  }
  // The Lease of a killed run expires only after we have watched it for its whole duration.
  while (attempt?.kind === 'taken' && !attempt.isAlive) {
    await sleep(parts.clock, Math.min(attempt.freeInMs, LEASE_PAUSE_MS), signal);
    attempt = await parts.lease?.take(signal);
  }
  if (attempt?.kind === 'taken')
    throw new BusyError(`${parts.cluster.name} is being changed by ${visibleText(attempt.holder)}`, {
      hint: 'Wait until it ends, or stop it there.',
    });
}
