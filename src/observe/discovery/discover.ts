/** Finds the machines that answer on the Talos port, and matches them to the spec's nodes. `ichor discover` prints the result. */
import { wantedIp, type Cluster } from '../../spec/model.ts';
import { TALOS_API_PORT, type TalosConnector, type TalosCredentials } from '../../talos-api/port.ts';
import { readDisks } from '../facts/disks.ts';
import { readFittingHardware } from '../facts/hardware.ts';
import { compareIdentity, readLinks } from '../facts/identity.ts';
import { readTalosVersion } from '../facts/machine.ts';
import { connectToMachine } from './connect.ts';
import type { MachineIdentity, ObservedDisk, ObservedLink } from '../facts/observation.ts';
import type { PortProbe } from './tcp-probe.ts';
import { readOwnAddresses } from './list-machines.ts';
import { scanSubnet } from './subnet-scan.ts';
import { diskIdentity, type DiskIdentity } from '../../images/disks/identity.ts';

export interface DiscoverRequest {
  readonly connector: TalosConnector;
  readonly credentials: TalosCredentials;
  readonly probe: PortProbe;
  /** The IPv4 subnet to scan, no larger than a /22. */
  readonly subnet: string;
  /** Extra addresses to probe, for example in other subnets. */
  readonly addresses?: readonly string[];
  /** Used to match machines to nodes. */
  readonly cluster?: Cluster;
}

export type DiscoveredMachine =
  | {
      readonly kind: 'maintenance' | 'secure';
      readonly address: string;
      /** The address is a virtual IP, which may move to another machine. */
      readonly isShared?: true;
      readonly identity: MachineIdentity;
      /** Node of the spec with this identity. */
      readonly node?: string;
      readonly fingerprint?: string;
      /** Absent if the machine does not report its version. */
      readonly talos?: string;
      /** `selector` is the value for `install.disk` or a volume's `disk`. */
      readonly disks: readonly (ObservedDisk & { readonly selector?: DiskIdentity })[];
      readonly links: readonly ObservedLink[];
      /** The hardware profiles that fit the machine, as names for `hardware` in the cluster file. */
      readonly hardware: readonly string[];
    }
  /** The machine belongs to another cluster, or does not run Talos. */
  | { readonly kind: 'foreign' | 'silent'; readonly address: string; readonly why: string };

export async function discover(request: DiscoverRequest, signal: AbortSignal): Promise<readonly DiscoveredMachine[]> {
  const found = await scanSubnet(request.probe, request.subnet, TALOS_API_PORT, signal);
  const addresses = [...new Set([...found, ...(request.addresses ?? [])])];
  return Promise.all(addresses.map((address) => examine(request, address, signal)));
}

async function examine(request: DiscoverRequest, address: string, signal: AbortSignal): Promise<DiscoveredMachine> {
  const { connector, credentials, cluster } = request;
  const connection = await connectToMachine(
    { connector, credentials, name: address, address, isPatient: true },
    signal,
  );
  if (connection.kind === 'closed')
    return { kind: connection.reached.kind === 'foreign' ? 'foreign' : 'silent', address, why: connection.reached.why };

  using session = connection.session;
  const { mode, identity } = connection;
  const options = { signal };
  const [own, talos, disks, links, hardware] = await Promise.all([
    mode === 'secure' ? readOwnAddresses(session, signal) : noAddresses(),
    readTalosVersion(session, options).catch(() => undefined),
    readDisks(session, options).catch((): readonly ObservedDisk[] => []),
    readLinks(session, options).catch((): readonly ObservedLink[] => []),
    readFittingHardware(session, options).catch((): readonly string[] => []),
  ]);
  signal.throwIfAborted();
  const node =
    cluster?.nodes.find((candidate) => compareIdentity(candidate, identity).kind === 'same') ??
    // A node without an identity, such as a container, is known by its address.
    cluster?.nodes.find(
      (candidate) => wantedIp(candidate) === address && compareIdentity(candidate, identity).kind === 'unknown',
    );
  const fingerprint = session.peerFingerprint();

  return {
    kind: mode,
    address,
    identity,
    disks: disks.map((disk) => ({ ...disk, selector: diskIdentity(disk, disks) })),
    links,
    hardware,
    isShared: address === cluster?.network.vip || (own.length > 0 && !own.includes(address)) ? true : undefined,
    ...(node === undefined ? {} : { node: node.name }),
    fingerprint,
    talos,
  };
}

async function noAddresses(): Promise<readonly string[]> {
  return [];
}
