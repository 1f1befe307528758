/** The budgets of a node's disks, from either declared or observed disk sizes. */
import type { Cluster, NodeSpec, Volume } from '../../spec/model.ts';
import type { Finding } from '../../spec/finding.ts';
import { featuresOf, takesWorkloads } from '../../spec/node-features.ts';
import type { BootLayout } from '../../catalog/disks.ts';
import { volumesToRender } from '../../spec/node-volumes.ts';
import { planDiskBudget, type BudgetRequest, type DiskBudget } from './budget.ts';
import type { DiskFacts } from './disk.ts';
import { lintInstallDiskSize, type InstallDiskUse } from './install-disk.ts';
import { resolveDiskSelector } from './selector.ts';
import { patchesKey } from '../../spec/patched.ts';

export interface NodeDiskBudget {
  readonly devPath: string;
  readonly budget: DiskBudget;
}

/** The volume kinds that need a new partition. The others already exist or belong to Talos. */
const PARTITIONED_KINDS: readonly Volume['kind'][] = ['user', 'raw', 'swap'];

/**
 * Budgets for the system disk and each disk with a declared volume; none if the node has no volumes. Skips selectors that do not resolve to
 * exactly one disk, which other rules report. `systemDisk` is null while Talos runs from memory.
 */
export function observedBudgets(
  node: NodeSpec,
  disks: readonly DiskFacts[],
  systemDisk: string | null,
): readonly NodeDiskBudget[] {
  const volumes = partitionsOf(node);
  if (volumes.length === 0) return [];

  const placed = new Map<string, Volume[]>();
  for (const volume of volumes) {
    const resolved = resolveDiskSelector(volume.disk, { disks, systemDisk });
    if (resolved.kind !== 'one') continue;
    placed.set(resolved.disk.devPath, [...(placed.get(resolved.disk.devPath) ?? []), volume]);
  }

  const onlySystemDisk = { disks: disks.filter(({ devPath }) => devPath === systemDisk), systemDisk };
  const selector = ephemeralOf(node)?.disk ?? {};
  const isEphemeralElsewhere =
    Object.keys(selector).length > 0 && resolveDiskSelector(selector, onlySystemDisk).kind === 'none';

  return disks.flatMap(({ devPath, sizeBytes }) => {
    const own = placed.get(devPath) ?? [];
    const isSystem = devPath === systemDisk;
    if (own.length === 0 && !isSystem) return [];
    const request = budgetRequest(node, { sizeBytes: BigInt(sizeBytes), volumes: own, isSystem });
    return [{ devPath, budget: planDiskBudget({ ...request, isEphemeralElsewhere }) }];
  });
}

/** The budget of a VM's only disk. Undefined if the spec gives no size, no volumes, or several disks. */
export function declaredBudget(node: NodeSpec): DiskBudget | undefined {
  const { diskBytes: sizeBytes, hasMoreDisks = false } = node.proxmox ?? {};
  const volumes = partitionsOf(node).filter(({ disk }) => !/!\s*system_disk/.test(disk.match ?? ''));
  if (sizeBytes === undefined || hasMoreDisks || volumes.length === 0) return undefined;
  return planDiskBudget(budgetRequest(node, { sizeBytes, volumes, isSystem: true }));
}

/** Reports volumes that do not fit on the declared disks, with their location in the cluster file. */
export function budgetFindings(cluster: Cluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const where =
      cluster.originOf(['nodes', node.name, 'volumes'])?.where ?? cluster.originOf(['nodes', node.name])?.where;
    return (declaredBudget(node)?.findings ?? []).map(({ severity, rule, message, hint }) => ({
      severity,
      rule,
      message: `the disk of \`${node.name}\`: ${message}`,
      node: node.name,
      hint,
      where,
    }));
  });
}

/** Checks that each VM's declared disk is large enough for its role. */
export function declaredSizeFindings(cluster: Cluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    const { diskBytes: sizeBytes } = node.proxmox ?? {};
    if (sizeBytes === undefined) return [];

    const facts = { devPath: `the disk of \`${node.name}\``, sizeBytes, readonly: false, cdrom: false };
    const where =
      cluster.originOf(['nodes', node.name, 'proxmox'])?.where ?? cluster.originOf(['nodes', node.name])?.where;

    return lintInstallDiskSize({ disk: facts, ...installDiskUse(cluster, node, sizeBytes) }).map(
      ({ severity, rule, message, hint }) => ({
        severity,
        rule,
        message,
        node: node.name,
        hint,
        where,
      }),
    );
  });
}

/** The space for images on an install disk of that size, what shares the space, and whether unused images are cleared in time. */
export function installDiskUse(cluster: Cluster, node: NodeSpec, sizeBytes: bigint): Omit<InstallDiskUse, 'disk'> {
  const { partitions } = planDiskBudget(budgetRequest(node, { sizeBytes, volumes: [], isSystem: true }));
  return {
    hasWorkloads: takesWorkloads(cluster, node),
    ephemeralBytes: partitions.find(({ kind }) => kind === 'ephemeral')?.sizeBytes ?? 0n,
    holdsStorage: volumesToRender(node).some(
      ({ kind, disk }) => kind === 'user' && disk.match !== undefined && /(?<!!)system_disk/.test(disk.match),
    ),
    clearsImages:
      patchesKey(node, 'imageGCHighThresholdPercent') ||
      featuresOf(cluster, node).some(({ definition }) => definition.clearsImages === true),
  };
}

interface DiskUse {
  readonly sizeBytes: bigint;
  readonly volumes: readonly Volume[];
  readonly isSystem: boolean;
}

function budgetRequest(node: NodeSpec, { sizeBytes, volumes, isSystem }: DiskUse): BudgetRequest {
  const ephemeral = ephemeralOf(node);
  const system = { talos: node.talos, layout: bootLayout(node), ephemeral };
  return { diskSizeBytes: sizeBytes, volumes, system: isSystem ? system : undefined };
}

/** Proxmox creates BIOS machines by default, and Ichor creates UEFI ones. The layouts differ by 2 MiB. */
function bootLayout({ proxmox }: NodeSpec): BootLayout {
  if (proxmox === undefined) return 'sd-boot';
  return (proxmox.bios ?? (proxmox.api === undefined ? 'seabios' : 'ovmf')) === 'ovmf' ? 'sd-boot' : 'grub';
}

function ephemeralOf(node: NodeSpec): Volume | undefined {
  return volumesToRender(node).find(({ kind, name }) => kind === 'system' && name === 'EPHEMERAL');
}

function partitionsOf(node: NodeSpec): readonly Volume[] {
  return volumesToRender(node).filter(
    ({ kind, isUnpartitioned }) => PARTITIONED_KINDS.includes(kind) && !isUnpartitioned,
  );
}
