/** Checks Proxmox VMs for missing settings that are needed to create them, and for hardware on which Talos runs poorly. */
import { majorityOf } from '../../base/majority.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { metaNetworkText } from '../first-boot-network.ts';
import { controlPlanes, type Cluster, type NodeSpec } from '../model.ts';
import type { VirtualMachine } from '../virtual-machine.ts';
import { findingAt, type LintedCluster, type LintRule, type Problem } from './rule.ts';
import { checkCards } from './vm-cards.ts';

export const virtualMachineRules: readonly LintRule[] = [
  { name: 'it is clear who creates each virtual machine', check: checkUnmanagedVms },
  {
    name: 'the settings to create a virtual machine are complete',
    check: (cluster) => checkEach(cluster, checkVmSettings),
  },
  { name: 'Talos runs on the hardware of the virtual machines', check: (cluster) => checkEach(cluster, checkHardware) },
  {
    name: 'the network cards of the virtual machines have usable MAC addresses',
    check: (cluster) => checkEach(cluster, checkCards),
  },
  { name: 'no Proxmox host is a single point of failure for etcd', check: checkSpread },
];

/** Proxmox VE disks are IDE, SATA, SCSI or VirtIO. NVMe needs PCI passthrough. */
export function lacksNvme(cluster: LintedCluster, { name, proxmox }: NodeSpec): boolean {
  return proxmox !== undefined && cluster.originOf(['nodes', name, 'proxmox', 'hostpci']) === undefined;
}

/** Returns a message if one host has at least half of the control planes although the file lists enough hosts to avoid that. */
export function describeQuorumRiskHost(
  cluster: Pick<Cluster, 'nodes'>,
  hostOf: (node: NodeSpec) => string | undefined,
): string | undefined {
  const planes = controlPlanes(cluster);
  const hosts = [...new Set(cluster.nodes.flatMap(({ proxmox }) => proxmox?.hosts ?? proxmox?.host ?? []))];
  if (planes.length < 3 || hosts.length < 3) return undefined;

  const namesOn = (host: string): readonly string[] =>
    planes.flatMap((node) => (hostOf(node) === host ? node.name : []));
  const host = hosts.find((one) => planes.length - namesOn(one).length < majorityOf(planes.length));

  return (
    host &&
    `the control planes ${namesOn(host).join(', ')} are all on ${host}, so etcd loses its quorum when that host is down`
  );
}

function checkSpread(cluster: LintedCluster): readonly Finding[] {
  const message = describeQuorumRiskHost(cluster, ({ proxmox }) => proxmox?.host);
  if (message === undefined) return [];
  const hint = 'Give each control plane its own `proxmox.node`, or give all of them a list of hosts.';
  const name = controlPlanes(cluster).find(({ proxmox }) => proxmox !== undefined)?.name ?? '';
  return [findingAt(cluster, { ...byRule('vm-one-host'), message, hint }, ['nodes', name, 'proxmox'])];
}

type VmProblem = Problem & { readonly key?: string };

function checkEach(
  cluster: LintedCluster,
  check: (node: NodeSpec, vm: VirtualMachine, cluster: LintedCluster) => readonly VmProblem[],
): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    if (node.proxmox === undefined) return [];
    const path = ['nodes', node.name, 'proxmox'];
    return check(node, node.proxmox, cluster).map(({ key, ...problem }) =>
      findingAt(cluster, { ...problem, node: node.name }, ...(key === undefined ? [] : [[...path, key]]), path),
    );
  });
}

/** Tells the user that Ichor will not create these VMs. Only a notice, since they may be created with Terraform or by hand. */
function checkUnmanagedVms(cluster: LintedCluster): readonly Finding[] {
  const unmanagedNodes = cluster.nodes.filter(({ proxmox }) => proxmox !== undefined && proxmox.api === undefined);
  const [first] = unmanagedNodes;
  if (first === undefined) return [];

  return [
    findingAt(
      cluster,
      {
        ...byRule('vm-not-made'),
        message: `\`proxmox\` has no \`url\`, so Ichor does not create or change a virtual machine for ${unmanagedNodes.map(({ name }) => name).join(', ')}`,
        hint: 'Ignore this if you or Terraform create the VMs. Otherwise set `url` and `token`: docs/guide/proxmox.md.',
      },
      ['nodes', first.name, 'proxmox'],
    ),
  ];
}

const IGNORED_KEY_HINTS = {
  disks: 'A disk has `size`, and may have `name`, `storage` and `backup`.',
  hostpci: 'Create a resource mapping in Proxmox (Datacenter > Resource Mappings), and write its name here.',
} as const;

