/** Probes the network boot setup from the boot server's host. Changes nothing. */
import { existsSync, readFileSync } from 'node:fs';
import { exitCodeOf, runProgram } from '../../base/program.ts';
import { messageOf } from '../../base/errors.ts';
import { findDhcpServers } from '../../netboot/dhcp/probe.ts';
import { findClosedPorts, type FetchResult, type NetbootEvidence, type TakenPort } from '../../netboot/doctor/judge.ts';
import { remoteNetworks } from '../../netboot/doctor/remote-networks.ts';
import { FIRMWARE } from '../../netboot/firmware.ts';
import { fetchByTftp } from '../../netboot/tftp/client.ts';
import type { Cluster } from '../../spec/model.ts';
import { timeoutSignal, wallClock } from '../../base/system.ts';
import type { Store } from '../../store/port.ts';
import { readBootTimelines } from './boot-timelines.ts';
import type { Interface } from './interface.ts';
import { portUse } from './port-owner.ts';
import type { ServerHost } from './host.ts';

export interface EvidenceRequest {
  readonly cluster: Cluster;
  readonly own: Interface;
  /** TCP port of the boot server. */
  readonly port: number;
  /** The store that holds the boot server's records. */
  readonly store: Store;
}

type ProbeHost = Pick<ServerHost, 'random' | 'signal'>;

const CONFIG_PORT = 8_443;

export async function gatherNetbootEvidence(host: ProbeHost, request: EvidenceRequest): Promise<NetbootEvidence> {
  const { cluster, own, port, store } = request;
  const clock = wallClock;
  const http = `http://${own.address}:${port}`;
  const server = await identifyHttpServer(host, http);
  const offers = await findDhcpServers({
    ...own,
    clock,
    random: host.random,
    signal: host.signal,
    besides: own.address,
  });
  const remote = remoteNetworks(cluster, own);
  const closed = await closedPorts([`UDP 67`, 'UDP 69', 'UDP 4011', `TCP ${port}`, `TCP ${CONFIG_PORT}`]);

  return {
    address: own.address,
    http,
    server,
    problems: server === 'running' ? await readProblems(host, http) : [],
    remote,
    hasLocalNodes: remote.flatMap(({ nodes }) => nodes).length < cluster.nodes.length,
    timelines: await readBootTimelines(store, cluster.name),
    now: clock.now(),
    isRoot: process.getuid?.() === 0,
    offers,
    taken: server === 'running' ? [] : takenPorts(own.address, port),
    isContained: isContainerInterface(own.name),
    closed,
    fetched:
      server === 'running' ? [...(await fetchBinaries(host, own)), ...(await fetchImages(host, request, http))] : [],
  };
}

async function identifyHttpServer({ signal }: ProbeHost, http: string): Promise<NetbootEvidence['server']> {
  try {
    const answer = await fetch(`${http}/`, { signal: timeoutSignal(3_000, signal) });
    return (await answer.text()).startsWith('ichor serve netboot') ? 'running' : 'other';
  } catch {
    signal.throwIfAborted();
    return 'none';
  }
}

/** Returns an empty list for older servers, which have no `/problems` page. */
async function readProblems({ signal }: ProbeHost, http: string): Promise<readonly string[]> {
  const answer = await fetch(`${http}/problems`, { signal });
  const text = await answer.text();
  return answer.ok ? text.split('\n').filter((line) => line !== '') : [];
}

function takenPorts(address: string, httpPort: number): readonly TakenPort[] {
  const needed = [
    ['udp', 67, 'UDP port 67'],
    ['udp', 69, 'UDP port 69'],
    ['udp', 4_011, 'UDP port 4011'],
    ['tcp', httpPort, `TCP port ${httpPort}`],
  ] as const;
  return needed.flatMap(([protocol, port, name]): readonly TakenPort[] => {
    const use = portUse(protocol, port);
    if (use === undefined || (use.address !== '0.0.0.0' && use.address !== address)) return [];
    // Port 67 can be shared with another DHCP server: both receive every broadcast.
    return [{ name, isShared: port === 67, owner: use.owner }];
  });
}

/** True if this process is in a container and the interface is one end of a veth pair. */
function isContainerInterface(name: string): boolean {
  if (!existsSync('/.dockerenv') && !existsSync('/run/.containerenv')) return false;

  const read = (file: string): string => {
    try {
      return readFileSync(`/sys/class/net/${name}/${file}`, 'utf8').trim();
    } catch {
      return '';
    }
  };

  return read('iflink') !== read('ifindex');
}

/** The needed ports that the firewall blocks. Undefined if its rules cannot be read. */
async function closedPorts(needed: readonly string[]): Promise<readonly string[] | undefined> {
  for (const [program, ...args] of [
    ['nft', 'list', 'ruleset'],
    ['iptables', '-S', 'INPUT'],
  ] as const) {
    const rules = await runProgram(program, args, { timeoutMs: 30_000 });
    if (exitCodeOf(rules) === 0) return findClosedPorts(rules.stdout, needed);
  }
  return undefined;
}

/** Fetches the iPXE binary for each firmware type over TFTP. */
async function fetchBinaries({ signal }: ProbeHost, { address }: Interface): Promise<readonly FetchResult[]> {
  const clock = wallClock;
  const found: FetchResult[] = [];

  for (const { file, arch } of FIRMWARE) {
    const url = `tftp://${address}/${file}`;
    const problem = await fetchByTftp({ server: address, file, from: address, clock, signal }).then(
      () => undefined,
      messageOf,
    );
    signal.throwIfAborted();

    // Ignore a missing ARM64 binary: most networks have no such machines, and Debian ships no iPXE for them.
    if (problem === undefined || arch === 'amd64') found.push({ url, problem });
  }

  return found;
}

/** Checks each distinct URL in the nodes' iPXE scripts. */
async function fetchImages(
  { signal }: ProbeHost,
  { cluster }: EvidenceRequest,
  http: string,
): Promise<readonly FetchResult[]> {
  const urls = new Set([`${http}/boot.ipxe`]);
  for (const { identity } of cluster.nodes) {
    const mac = identity.macs[0] ?? '';
    const uuid = identity.uuid ?? '';
    const serial = identity.serial ?? '';
    const query = new URLSearchParams({ mac, uuid, serial, check: '1' });
    const script = await fetch(`${http}/ipxe?${query}`, { signal }).then((answer) => answer.text());

    // A matchbox profile may use relative paths, which iPXE resolves against the script's URL, and variables, which only the machine can
    // expand.
    for (const [, url = ''] of script.matchAll(/^(?:kernel|initrd)(?: (?:--name|-n) \S+)? (\S+)/gm))
      if (URL.canParse(url, http) && !url.includes('${')) urls.add(new URL(url, http).href);
  }

  return Promise.all(
    [...urls].map(async (url) => {
      const answer = await fetch(url, { method: 'HEAD', signal }).catch(messageOf);
      const problem = typeof answer === 'string' ? answer : answer.ok ? undefined : `status ${answer.status}`;
      return { url, problem };
    }),
  );
}
