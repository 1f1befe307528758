/** A service's start time, by the node's clock. */
import type { ServiceInfo } from '../../talos-api/port.ts';

/** Uses the first event in the latest series of Running events, since health changes also emit Running. Undefined if the service is not running. */
export function serviceStartTime({ state, events }: ServiceInfo): number | undefined {
  if (state !== 'Running') return undefined;
  const before = events.findLastIndex((event) => event.state !== 'Running');
  return events[before + 1]?.atMs;
}
