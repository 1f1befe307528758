/** The events of the boot server, as lines for a person. */
import type { NetbootSummary } from '../../app/netboot/netboot.ts';
import { decimalSize } from '../../base/byte-size.ts';
import { DISK_IS_TRIED_FIRST, type NetbootEvent, type Subject } from '../../netboot/boot/event.ts';
import { isDiskFile } from '../../netboot/dhcp/answer.ts';
import { problemOfOffer } from '../../netboot/doctor/other-offers.ts';
import { describeRemote } from '../../netboot/doctor/remote-networks.ts';
import { FIRMWARE } from '../../netboot/firmware.ts';
import type { MachineSelfReport } from '../../netboot/http/boot-listener.ts';
import { symptomHint } from './boots.ts';

export function renderNetbootEvent(event: NetbootEvent): string {
  return `[${timeOfDay.format(event.time)}] ${describe(event)}`;
}

/** Created once, because constructing the formatter costs more than handling a request. */
const timeOfDay = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });

function describe(event: NetbootEvent): string {
  switch (event.kind) {
    case 'asked': {
      const firmware = event.firmware === undefined ? '' : ` (${event.firmware})`;
      const asks = `${nameOf(event)}${firmware} asks what to boot${event.port === 4011 ? ', on port 4011' : ''}`;
      if (event.file === undefined) return `${asks}: not answered: ${event.why}`;
      return `${asks}: ${isDiskFile(event.file) ? 'its disk' : event.file}: ${event.why}`;
    }
    case 'address':
      return `${nameOf(event)}: has the address ${event.address} from ${event.by}`;
    case 'script':
      return describeScript(event);
    case 'fetched':
      return `${nameOf(event)}: has ${shortName(event.file)}, ${decimalSize(event.sizeBytes)} in ${(event.ms / 1000).toFixed(1)} s`;
    case 'not-fetched':
      return `${nameOf(event)}: did not get ${event.file}: ${event.why}`;
    case 'stage':
      return `${nameOf(event)}: ${STAGES[event.stage]}`;
    case 'stuck':
      return `${nameOf(event)} is stuck: ${event.why}${symptomHint(event.symptom)}`;
    case 'problem':
      return `warning: ${event.why}`;
  }
}

const STAGES = {
  maintenance: 'Talos is waiting in maintenance mode. `ichor apply` sends its config.',
  installing: 'has its config and is installing',
  installed: 'is installed and running, and will boot from its disk from now on',
} as const;

function describeScript(event: NetbootEvent & { readonly kind: 'script' }): string {
  const { gives, machine, why } = event;
  switch (gives) {
    case 'talos':
      return `${nameOf(event)}: starts Talos in memory${why === DISK_IS_TRIED_FIRST ? ', unless its disk boots' : ''}`;
    case 'wipe':
      return `${nameOf(event)}: wipes its disk, and boots again: ${why}`;
    case 'disk':
      return `${nameOf(event)}: boots from its disk: ${why}`;
    case 'hold':
      if (event.node !== undefined) return `${event.node} waits: ${why}`;
      return [
        `${nameOf(event)} waits: ${why}`,
        `  it is ${describeMachine(machine)}`,
        `  If the machine is yours, \`ichor add NAME --mac ${machine.mac ?? 'MAC'} --disk nvme\` adds it to the cluster file, and its boot then continues.`,
        '  If this is a known node that boots from an unlisted NIC, add this MAC to the end of its `mac` list.',
      ].join('\n');
  }
}

function describeMachine({ maker, product, mac, uuid, serial }: MachineSelfReport): string {
  return [
    [maker, product].filter((word) => word !== undefined).join(' ') || 'of an unknown make',
    ...(mac === undefined ? [] : [`MAC ${mac}`]),
    ...(uuid === undefined ? [] : [`UUID ${uuid}`]),
    ...(serial === undefined ? [] : [`serial number ${serial}`]),
  ].join(', ');
}

function nameOf({ node, mac, address }: Subject): string {
  return node ?? mac ?? address ?? 'a machine';
}

function shortName(file: string): string {
  return file.split('/').at(-1) ?? file;
}

