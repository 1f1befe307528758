/** The cluster file that `ichor init` writes: complete, commented, and valid except for placeholders that the user must fill in. */
import {
  CALICO_RELEASE,
  CILIUM_RELEASES,
  newestFitting,
  newestKubernetesOf,
  oldestCiliumFor,
} from '../catalog/addon-releases.ts';
import { KUBERNETES_RELEASES } from '../catalog/releases.ts';
import { recommendedRelease, RELEASES, supportsKubernetes } from '../catalog/versions.ts';
import { isAtLeastMinor, minorOf, parseVersion, tagOf } from '../catalog/version.ts';
import { IchorError } from '../base/errors.ts';
import { IPV4_RANGES, IPV6_RANGES } from './default-ranges.ts';
import { addressAt, overlaps, parseCidr } from './ip.ts';
import { SCHEMA_LINE } from './schema-url.ts';
import { RENOVATE_COMMENTS, versionLines } from './renovate.ts';

/** The known facts about a machine. Missing values become placeholders, which lint warns about. */
export interface TemplateMachine {
  readonly name?: string;
  readonly address?: string;
  readonly mac?: string;
  readonly diskSerial?: string;
}

export type CniName = 'flannel' | 'cilium' | 'calico' | 'none';

export interface TemplateOptions {
  readonly name: string;
  /** The machines, or just their count. At least one is required. */
  readonly controlPlanes: number | readonly TemplateMachine[];
  readonly workers: number | readonly TemplateMachine[];
  readonly subnet?: string;
  readonly gateway?: string;
  /** The control plane VIP. Defaults to an address in the subnet if there are several control planes. */
  readonly vip?: string;
  /** The Talos version. Defaults to the newest release that the catalogue knows. */
  readonly talos?: string;
  readonly kubernetes?: string;
  /** Defaults to flannel. */
  readonly cni?: CniName;
}

/** Placeholders that the owner must fill in; `lint/placeholders.ts` warns of them. */
export const PLACEHOLDER_MAC = '00:00:00:00:';
export const PLACEHOLDER_SERIAL = 'CHANGE-ME';

/** Used in clusters without workers. MetalLB does not announce from nodes with this label, which Talos gives to control planes. */
export const LOAD_BALANCER_LINE =
  'labels: { node.kubernetes.io/exclude-from-external-load-balancers: null } # and serve load balancers';

const DEFAULT_SUBNET = '192.168.1.0/24';
/** Address offsets in the subnet. They fit in a /27, and keep the roles easy to tell apart. */
const OFFSETS = { gateway: 1, vip: 10, controlplane: 11, worker: 21 };

