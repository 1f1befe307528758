/** The addresses of the cluster's network, and a cluster file for it. The network has no way out, so they are the same everywhere. */

export const SITE = {
  subnet: '10.5.0.0/24',
  gateway: '10.5.0.1',
  vip: '10.5.0.100',
  /** These and the registry lie beyond the gateway. */
  nameservers: ['198.51.100.53', '198.51.100.54'],
  registry: { name: 'registry.test', address: '198.51.100.10' },
  /** The same images, behind a login. */
  privateRegistry: { host: 'registry.test:5002', username: 'lab', password: 'current-password' },
  /** The name servers answer every name below it. */
  wildcardDomain: 'home.test',
  /** Nothing listens there. */
  deadMirror: 'http://registry.test:5001',
  /** The Image Factory of the virtual machine, on the registry's host. */
  factory: 'http://198.51.100.10:8000',
  /** The tag under which the switch of a virtual machine with two cards carries this network. */
  vlan: 40,
  /** The Git server of a cluster that `hasControllers`. */
  git: 'http://registry.test:8001',
  /** The Helm repository of a cluster with Cilium. */
  charts: 'http://198.51.100.10:5000/v2/charts',
} as const;

/** The node that runs in QEMU, on disks. Talos reports no serial number for them, and their device names can swap at a boot. */
export const VM = {
  name: 'vm-1',
  secondMac: '02:00:00:00:01:31',
  /** The mainboard that replaces the first one. */
  spareBoard: { mac: '02:00:00:00:02:31', uuid: '3f6b8e21-5c7d-4a90-b1e4-92d0c6a7f538' },
  systemDisk: { link: '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0', sizeBytes: 120 * 2 ** 30 },
  spareDisk: { link: '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-spare' },
  dataDisk: { link: '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi1', sizeBytes: 8 * 2 ** 30 },
} as const;

/** Flux takes most of the time to build. */
export type Controllers = boolean | 'without-flux';

export interface Shape {
  /** These two count containers. Without a control plane among them, the virtual machine is the only node. */
  readonly controlPlanes: number;
  readonly workers: number;
  readonly hasVm?: boolean;
  /** The virtual machine is a control plane beside those in containers, and no worker. */
  readonly isVmMember?: boolean;
  /** `uefi` if absent. */
  readonly vmFirmware?: Firmware;
  /** The registry has real flannel, Flux and Helm, and a Git server runs. */
  readonly hasControllers?: Controllers;
  /** The registry has real Cilium. With a version, the file has that Cilium in place of flannel and kube-proxy. */
  readonly cilium?: { readonly version?: string };
}

/** With `bios` Talos installs GRUB. `secure-boot` trusts only a key of the test's own, and comes with a TPM. */
export const FIRMWARES = ['uefi', 'bios', 'secure-boot'] as const;
export type Firmware = (typeof FIRMWARES)[number];

export type VmRole = 'alone' | 'member' | 'worker';

export interface VmKind {
  readonly role: VmRole;
  readonly firmware: Firmware;
}

export function vmKindOf({ controlPlanes, isVmMember = false, vmFirmware = 'uefi' }: Shape): VmKind {
  if (controlPlanes === 0) return { role: 'alone', firmware: vmFirmware };
  return { role: isVmMember ? 'member' : 'worker', firmware: vmFirmware };
}

export function nodeNames({ controlPlanes, workers, hasVm = false }: Shape): readonly string[] {
  const numbered = (prefix: string, length: number): readonly string[] =>
    Array.from({ length }, (_, index) => `${prefix}-${index + 1}`);
  return [...numbered('cp', controlPlanes), ...(hasVm ? [VM.name] : []), ...numbered('w', workers)];
}

/** cp-1 has 10.5.0.11, w-1 has 10.5.0.21, and vm-1 has 10.5.0.31. */
export function addressOf(node: string): string {
  return `10.5.0.${numberOf(node)}`;
}

/** A renamed node keeps its machine's name as a prefix: `cp-1-attic` runs on cp-1. */
export function machineOf(node: string): string {
  return /^\w+-\d(?=-)/.exec(node)?.[0] ?? node;
}

export function macOf(node: string): string {
  return `02:00:00:00:00:${numberOf(node)}`;
}

/** The part of cluster.yaml that tests change. */
export interface ClusterFile {
  talos: string;
  kubernetes: string;
  network: Record<string, unknown>;
  nodes: Record<string, Record<string, unknown>>;
  patches: object[];
  [key: string]: unknown;
}

