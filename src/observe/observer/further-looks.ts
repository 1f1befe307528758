/** What is read after the nodes and their Nodes. Each look sees what the earlier ones have added. */
import type { Observation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import type { ObserveRequest } from './observer.ts';

export type FurtherLook = (
  seen: Observation,
  call: { readonly observer: LiveObserver; readonly request: ObserveRequest; readonly signal: AbortSignal },
) => Promise<Observation>;

export function withLooks(observer: LiveObserver, looks: readonly FurtherLook[]): LiveObserver {
  const observe: LiveObserver['observe'] = async (request, signal) => {
    let seen = await observer.observe(request, signal);
    for (const look of looks) seen = await look(seen, { observer, request, signal });
    return seen;
  };
  return { ...observer, observe };
}

/** Whether the observation is used to make a plan. Looks during a wait are repeated often, and read less. */
export function isWhole({ kubernetes, effort }: ObserveRequest): boolean {
  return kubernetes && effort === 'thorough';
}