function checkVmSettings(node: NodeSpec, vm: VirtualMachine, cluster: LintedCluster): readonly VmProblem[] {
  if (vm.api === undefined) return [];

  const found: VmProblem[] = [];
  const needed = { vmid: vm.vmid, node: vm.host, memory: vm.memoryBytes, disk: vm.diskBytes, token: vm.api.token };
  const missing = Object.entries(needed).flatMap(([key, value]) => {
    const isWritten = cluster.originOf(['nodes', node.name, 'proxmox', key]) !== undefined;
    return value === undefined && !isWritten ? [`\`${key}\``] : [];
  });

  if (missing.length > 0)
    found.push({
      key: 'url',
      ...byRule('vm-incomplete'),
      message: `the virtual machine of \`${node.name}\` cannot be created: \`proxmox\` lacks ${missing.join(', ')}`,
      hint: 'Set the missing keys on the node or its class, or remove `url` if the VM is created outside Ichor.',
    });

  if (node.platform !== 'nocloud' && node.platform !== 'metal')
    found.push({
      severity: 'error',
      rule: 'vm-platform',
      message: `\`${node.name}\` is on platform ${node.platform}, for which there is no ISO that a Proxmox machine could boot`,
      hint: 'Write `platform: nocloud`.',
    });

  if (node.platform === 'metal' && metaNetworkText(node) !== undefined)
    found.push({
      severity: 'notice',
      rule: 'vm-platform',
      message: `\`${node.name}\` has its address in META, so it needs an image of its own`,
      hint: 'With `platform: nocloud` Proxmox supplies the address, and all VMs share one image.',
    });
  else if (node.platform === 'metal' && node.address.kind === 'static')
    found.push({
      severity: 'warning',
      rule: 'vm-platform',
      message: `\`${node.name}\` boots a metal image, which cannot get its address from Proxmox. Until it has its config, it needs a DHCP server`,
      hint: 'Write `platform: nocloud`, so that the VM gets its address from Proxmox at first boot.',
    });

  for (const { key, why } of vm.ignored ?? [])
    found.push({
      key,
      ...byRule('not-acted-on'),
      message: `\`proxmox.${key}\` of \`${node.name}\`: ${why}`,
      hint: IGNORED_KEY_HINTS[key],
    });

  return found;
}

const GIB = 2n ** 30n;
/** The minimum memory for each role, according to the Talos documentation. */
const MIN_MEMORY = { controlplane: 2n * GIB, worker: GIB } as const;
/** CPU types below x86-64-v2, which Talos has required since 1.0 (talos/docs system-requirements). */
const OLD_PROCESSORS =
  /^(kvm(32|64)|qemu(32|64)|[3456]86|pentium\d?|athlon|core2?duo|coreduo|phenom|Conroe|Penryn|Opteron_G[12])$/i;

function checkHardware({ name, role, image }: NodeSpec, vm: VirtualMachine): readonly VmProblem[] {
  const found: VmProblem[] = [...checkMemory(name, role, vm)];
  const { cpu, bios, scsihw } = vm;

  if (cpu !== undefined && OLD_PROCESSORS.test(cpu))
    found.push({
      key: 'cpu',
      // Only a warning if another tool creates the VM, because that tool may add the missing CPU flags.
      severity: vm.api === undefined ? 'warning' : 'error',
      rule: 'vm-cpu',
      message: `\`${name}\` has the CPU type ${cpu}, on which Talos does not start. Talos needs x86-64-v2`,
      hint: 'Write x86-64-v2-AES, or host.',
    });

  if (image.secureboot && bios !== 'ovmf' && (bios === 'seabios' || vm.api === undefined))
    found.push({
      key: 'bios',
      severity: bios === 'seabios' ? 'error' : 'warning',
      rule: 'vm-secureboot',
      message: `\`${name}\` is set to use Secure Boot, but its virtual machine has a BIOS${bios === undefined ? ' by default' : ''}`,
      hint: 'Write `bios: ovmf`.',
    });

  if (scsihw !== undefined && !scsihw.startsWith('virtio-scsi'))
    found.push({
      key: 'scsihw',
      ...byRule('vm-scsihw'),
      message: `\`${name}\` has the SCSI controller ${scsihw}: its disk is slow, and \`install: {disk: virtio}\` does not match it`,
      hint: 'Write virtio-scsi-pci.',
    });

  return found;
}

/** Checks the minimum memory and `balloon`, which users often confuse with `memory`. */
function checkMemory(name: string, role: NodeSpec['role'], vm: VirtualMachine): readonly VmProblem[] {
  const { memoryBytes: memory, balloonBytes: balloon = 0n } = vm;
  const least = MIN_MEMORY[role];
  const found: VmProblem[] = [];

  if (memory !== undefined && memory < least)
    found.push({
      key: 'memory',
      severity: memory * 2n <= least ? 'error' : 'warning',
      rule: 'vm-memory',
      message: `\`${name}\` gets less memory than Talos needs on a ${role}: ${least / GIB} GiB`,
    });

  if (memory !== undefined && balloon > memory)
    found.push({
      key: 'balloon',
      severity: 'error',
      rule: 'vm-balloon',
      message: `\`${name}\` has a \`balloon\` above its \`memory\`: \`balloon\` is the VM's minimum, and \`memory\` is its maximum`,
      hint: 'Swap the values of `balloon` and `memory`, or leave `balloon` out.',
    });
  else if (balloon > 0n)
    found.push({
      key: 'balloon',
      severity: 'warning',
      rule: 'vm-balloon',
      message: `\`${name}\` may lose memory to other machines of its host, down to \`balloon\`. Kubernetes still schedules pods against the memory that it saw at startup`,
      hint: 'Leave `balloon` out.',
    });

  return found;
}