/** The startup summary: the server's addresses, the machines it serves, and any problems. */
export function renderNetbootSummary(summary: NetbootSummary): readonly string[] {
  const { address, http, nodes, left, unknown, binaries } = summary;
  const others =
    unknown === 'hold'
      ? 'Other machines that boot from the network wait up to ten minutes and are listed (--unknown ignore leaves them alone).'
      : 'Other machines are ignored.';

  return [
    `Boot server on ${summary.interface}, ${address} (${summary.range === undefined ? 'proxyDHCP' : 'DHCP'}, TFTP, ${http}). Ctrl-C stops it.`,
    `Talos is served to ${shortList(nodes)}. ${others}`,
    ...left.map((name) => `warning: ${name} has no mac, uuid or serial: its machine cannot be identified`),
    ...describeStandalone(summary),
    ...describeDhcpSetup(summary),
    ...summary.remote.map(
      (one) =>
        `${describeRemote(one)}, another network: machines there reach this server only through a DHCP relay, or if their router sets ${address} as next-server.`,
    ),
    ...FIRMWARE.filter(({ file }) => !binaries.includes(file)).map(
      ({ name, file }) => `${FIRMWARE_NAMES[name] ?? name} cannot boot here: there is no ${file}. ${IPXE_INSTALL_HINT}`,
    ),
  ];
}

function describeStandalone({ standalone, unanswered = [] }: NetbootSummary): readonly string[] {
  if (standalone === undefined) return [];

  const order =
    'Installed nodes are offered Talos too, so put the disk first in their firmware. Otherwise they may start the served version instead of the installed one.';
  if (unanswered.length === 0) return [order];

  return [
    order,
    `Nodes with \`power.netboot\` get no answer, and boot their disks: ${shortList(unanswered)}. To install one, run \`ichor serve netboot\` on the computer that has the age key.`,
  ];
}

const IPXE_INSTALL_HINT =
  'Install the Debian package ipxe (for ARM64 since Debian 13), or download iPXE from https://ipxe.org and pass its directory with --ipxe.';
const FIRMWARE_NAMES: Readonly<Record<string, string>> = {
  bios: 'BIOS without iPXE',
  'uefi-x64': 'UEFI',
  'uefi-arm64': 'UEFI on ARM64',
};

const DHCP_UNCHECKED_NOTICE =
  'Ichor could not check for a DHCP server: another program has UDP port 68, or Ichor may not open it.';

function describeDhcpSetup(summary: NetbootSummary): readonly string[] {
  const { others, hearsBroadcasts, address, http, range, nodes, remote } = summary;
  if (range !== undefined)
    return [
      `Ichor leases the addresses on this network: nodes get their own, and other machines get one from ${range}.`,
      ...(others === undefined ? [DHCP_UNCHECKED_NOTICE] : []),
    ];

  if (!hearsBroadcasts)
    return [
      `warning: another program has exclusive use of UDP port 67. Machines reach this server only if that DHCP server answers with option 60 "PXEClient" and no boot file. Ichor then answers them at ${address}, port 4011.`,
    ];

  if (others === undefined) return [DHCP_UNCHECKED_NOTICE];

  const dhcpServers = others.filter(({ givesAddresses }) => givesAddresses).map((one) => one.address);
  const isAllRemote = nodes.length > 0 && nodes.every((node) => remote.some((one) => one.nodes.includes(node)));
  const none = isAllRemote
    ? 'No DHCP server has answered on this network; the nodes get their addresses in their own networks.'
    : 'warning: no DHCP server has answered on this network. Machines need one to boot: switch on the router’s, or add --addresses.';

  return [
    dhcpServers.length === 0
      ? none
      : `Addresses come from the DHCP server ${dhcpServers.join(' and ')}, which stays as it is.`,
    ...others.flatMap((one) => {
      const problem = problemOfOffer(one, address, http);
      return problem === undefined ? [] : [`warning: ${problem.message}. ${problem.hint}`];
    }),
  ];
}

function shortList(names: readonly string[]): string {
  if (names.length === 0) return 'nobody yet';
  return names.length <= 8 ? names.join(', ') : `${names.slice(0, 6).join(', ')} and ${names.length - 6} more nodes`;
}
