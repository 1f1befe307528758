/**
 * Lists the machines that answer on the Talos port in the subnet, plus those reported by known cluster members. VIPs are skipped, since they
 * move between machines.
 */
import { TALOS_API_PORT, type TalosNodeSession } from '../../talos-api/port.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { memberKind } from '../../talos-api/resources/members.ts';
import { nodeAddressKind } from '../../talos-api/resources/network.ts';
import { FIRST_ANSWER_MS, type ConnectResult } from './connect.ts';
import type { PortProbe } from './tcp-probe.ts';
import { scanSubnet } from './subnet-scan.ts';

export interface MachineScanRequest {
  readonly probe: PortProbe;
  readonly connect: (address: string, signal: AbortSignal, isScanned?: boolean) => Promise<ConnectResult>;
  /** Networks that are small enough to scan. */
  readonly ranges: readonly string[];
  /** Addresses outside the cluster file at which this cluster's machines answered before. */
  readonly hints: readonly string[];
  /** Addresses of machines that are already connected. They are skipped unless they are also in `hints`. */
  readonly reached: readonly string[];
  readonly vip?: string;
}

type ConnectedMachine = ConnectResult & { readonly kind: 'met' };

/** The caller closes the returned sessions. */
export async function scanForMachines(
  request: MachineScanRequest,
  signal: AbortSignal,
): Promise<readonly ConnectResult[]> {
  const { probe, ranges, hints, reached, vip } = request;
  const open: string[] = [];
  for (const range of ranges) open.push(...(await scanSubnet(probe, range, TALOS_API_PORT, signal)));
  const scanned = open.filter((address) => !reached.includes(address));
  const places = [...new Set([...scanned, ...hints])].filter((address) => address !== vip);
  const connected = await Promise.all(
    places.map((address) => request.connect(address, signal, open.includes(address))),
  );
  const leads = connected.filter(isConnectedSecurely).filter(({ address }) => hints.includes(address));
  const memberAddresses = (await Promise.all(leads.map((lead) => addressesOfMembers(lead, signal)))).flat();
  const further = [...new Set(memberAddresses)].filter(
    (address) => !places.includes(address) && !reached.includes(address) && address !== vip,
  );
  const others = await Promise.all(further.map((address) => request.connect(address, signal)));

  return withoutVips([...connected, ...others], signal);
}

/** The member addresses that a machine knows through discovery. Empty if discovery is off. */
async function addressesOfMembers({ session }: ConnectedMachine, signal: AbortSignal): Promise<readonly string[]> {
  const members = await readAll(session, memberKind, { signal, timeoutMs: FIRST_ANSWER_MS }).catch(() => []);
  signal.throwIfAborted();
  return members.flatMap(({ addresses }) => addresses);
}

/** For a machine found at several addresses, drops the VIPs, which Talos leaves out of its routed addresses. */
async function withoutVips(
  connections: readonly ConnectResult[],
  signal: AbortSignal,
): Promise<readonly ConnectResult[]> {
  const byMachine = new Map<string, readonly ConnectedMachine[]>();
  for (const connection of connections.filter(isConnectedSecurely))
    byMachine.set(machineKey(connection), [...(byMachine.get(machineKey(connection)) ?? []), connection]);
  const dropped = new Set<ConnectResult>();

  for (const same of byMachine.values()) {
    const [first] = same;
    if (first === undefined || same.length === 1) continue;

    const own = await readOwnAddresses(first.session, signal);
    if (!same.some(({ address }) => own.includes(address))) continue;

    for (const connection of same) {
      if (own.includes(connection.address)) continue;
      connection.session.close();
      dropped.add(connection);
    }
  }

  return connections.filter((connection) => !dropped.has(connection));
}

function isConnectedSecurely(connection: ConnectResult): connection is ConnectedMachine {
  return connection.kind === 'met' && connection.mode === 'secure';
}

/** Containers differ only in their hostnames. */
function machineKey({ identity }: ConnectedMachine): string {
  return [...identity.macs, identity.uuid, identity.serial, identity.hostname].join(' ');
}

/** The machine's own addresses, without VIPs, which Talos leaves out of its routed addresses. */
export async function readOwnAddresses(session: TalosNodeSession, signal: AbortSignal): Promise<readonly string[]> {
  const options = { signal, timeoutMs: FIRST_ANSWER_MS };
  const own = await readOne(session, nodeAddressKind, 'routed-no-k8s', options).catch(() => undefined);
  signal.throwIfAborted();
  return (own?.addresses ?? []).map((address) => address.replace(/\/\d+$/, ''));
}
