/** Finds the machine that answers at an address of the simulated network at this moment. */
import { isApiUp } from '../cluster/kubernetes.ts';
import { isExcludedFromNodeIps } from '../machine/follow-place.ts';
import { openAddresses } from '../machine/isolation.ts';
import { isRunningView, type RunningView } from '../machine/resources/resource.ts';
import type { PemPair } from '../../pki/pem.ts';
import type { Simulation } from '../simulation.ts';
import { apiTrustOf } from '../machine/follow-secrets.ts';
import type { World } from '../machine/turn.ts';

export const TALOS_PORT = 50_000;
export const KUBERNETES_PORT = 6_443;

/** The running machine that is reachable at the address. Machines are assumed not to share an address. */
export function machineAt(simulation: Simulation, host: string): RunningView | undefined {
  const name = namesByAddress(simulation).get(host);
  const view = name === undefined ? undefined : simulation.view(name);
  const found = view !== undefined && isRunningView(view) ? view : undefined;
  if (found !== undefined && !isFloatingAddress(found, host))
    answered.set(simulation, (answered.get(simulation) ?? new Set()).add(host));
  return found;
}

const addressIndexes = new WeakMap<World, ReadonlyMap<string, string>>();

/** Indexed once for each state, because every call and every probe of a subnet looks up an address. */
function namesByAddress(simulation: Simulation): ReadonlyMap<string, string> {
  const known = addressIndexes.get(simulation.world());
  if (known !== undefined) return known;

  const names = new Map<string, string>();
  for (const { name, network } of simulation.views().filter(isRunningView))
    for (const { ip, isLost } of network.addresses) if (isLost !== true && !names.has(ip)) names.set(ip, name);
  addressIndexes.set(simulation.world(), names);

  return names;
}

/** The address of each machine that has a DNS name. The name follows the machine's first lease. */
export function dnsRecords(simulation: Simulation): Readonly<Record<string, string>> {
  const records: Record<string, string> = {};
  for (const { machine } of simulation.views()) {
    const name = machine.definition.dnsName;
    const lease = machine.leases[0];
    if (name !== undefined && lease !== undefined) records[name] = lease.ip;
  }

  return records;
}

const answered = new WeakMap<Simulation, Set<string>>();

/** Whether the address is or was a machine's. Such an address is never treated as a load balancer, even while the machine is off. */
export function isMachineAddress(simulation: Simulation, host: string): boolean {
  return machineAt(simulation, host) !== undefined || answered.get(simulation)?.has(host) === true;
}

/** Whether the machine's firewall accepts a new connection. Open connections are unaffected. */
export function isOpenAt({ run, network }: RunningView, host: string, port: number): boolean {
  return openAddresses(run, network, port).includes(host);
}

export function runsTrustd({ run }: RunningView): boolean {
  return run.services['trustd']?.state === 'Running';
}

/** The machine whose kube-apiserver answers at this address, if any. */
export function apiServerAt(simulation: Simulation, host: string, port: number): RunningView | undefined {
  const direct = port === KUBERNETES_PORT ? machineAt(simulation, host) : undefined;
  if (direct !== undefined) return isApiServer(direct) && isOpenAt(direct, host, port) ? direct : undefined;
  return port === KUBERNETES_PORT && isMachineAddress(simulation, host)
    ? undefined
    : endpointViews(simulation, host, port)[0];
}

export function isApiServer(view: RunningView): boolean {
  return (
    view.cluster?.kubernetes.apiServers[view.name] !== undefined && view.run.staticPods['kube-apiserver'] === 'running'
  );
}

/** The API servers behind a DNS name or an external load balancer. */
function endpointViews(simulation: Simulation, host: string, port: number): readonly RunningView[] {
  return simulation
    .views()
    .filter(isRunningView)
    .filter(
      (view) => isApiServer(view) && view.cluster !== undefined && isApiUp(view.cluster.kubernetes, view.cluster.etcd),
    )
    .filter((view) => {
      const endpoint = endpointOf(view);
      return endpoint?.host === host && endpoint.port === port && !isFloatingAddress(view, host);
    });
}

/** Whether the address floats between the control planes, and so has no external load balancer. */
export function isFloatingAddress({ run }: RunningView, host: string): boolean {
  const facts = run.config?.facts;
  return facts !== undefined && (host === facts.network.vip?.ip || isExcludedFromNodeIps(facts, host));
}

export function endpointOf(view: RunningView): { readonly host: string; readonly port: number } | undefined {
  const match = /^https:\/\/(\[[^\]]+\]|[^:/]+)(?::(\d+))?/.exec(view.run.config?.facts.endpoint ?? '');
  return match === null ? undefined : { host: (match[1] ?? '').replace(/[[\]]/g, ''), port: Number(match[2] ?? 443) };
}

/** Remembers past CAs, since a worker keeps its certificate after the control planes switch to a new CA. */
const authorities = new WeakMap<Simulation, Map<string, PemPair>>();

/** The Talos CA with its key. A worker's config lacks the key, so the key is read from a control plane, whose trustd signs for workers. */
export function talosAuthority(simulation: Simulation, view: RunningView): PemPair | undefined {
  const candidates = [view, ...simulation.views().filter(isRunningView)].filter(
    (other) => other.run.config?.facts.clusterKey === view.run.config?.facts.clusterKey,
  );
  const known = authorities.get(simulation) ?? new Map<string, PemPair>();
  authorities.set(simulation, known);

  for (const candidate of candidates) {
    const ca = candidate.run.config?.facts.talosCa;
    if (ca !== undefined && hasKey(ca)) known.set(ca.crt, ca);
  }

  return known.get(apiTrustOf(view.run).issuer ?? '');
}

function hasKey(pair: Partial<PemPair>): pair is PemPair {
  return pair.key !== undefined;
}