export function renderTemplate(options: TemplateOptions): string {
  const talos = fullVersion(options.talos ?? recommendedRelease());
  const kubernetes = tagOf(options.kubernetes ?? kubernetesFor(talos, options.cni));
  const subnet = options.subnet ?? DEFAULT_SUBNET;
  const planes = machinesOf({ role: 'controlplane', prefix: 'cp', subnet, known: options.controlPlanes });
  const workers = machinesOf({ role: 'worker', prefix: 'worker', subnet, known: options.workers });
  const first = planes[0];
  if (first === undefined)
    throw new IchorError('invalid-input', 'a cluster needs a control plane', {
      hint: 'Use one control plane for testing, or three for high availability.',
    });

  const vip = options.vip ?? (planes.length > 1 ? addressIn(subnet, OFFSETS.vip) : undefined);
  const isIpv6 = subnet.includes(':');
  const lines = [
    SCHEMA_LINE,
    '# The cluster, and the only file to edit. `ichor check` says what is wrong with it, `ichor rehearse` brings it up on simulated',
    '# machines, `ichor discover` lists the machines that wait in maintenance mode, with their MACs and disks.',
    'ichor: 1',
    `name: ${/^[a-z][a-z0-9.-]*$/.test(options.name) ? options.name : JSON.stringify(options.name)}`,
    ...endpointLines(vip, first),
    ...versionLines(talos, kubernetes),
    'secrets: secrets.sops.yaml # created by the first `ichor apply`, encrypted; keep it in Git with this file',
    '',
    'network:',
    `  subnet: ${subnet}`,
    `  gateway: ${options.gateway ?? addressIn(subnet, OFFSETS.gateway)}`,
    isIpv6 ? '  nameservers: ["2606:4700:4700::1111", "2620:fe::fe"]' : '  nameservers: [1.1.1.1, 9.9.9.9]',
    ...(vip === undefined
      ? []
      : [`  vip: ${vip} # a free address: one control plane holds it, with failover to the others`]),
    ...podNetworkLines(options.cni ?? 'flannel', subnet, kubernetes),
    '',
    ...(workers.length > 0
      ? []
      : ['scheduling: true # there are no workers: control planes run the workloads', LOAD_BALANCER_LINE, '']),
    'classes: # what machines have in common',
    '  metal:',
    '    platform: metal',
    '    # hardware: [intel] # or amd, nvidia-production, longhorn …: brings extensions, kernel arguments and checks',
    '',
    'nodes: # `ichor discover` shows each `mac` and `disk`',
    ...planes.flatMap(nodeLines),
    ...workers.flatMap(nodeLines),
    '',
    '# Talos documents or fragments, at cluster, class or node level; node patches take precedence.',
    '# patches:',
    '#   - machine: { sysctls: { vm.max_map_count: "262144" } }',
  ];

  return `${lines.join('\n')}\n`;
}

/** Used where the machines' subnet overlaps Talos' defaults, as 10.100.0.0/24 does. */
const SPARE_RANGES = { pods: '172.28.0.0/16', services: '172.29.0.0/16' };

/** The lines of `network` about pods: the CNI, and the ranges if Talos' IPv4 defaults do not fit the subnet. */
export function podNetworkLines(
  cni: CniName,
  subnet: string,
  kubernetes: string,
  otherSubnets: readonly string[] = [],
): readonly string[] {
  const lines = cni === 'cilium' ? ciliumLines(kubernetes, [subnet, ...otherSubnets]) : cniLines(cni, kubernetes);
  const isIpv6 = subnet.includes(':');
  const own = parseCidr(subnet);
  const defaults = [IPV4_RANGES.pods, IPV4_RANGES.services].flatMap((range) => parseCidr(range) ?? []);
  if (!isIpv6 && !defaults.some((range) => own !== undefined && overlaps(range, own))) return lines;

  const { pods, services } = isIpv6 ? IPV6_RANGES : SPARE_RANGES;
  return [...lines, `  pods: ${pods}`, `  services: ${services}`];
}

/** The line in a new file after which more of Cilium's values can be inserted. */
export const CILIUM_VALUES_LINE = '      values:';

/** Without these two settings, host ports would not answer at the VIP: see `cilium-host-ports.ts`. */
function ciliumLines(kubernetes: string, subnets: readonly string[]): readonly string[] {
  const ranges = [...new Set(subnets)].map((one) => (one.includes(':') ? `"${one}"` : one)).join(', ');
  return [
    '  kubeProxy: false # Cilium replaces it; with another CNI, delete this line',
    ...cniLines('cilium', kubernetes),
    CILIUM_VALUES_LINE,
    `        nodePort: { addresses: [${ranges}] } # where host ports and NodePorts answer, also at a VIP`,
  ];
}

/** A CNI that Ichor installs gets a version, since Renovate updates only what the file names. */
function cniLines(cni: CniName, kubernetes: string): readonly string[] {
  const note = '# flannel, cilium, calico or none; choose before the first `ichor apply`';
  if (cni === 'flannel' || cni === 'none') return [`  cni: ${cni} ${note}`];
  const version =
    cni === 'calico' ? CALICO_RELEASE : (newestFitting(CILIUM_RELEASES, kubernetes) ?? oldestCiliumFor(kubernetes));
  return [`  cni: ${note}`, `    ${cni}:`, `      ${RENOVATE_COMMENTS[cni]}`, `      version: ${version}`];
}

