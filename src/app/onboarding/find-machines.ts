/** Finds the machines that wait in maintenance mode, and tests whether an address is in use. Changes nothing. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { sleep, type Clock } from '../../base/system.ts';
import { NEWEST } from '../../catalog/versions.ts';
import { readNeighbours, type Neighbours } from '../../netboot/http/neighbours.ts';
import { connectToMachine } from '../../observe/discovery/connect.ts';
import { scanSubnet, searchRanges } from '../../observe/discovery/subnet-scan.ts';
import { surveyMachine, type Survey } from '../../observe/discovery/survey.ts';
import { createTcpProbe, type PortProbe } from '../../observe/discovery/tcp-probe.ts';
import { TALOS_API_PORT } from '../../talos-api/port.ts';
import { createTalosConnector } from '../../talos-api/sockets.ts';
import { issueCredentials, throwawayBundle } from '../credentials/secrets.ts';
import type { Environment } from '../environment/environment.ts';
import type { Host } from '../environment/host.ts';
import { FOREIGN_CERTIFICATE, MAY_HAVE_HALTED, OFF_OR_HALTED } from '../../reference/start-over.ts';

const HAS_CONFIG = 'it already has a machine config';

export interface FoundMachines {
  /** In the order of their addresses. A machine with several addresses is listed once. */
  readonly machines: readonly Survey[];
  /** Addresses that answer on the Talos port but cannot be used. */
  readonly skipped: readonly { readonly address: string; readonly why: string }[];
}

/** Retry settings for reading disks. Talos probes them some seconds after its API starts, and until then a used disk looks blank. */
const DISK_READS = { attempts: 15, pauseMs: 2_000 };

export async function findMachines(host: Host, environment: Environment, subnet: string): Promise<FoundMachines> {
  const { signal } = host;
  const { clock, dialer, ports } = environment;
  const ranges = searchRanges(subnet, []);
  if (ranges.length === 0)
    throw new IchorError('invalid-input', `${subnet} cannot be scanned`, {
      hint: 'Give --subnet an IPv4 network, a /16 at most, such as 192.168.1.0/24.',
    });

  const connector = ports?.talos ?? createTalosConnector({ clock, dialer });
  const { talos: credentials } = await issueCredentials(await throwawayBundle(host, NEWEST.patch), host);
  const examine = async (address: string): Promise<Survey | FoundMachines['skipped'][number]> => {
    const meeting = await connectToMachine({ connector, credentials, name: address, address, isPatient: true }, signal);
    if (meeting.kind === 'closed')
      return {
        address,
        why: meeting.reached.kind === 'foreign' ? HAS_CONFIG : meeting.reached.why,
      };

    using session = meeting.session;
    try {
      const survey = await surveyWithDisks(() => surveyMachine(session, address, { signal }), clock, signal);
      const isPlain = survey.link.kind === '' || survey.platform === 'container';

      return isPlain
        ? survey
        : {
            address,
            why: `its address is on the ${survey.link.kind} ${survey.link.name}, so write its \`links\` by hand`,
          };
    } catch (reason) {
      signal.throwIfAborted();
      return { address, why: messageOf(reason) };
    }
  };
  const addresses: string[] = [];
  for (const range of ranges)
    addresses.push(...(await scanSubnet(probeOf(environment), range, TALOS_API_PORT, signal)));
  const results = await Promise.all(addresses.map(examine));
  const all = results.filter((one) => 'link' in one);

  return {
    machines: all.filter(
      ({ link }, index) => !all.slice(0, index).some(({ identity }) => identity.macs.includes(link.mac)),
    ),
    skipped: results.filter((one) => 'why' in one),
  };
}

async function surveyWithDisks(read: () => Promise<Survey>, clock: Clock, signal: AbortSignal): Promise<Survey> {
  for (let attempt = 1; ; attempt += 1) {
    const survey = await read();
    const isRead =
      survey.platform === 'container' ||
      survey.disks.every(({ isUnread, cdrom, sizeBytes }) => !isUnread || cdrom || sizeBytes === 0);
    if (isRead || attempt === DISK_READS.attempts) return survey;
    await sleep(clock, DISK_READS.pauseMs, signal);
  }
}

/** Talos, Kubernetes, SSH, DNS, HTTP(S) and SMB. A refused connection also proves that a host exists. */
const COMMON_PORTS = [TALOS_API_PORT, 6443, 22, 53, 80, 443, 445];

/** Linux keeps the entry of a host that has left until a packet is sent to it, and then for 5 seconds and three requests. */
const STALE_ENTRY_MS = 9_000;

/** A MAC with more addresses than this is taken for a router with proxy ARP, which answers for free addresses too. */
const MAX_ADDRESSES_OF_HOST = 32;

/** True if a host answers TCP or ARP at the IP. False does not prove that the IP is free: the host may be off, or silent behind a router. */
export async function isAddressInUse(
  environment: Environment,
  ip: string,
  signal: AbortSignal,
  readArpTable: () => Promise<Neighbours> = readNeighbours,
): Promise<boolean> {
  const probe = probeOf(environment);
  const states = await Promise.all(COMMON_PORTS.map((port) => probe.look(ip, port, signal)));
  signal.throwIfAborted();
  if (states.some((state) => state === 'open' || state === 'refused')) return true;
  if (environment.simulated !== undefined) return false;

  // The probes have made the kernel ask by ARP, which a host answers even if its firewall drops them.
  const isListed = (): Promise<boolean> =>
    readArpTable().then(
      (table) => hasHost(table, ip),
      () => false,
    );
  if (!(await isListed())) return false;

  await sleep(environment.clock, STALE_ENTRY_MS, signal);
  return isListed();
}

function hasHost(table: Neighbours, ip: string): boolean {
  const mac = table.get(ip);
  return mac !== undefined && [...table.values()].filter((other) => other === mac).length <= MAX_ADDRESSES_OF_HOST;
}

function probeOf({ clock, dialer, ports }: Environment): PortProbe {
  return ports?.probe ?? createTcpProbe(dialer, clock);
}

/** What to do about the machines that a scan has skipped or missed. */
export function startOverHint(skipped: FoundMachines['skipped']): string {
  return skipped.some(({ why }) => why === HAS_CONFIG)
    ? `${OFF_OR_HALTED}\nA skipped machine belongs to a cluster. ${FOREIGN_CERTIFICATE}`
    : MAY_HAVE_HALTED;
}
