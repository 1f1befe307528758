/** Adds a header and sequence number to a run's events, and passes them to every sink in order. */
import type { Clock } from '../../../base/system.ts';
import type { Emit } from './engine.ts';
import type { EventSink } from './event.ts';

export function createEmitter(runId: string, clock: Clock, sinks: readonly EventSink[]): Emit {
  let seq = 0;
  return (body, about = {}) => {
    seq += 1;
    const { node, step } = about;
    const event = {
      v: 1 as const,
      runId,
      seq,
      time: clock.now(),
      node,
      step,
      ...body,
    };
    for (const sink of sinks) sink(event);
  };
}