interface TemplateNode {
  readonly role: 'controlplane' | 'worker';
  readonly name: string;
  readonly address: string;
  readonly mac: string;
  /** The value of `install.disk`, as YAML. */
  readonly disk: string;
}

function endpointLines(vip: string | undefined, first: TemplateNode): readonly string[] {
  if (vip !== undefined) return [`endpoint: https://${bracketIpv6(vip)}:6443 # the VIP`];
  return [`endpoint: https://${bracketIpv6(first.address)}:6443 # the control plane; with several, a VIP`];
}

function bracketIpv6(ip: string): string {
  return ip.includes(':') ? `[${ip}]` : ip;
}

function nodeLines({ role, name, address, mac, disk }: TemplateNode): readonly string[] {
  return [
    `  ${name}:`,
    `    role: ${role}`,
    '    class: metal',
    `    address: ${address}`,
    `    mac: "${mac}"`,
    `    install: { disk: ${disk} }`,
  ];
}

function machinesOf(wanted: {
  readonly role: TemplateNode['role'];
  readonly prefix: string;
  readonly subnet: string;
  readonly known: TemplateOptions['workers'];
}): readonly TemplateNode[] {
  const { role, known } = wanted;
  const given = typeof known === 'number' ? Array.from({ length: known }, (): TemplateMachine => ({})) : known;

  return given.map((machine, index) => ({
    role,
    name: machine.name ?? `${wanted.prefix}-${index + 1}`,
    address: machine.address ?? addressIn(wanted.subnet, OFFSETS[role] + index),
    mac: machine.mac ?? `${PLACEHOLDER_MAC}${role === 'controlplane' ? '01' : '02'}:${hex(index + 1)}`,
    disk:
      machine.diskSerial === undefined
        ? `/dev/disk/by-id/${PLACEHOLDER_SERIAL}-${wanted.prefix}-${index + 1}`
        : `{ serial: ${JSON.stringify(machine.diskSerial)} }`,
  }));
}

function hex(number: number): string {
  return (number % 256).toString(16).padStart(2, '0');
}

function addressIn(subnet: string, offset: number): string {
  const cidr = parseCidr(subnet);
  if (cidr === undefined)
    throw new IchorError('invalid-input', `${subnet} is not a network`, { hint: 'Write it as 192.168.1.0/24.' });

  const address = addressAt(cidr, offset);
  if (address !== undefined) return address;

  throw new IchorError('invalid-input', `${subnet} has no room for these machines`, {
    hint: 'Use a larger subnet: a /24 holds 254 addresses, a /22 four times as many.',
  });
}

/** Expands a minor such as `1.13` to its recommended patch release. */
export function fullVersion(talos: string): string {
  parseVersion(talos);
  if (/^v?\d+\.\d+\.\d+/.test(talos)) return tagOf(talos);
  return recommendedRelease(talos);
}

/** The newest known Kubernetes release that this Talos version supports, and with which the CNI is tested. */
export function kubernetesFor(talos: string, cni?: CniName): string {
  const supported = KUBERNETES_RELEASES.filter((version) => supportsKubernetes(talos, version));
  const limit = newestKubernetesOf(cni);
  const isTested = (version: string): boolean => limit === undefined || isAtLeastMinor(limit, minorOf(version));
  const newest = supported.findLast(isTested) ?? supported[0];
  if (newest !== undefined) return newest;

  throw new IchorError('invalid-input', `no Kubernetes version is known for Talos ${talos}`, {
    hint: `Specify one with --kubernetes. Ichor knows Talos ${RELEASES.map(({ minor }) => minor).join(', ')}.`,
  });
}
