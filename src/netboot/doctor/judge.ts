/** Diagnoses why machines cannot reach a boot server, from evidence gathered on the server's computer. Pure. */
import { isInside } from '../../spec/ip.ts';
import { stuckMachine, type Timelines } from '../boot/timeline.ts';
import { MAX_PROBE_MS, type FoundDhcpServer } from '../dhcp/probe.ts';
import { problemOfOffer } from './other-offers.ts';
import { describeRemote, type RemoteNetwork } from './remote-networks.ts';

export interface NetbootEvidence {
  /** IPv4 address at which machines find the boot server. */
  readonly address: string;
  /** The boot server's base URL, such as `http://10.0.4.2:8080`. */
  readonly http: string;
  /** Which program answers on the boot server's HTTP port. */
  readonly server: 'running' | 'other' | 'none';
  /** The problems that the running server reports. */
  readonly problems: readonly string[];
  readonly remote: readonly RemoteNetwork[];
  /** True if at least one node is in the boot server's own network. */
  readonly hasLocalNodes: boolean;
  /** The machines' progress, as recorded by the boot servers on this computer. */
  readonly timelines: Timelines;
  readonly now: number;
  readonly isRoot: boolean;
  /** The DHCP offers for a test boot request. Absent if the probe could not run. */
  readonly offers?: readonly FoundDhcpServer[];
  /** Ports that the boot server needs but another program is using. */
  readonly taken: readonly TakenPort[];
  /** True in a container with its own network. */
  readonly isContained: boolean;
  /** Required ports that no rule of a default-deny firewall mentions. Absent if the rules were not read. */
  readonly closed?: readonly string[];
  /** The results of downloading the boot files as a machine would. */
  readonly fetched: readonly FetchResult[];
}

export interface TakenPort {
  readonly name: string;
  /** The owning process, if known: `dnsmasq (812)`. */
  readonly owner?: string;
  /** True if the boot server can run even though the port is in use. */
  readonly isShared: boolean;
}

export interface FetchResult {
  /** `tftp://10.0.4.2/snponly.efi` */
  readonly url: string;
  /** Absent if the download succeeded. */
  readonly problem?: string;
}

export interface NetbootCheck {
  readonly state: 'right' | 'wrong' | 'unknown';
  readonly message: string;
  readonly hint?: string;
  /** A symptom id that the user can look up, as in `ichor doctor netboot PXE-1`. */
  readonly symptom?: string;
}

export function judgeNetboot(evidence: NetbootEvidence): readonly NetbootCheck[] {
  return [
    ...judgeServer(evidence),
    ...(isIsolatedContainer(evidence)
      ? [
          {
            state: 'wrong',
            message: 'This container has an isolated network, so it does not receive broadcasts from machines',
            hint: 'Start the container with `--network host`.',
            symptom: 'PXE-1',
          } as const,
        ]
      : judgeOffers(evidence)),
    ...judgeRemote(evidence),
    ...judgeFirewall(evidence),
    ...judgeFetched(evidence),
    ...judgeMachines(evidence),
  ];
}

/** The networks that Docker and Podman make for containers by default. */
const CONTAINER_NETWORKS = ['172.16.0.0/12', '10.88.0.0/15'];

/** Whether this is a container that broadcasts cannot reach. A reply from the network's DHCP server proves that they do arrive. */
function isIsolatedContainer({ isContained, offers = [], address }: NetbootEvidence): boolean {
  const isBehindNat = isContained && CONTAINER_NETWORKS.some((network) => isInside(address, network));
  return isBehindNat && !offers.some((one) => one.givesAddresses && one.address !== address);
}

function judgeServer({ server, address, taken, problems }: NetbootEvidence): readonly NetbootCheck[] {
  if (server === 'running')
    return [
      { state: 'right', message: `A boot server runs at ${address}` },
      ...problems.map((message) => ({ state: 'wrong', message }) as const),
    ];

  const blocked = taken.filter(({ isShared }) => !isShared);
  const checks = blocked.map(({ name, owner }): NetbootCheck => ({
    state: 'wrong',
    message: `${name} is in use${owner === undefined ? '' : ` by ${owner}`}, so the boot server cannot start`,
    hint: 'Stop that program, or serve from another computer. To change the HTTP port, use `--listen IP:PORT`.',
  }));
  if (checks.length > 0) return checks;

  return [
    {
      state: 'wrong',
      message: `No boot server runs at ${address}, so downloads were not tested`,
      hint: 'Start `ichor serve netboot`, and repeat this check while the server is running.',
    },
  ];
}

function judgeOffers(evidence: NetbootEvidence): readonly NetbootCheck[] {
  const { address, http, offers, server } = evidence;
  if (offers === undefined)
    return [
      {
        state: 'unknown',
        message: 'The search for other DHCP servers was skipped, because another program uses UDP port 68',
        hint: 'Run this check as root, or while no DHCP client renews its address.',
      },
    ];

  const checks = [...judgeAddresses(evidence, offers)];
  for (const other of offers) {
    if (other.bootFile === undefined || other.address === address) continue;

    const problem = problemOfOffer(other, address, http);
    checks.push(
      problem === undefined
        ? { state: 'right', message: `${other.address} directs machines to this server to fetch ${other.bootFile}` }
        : { state: 'wrong', ...problem },
    );
  }

  if (server === 'running' && !offers.some((one) => one.address === address))
    checks.push({
      state: 'unknown',
      message: 'The boot server did not answer a test request from an unknown machine',
      hint: 'This is expected with `--unknown ignore`. Otherwise UDP port 67 is blocked, or another program uses it.',
      symptom: 'PXE-1',
    });

  return checks;
}

