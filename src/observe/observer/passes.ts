/** Observation passes that run after the nodes and their Nodes are read. Each pass sees the results of the earlier ones. */
import type { Observation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import type { ObserveRequest } from './observer.ts';

export type ObservationPass = (
  seen: Observation,
  call: { readonly observer: LiveObserver; readonly request: ObserveRequest; readonly signal: AbortSignal },
) => Promise<Observation>;

export function withPasses(observer: LiveObserver, passes: readonly ObservationPass[]): LiveObserver {
  const observe: LiveObserver['observe'] = async (request, signal) => {
    let seen = await observer.observe(request, signal);
    for (const pass of passes) seen = await pass(seen, { observer, request, signal });
    return seen;
  };
  return { ...observer, observe };
}

/** Whether this is a full observation, used for a plan. Polls during a wait are frequent, and read less. */
export function isFullObservation({ kubernetes, effort }: ObserveRequest): boolean {
  return kubernetes && effort === 'thorough';
}
