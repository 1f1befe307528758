/** What the list of a node's services shows: start times by the node's clock, and its role. */
import type { ServiceInfo } from '../../talos-api/port.ts';

/** Uses the first event in the latest series of Running events, since health changes also emit Running. Undefined if the service is not running. */
export function serviceStartTime({ state, events }: ServiceInfo): number | undefined {
  if (state !== 'Running') return undefined;
  const before = events.findLastIndex((event) => event.state !== 'Running');
  return events[before + 1]?.atMs;
}

/** Only a control plane has these services. trustd is listed from the start of its boot, and etcd may come much later. */
export function hasControlPlaneServices(services: readonly ServiceInfo[]): boolean {
  return services.some(({ id }) => id === 'trustd' || id === 'etcd');
}
