/** Follows the addresses of LoadBalancers, and whether those of labelled Services accept a connection. */
import { isIPv6 } from 'node:net';
import { isBeingDeleted, namespacedName } from '../../kubernetes/kinds/fields.ts';
import type { Service } from '../../kubernetes/kinds/services.ts';
import { podCounts, type WorkloadObject } from '../../kubernetes/kinds/workloads.ts';
import { selects } from '../../kubernetes/label-selector.ts';
import { SHOW_URL_LABEL } from '../../kubernetes/records.ts';
import { REMEMBERED_MS, type History } from './history.ts';
import type { LoadBalancerState, SilentService } from './vitals.ts';

/** A changed address is reported for this long, and a lost one until it is back. */
const CHANGE_REPORTED_MS = 3_600_000;

/** A deleted Service is remembered, since it may come back with another address. */
export function nextLoadBalancers(
  before: History['loadBalancers'],
  services: readonly Service[],
  now: number,
): History['loadBalancers'] {
  const remembered = Object.entries(before).filter(([, { seenAt }]) => now - seenAt < REMEMBERED_MS);
  const present = services.filter(isLoadBalancer).map((service) => {
    const name = namespacedName(service);
    const addresses = addressesOf(service);
    const known = before[name] ?? { addresses, former: [], changedAt: service.metadata.creationTimestamp };

    // While addresses are missing, `former` stays what the clients knew.
    const isOver = known.addresses.length > 0 && now - known.changedAt >= CHANGE_REPORTED_MS;
    const expected = known.former.length === 0 || isOver ? known.addresses : known.former;
    const former = expected.every((address) => addresses.includes(address)) ? [] : expected;
    const changedAt = addresses.join() === known.addresses.join() ? known.changedAt : now;

    return [name, { addresses, former, changedAt, seenAt: now }] as const;
  });

  return Object.fromEntries([...remembered, ...present]);
}

/** Those that exist now, and lack an address that they had. The check `ingress` reports those that never had one. */
export function troubledLoadBalancers(known: History['loadBalancers'], now: number): readonly LoadBalancerState[] {
  return Object.entries(known)
    .filter(([, { former, seenAt }]) => seenAt === now && former.length > 0)
    .map(([name, { addresses, former, changedAt }]) => ({ name, addresses, former, since: changedAt }));
}

function isLoadBalancer(service: Service): boolean {
  return service.spec.type === 'LoadBalancer' && !isBeingDeleted(service);
}

function addressesOf({ status }: Service): readonly string[] {
  return status.loadBalancer.ingress.flatMap(({ ip, hostname }) => ip ?? hostname ?? []).toSorted();
}

export interface ServiceTarget {
  /** `NAMESPACE/NAME` */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/**
 * The first TCP port of each Service that has the label. No other Service is ever contacted. One whose workload has no ready pod is left
 * out: it was scaled to zero, or the rule `workload-down` reports it.
 */
export function serviceTargets(
  services: readonly Service[],
  workloads: readonly WorkloadObject[],
  nodeAddress: string | undefined,
): readonly ServiceTarget[] {
  return services
    .filter((service) => isLabelled(service) && !isIdle(service, workloads))
    .flatMap((service) => {
      // Such a NodePort answers only on the nodes that have its pods, and those change.
      if (!isLoadBalancer(service) && service.spec.externalTrafficPolicy === 'Local') return [];

      const first = service.spec.ports.find(({ protocol }) => protocol === 'TCP');
      const [host, port] = isLoadBalancer(service)
        ? [addressesOf(service)[0], first?.port]
        : [nodeAddress, first?.nodePort];

      return host === undefined || port === undefined ? [] : { name: namespacedName(service), host, port };
    });
}

function isLabelled({ metadata }: Service): boolean {
  return metadata.labels[SHOW_URL_LABEL] === 'true';
}

function isIdle({ metadata, spec }: Service, workloads: readonly WorkloadObject[]): boolean {
  if (Object.keys(spec.selector).length === 0) return false;

  const behind = workloads.filter(
    (workload) =>
      workload.metadata.namespace === metadata.namespace &&
      selects({ matchLabels: spec.selector }, { metadata: workload.spec.template.metadata ?? {} }),
  );

  return behind.length > 0 && behind.every((workload) => podCounts(workload).ready === 0);
}

interface Attempt {
  readonly services: readonly Service[];
  readonly accepts: (target: ServiceTarget) => Promise<boolean>;
  readonly now: number;
}

/**
 * An address that has never accepted a connection may be out of the watcher's reach, so it is not remembered. One that has is remembered while
 * its Service is not among `targets`, since the update or reboot that took the pods away may also cut the Service off.
 */
export async function nextServiceStates(
  before: History['services'],
  targets: readonly ServiceTarget[],
  { services, accepts, now }: Attempt,
): Promise<History['services']> {
  const labelled = new Set(services.filter(isLabelled).map(namespacedName));
  const untried = Object.entries(before)
    .filter(([name]) => labelled.has(name) && !targets.some((target) => target.name === name))
    .map(([name, { address }]) => [name, { address }] as const);

  const entries = targets.map(async (target): Promise<readonly [string, History['services'][string]][]> => {
    const { name, host, port } = target;
    const address = `${isIPv6(host) ? `[${host}]` : host}:${port}`;
    if (await accepts(target)) return [[name, { address }]];

    const known = before[name];

    return known?.address === address ? [[name, { address, silentSince: known.silentSince ?? now }]] : [];
  });

  return Object.fromEntries([...untried, ...(await Promise.all(entries)).flat()]);
}

export function silentServices(known: History['services']): readonly SilentService[] {
  return Object.entries(known).flatMap(([name, { address, silentSince: since }]) =>
    since === undefined ? [] : { name, address, since },
  );
}