function judgeAddresses(
  { address, hasLocalNodes, isContained }: NetbootEvidence,
  offers: readonly FoundDhcpServer[],
): readonly NetbootCheck[] {
  const leasingServers = offers.filter(({ givesAddresses }) => givesAddresses).map((one) => one.address);
  const message = `Addresses come from ${leasingServers.join(' and ')}`;
  if (leasingServers.length > 1 && leasingServers.includes(address))
    return [
      {
        state: 'wrong',
        message: `${message}, so two machines may get the same address`,
        hint: 'Switch one of the DHCP servers off. `ichor serve netboot` assigns addresses only with --addresses.',
      },
    ];

  if (leasingServers.length > 0) return [{ state: 'right', message }];
  // Nodes behind a relay get their addresses in their own network.
  if (!hasLocalNodes) return [];

  return [
    {
      state: 'wrong',
      message: `No DHCP server assigns addresses on this network. None answered within ${MAX_PROBE_MS / 1000} s`,
      hint: `Switch on the router’s DHCP server, or check that this computer is in the machines’ network.${isContained ? ' A container needs `--network host`.' : ''}`,
      symptom: 'PXE-1',
    },
  ];
}

/** Checks remote networks. A DHCP relay cannot be tested from here, so the only evidence is a request from a machine behind the relay. */
function judgeRemote({ remote, timelines, address }: NetbootEvidence): readonly NetbootCheck[] {
  return remote.map((one): NetbootCheck => {
    const seenNode = one.nodes.find((node) => timelines.has(node));
    const where = `${describeRemote(one)}, outside this server’s network`;
    if (seenNode !== undefined) return { state: 'right', message: `${where}; ${seenNode} has reached the server` };

    return {
      state: 'unknown',
      message: `${where}, and no machine from there has reached the server yet`,
      hint: `The router of that network needs a DHCP relay to ${address}, or next-server ${address} with the filename undionly.kpxe.`,
      symptom: 'PXE-1',
    };
  });
}

/** Boot records older than this are ignored, since they may not reflect the server's current setup. */
const MAX_RECORD_AGE_MS = 30 * 60_000;

function judgeMachines({ timelines, now }: NetbootEvidence): readonly NetbootCheck[] {
  return [...timelines].flatMap(([name, timeline]): readonly NetbootCheck[] => {
    const last = timeline.steps.at(-1);
    if (last === undefined || now - last.time > MAX_RECORD_AGE_MS) return [];
    if (last.step === 'waits' && timeline.node === undefined)
      return [
        {
          state: 'unknown',
          message: `${name} is waiting, because it is not in the cluster file`,
          hint: '`ichor add` lists such machines, and can add them to the cluster file.',
        },
      ];

    const stuck = stuckMachine(timeline, now);
    if (stuck === undefined) return [];

    const { why, symptom } = stuck;
    return [{ state: 'unknown', message: `${name} has stopped: ${why}`, symptom }];
  });
}

function judgeFirewall({ closed, isRoot }: NetbootEvidence): readonly NetbootCheck[] {
  const hint = isRoot
    ? 'Neither nft nor iptables could list the firewall rules.'
    : 'Reading the firewall rules requires root.';
  if (closed === undefined) return [{ state: 'unknown', message: 'The firewall was not checked', hint }];
  if (closed.length === 0) return [{ state: 'right', message: 'The firewall allows network boot traffic' }];

  return [
    {
      state: 'wrong',
      message: `The firewall drops traffic by default, and has no rule for ${closed.join(', ')}`,
      hint: 'Open these ports to the machines’ network. Also allow UDP from there to high ports, which TFTP uses for transfers.',
      symptom: 'PXE-4',
    },
  ];
}

function judgeFetched({ fetched }: NetbootEvidence): readonly NetbootCheck[] {
  const broken = fetched.flatMap(({ url, problem }) => (problem === undefined ? [] : [{ url, problem }]));
  const successCount = fetched.length - broken.length;

  return [
    ...broken.map(({ url, problem }): NetbootCheck => ({
      state: 'wrong',
      message: `${url}: ${problem}`,
      symptom: url.startsWith('tftp:') ? 'PXE-5' : 'PXE-10',
    })),
    ...(successCount === 0
      ? []
      : [
          {
            state: 'right',
            message: `${successCount} files were fetched over TFTP and HTTP, as a machine would fetch them`,
          } as const,
        ]),
  ];
}

/**
 * Finds closed ports in the text of nftables or iptables rules, without evaluating them: under a drop policy, a port that no rule mentions is
 * closed. Entries of `needed` look like `UDP 67`.
 */
export function findClosedPorts(rules: string, needed: readonly string[]): readonly string[] {
  const isStrict = /hook input [^}]*?policy drop|-P INPUT DROP/.test(rules);
  const isNamed = (port = ''): boolean => new RegExp(`\\b${port}\\b`).test(rules);
  return isStrict ? needed.filter((one) => !isNamed(one.split(' ')[1])) : [];
}
