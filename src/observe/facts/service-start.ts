/** Since when a service runs, by the node's own clock. */
import type { ServiceInfo } from '../../talos-api/port.ts';

/** Changes of its health are events of a running service, too: the first one of this run counts. Undefined when it does not run. */
export function startOf({ state, events }: ServiceInfo): number | undefined {
  if (state !== 'Running') return undefined;
  const before = events.findLastIndex((event) => event.state !== 'Running');
  return events[before + 1]?.atMs;
}
