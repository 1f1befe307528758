/** A service's start time, by the node's clock. */
import type { ServiceInfo } from '../../talos-api/port.ts';

/** Uses the first of the latest Running events, since health changes also emit them. Undefined if the service is not running. */
export function startOf({ state, events }: ServiceInfo): number | undefined {
  if (state !== 'Running') return undefined;
  const before = events.findLastIndex((event) => event.state !== 'Running');
  return events[before + 1]?.atMs;
}