export function nodeEntry(node: string): ClusterFile['nodes'][string] {
  const entry = { role: isControlPlane(node) ? 'controlplane' : 'worker', address: addressOf(node) };
  if (node !== VM.name) return entry;

  const small = { endpoints: [`http://${SITE.registry.name}:5000/v2/small`], overridePath: true, skipFallback: true };
  const mirrors = Object.fromEntries(
    ['docker.io', 'ghcr.io', 'registry.k8s.io'].map((host) => [host, structuredClone(small)]),
  );

  return {
    ...entry,
    platform: 'metal',
    mac: macOf(node),
    install: { disk: VM.systemDisk.link },
    image: { factory: SITE.factory, staticAddress: true },
    patches: [{ machine: { registries: { mirrors } } }],
  };
}

export function isControlPlane(node: string): boolean {
  return node.startsWith('cp-');
}

export const KNOWN_BAD_ACCEPTED = { rule: 'talos-known-bad', reason: 'the tests build this release' } as const;

/** The first patch of the file. */
export function mirrorPatch(endpoint = `http://${SITE.registry.name}:5000`): object {
  const mirror = { endpoints: [endpoint], skipFallback: true };
  return { machine: { registries: { mirrors: { '*': mirror } } } };
}

/** The keys of `network` that put Cilium in place of flannel and kube-proxy. */
export function ciliumNetwork(version: string, values: object = {}): ClusterFile['network'] {
  const ofLab = {
    // Envoy is not among the images.
    envoy: { enabled: false },
    l7Proxy: false,
    // The nodes have cgroup v1 at /sys/fs/cgroup, so the agent mounts cgroup2 itself.
    cgroup: { hostRoot: '/run/cilium/cgroupv2' },
  };

  return { kubeProxy: false, cni: { cilium: { version, repository: SITE.charts, values: { ...ofLab, ...values } } } };
}

export function clusterFile(options: Shape & { readonly talos: string; readonly kubernetes: string }): ClusterFile {
  const withoutDiscovery = options.talos.startsWith('1.13.')
    ? { cluster: { discovery: { enabled: false } } }
    : { apiVersion: 'v1alpha1', kind: 'DiscoveryServiceConfig', name: 'default', $patch: 'delete' };
  const file = {
    ichor: 1,
    name: 'lab',
    endpoint: `https://${SITE.vip}:6443`,
    talos: `v${options.talos}`,
    kubernetes: `v${options.kubernetes}`,
    secrets: 'secrets.yaml',
    platform: 'container',
    // Ichor drains a node only if another one can take its pods.
    ...(options.hasVm === true && { scheduling: true }),
    // With the virtual machine the pod probe finds no image and ends at once, unless a scenario names one.
    ...(options.hasVm !== true && { podImages: { test: 'busybox' } }),
    ...(options.hasControllers === true && { podImages: { test: 'busybox', helm: 'helm' } }),
    network: {
      subnet: SITE.subnet,
      gateway: SITE.gateway,
      nameservers: [...SITE.nameservers],
      vip: SITE.vip,
      ...(options.hasVm === true && { timeservers: [SITE.gateway] }),
      ...(options.cilium?.version !== undefined && ciliumNetwork(options.cilium.version)),
    },
    nodes: Object.fromEntries(nodeNames(options).map((node) => [node, nodeEntry(node)])),
    patches: [mirrorPatch(), withoutDiscovery],
    ...(options.talos.startsWith('1.14.') && {
      accept: [KNOWN_BAD_ACCEPTED],
    }),
  };
  if (options.hasVm !== true) return file;

  const { role, firmware } = vmKindOf(options);
  const withVm = { ...file, nodes: { ...file.nodes, [VM.name]: vmEntry(role, firmware) } };
  return role === 'alone' ? withVmAlone(withVm) : withVm;
}

function vmEntry(role: VmRole, firmware: Firmware): ClusterFile['nodes'][string] {
  const { image, patches, ...entry } = nodeEntry(VM.name);
  const worker = {
    ...entry,
    image: firmware === 'secure-boot' ? { ...Object(image), secureboot: true } : image,
    patches,
  };
  if (role === 'worker') return worker;

  return {
    ...worker,
    role: 'controlplane',
    volumes: { EPHEMERAL: { maxSize: '60GB' }, local: { disk: 'system', size: '1GB' } },
    // Talos samples the memory pressure twice a second, which keeps an emulated processor busy.
    patches: [patches, { apiVersion: 'v1alpha1', kind: 'OOMConfig', sampleInterval: '1m0s' }].flat(),
  };
}

function withVmAlone(file: ClusterFile): ClusterFile {
  const { vip: _vip, ...network } = file.network;
  return { ...file, endpoint: `https://${addressOf(VM.name)}:6443`, platform: 'metal', network };
}

function numberOf(node: string): string {
  if (node === VM.name) return '31';
  const [, role, digit] = /^(cp|w)-([1-9])$/.exec(node) ?? [];
  if (digit === undefined) throw new Error(`nodes are called cp-1 to cp-9, w-1 to w-9 and ${VM.name}, not ${node}`);
  return `${role === 'cp' ? 1 : 2}${digit}`;
}
