/** Observation passes that run after the nodes and their Nodes are read. Each pass sees the results of the earlier ones. */
import type { Observation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import type { ObserveRequest } from './observer.ts';

export type ObservationPass = (
  seen: Observation,
  call: { readonly observer: LiveObserver; readonly request: ObserveRequest; readonly signal: AbortSignal },
) => Promise<Observation>;

export function withPasses(observer: LiveObserver, passes: readonly ObservationPass[]): LiveObserver {
  const observe: LiveObserver['observe'] = async (request, signal) =>
    inTurn(...passes)(await observer.observe(request, signal), { observer, request, signal });
  return { ...observer, observe };
}

export function inTurn(...passes: readonly ObservationPass[]): ObservationPass {
  return async (first, call) => {
    let seen = first;
    for (const pass of passes) seen = await pass(seen, call);
    return seen;
  };
}

/** For passes that each set fields of their own, and read none of the others'. Their round trips overlap. */
export function together(...passes: readonly ObservationPass[]): ObservationPass {
  return async (seen, call) => {
    const results = await Promise.all(passes.map((pass) => pass(seen, call)));
    const added = results.flatMap(Object.entries).filter(([key, value]) => value !== Reflect.get(seen, key));
    const failures = results.flatMap(({ failedReads = {} }) => Object.entries(failedReads));

    return {
      ...seen,
      ...Object.fromEntries(added),
      ...(failures.length > 0 && { failedReads: Object.fromEntries(failures) }),
    };
  };
}

/** Whether this is a full observation, used for a plan. Polls during a wait are frequent, and read less. */
export function isFullObservation({ kubernetes, effort }: ObserveRequest): boolean {
  return kubernetes && effort === 'thorough';
}
