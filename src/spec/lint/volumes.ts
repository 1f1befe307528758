/** Checks volume disk selectors that are missing, use unstable names, match no disk, or choose a disk with no free space. */
import { directoryPatchText } from '../../catalog/features/documents.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { diskPathOf } from '../../talos/disk-path.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveVolume, InstallTarget } from '../../talos/effective/storage.ts';
import type { Finding } from '../finding.ts';
import { isVirtual } from '../is-virtual.ts';
import type { NodeSpec } from '../model.ts';
import { listAt, valueAt } from '../patch-facts.ts';
import type { Path } from '../tree.ts';
import { isNvmeOnly, kernelNameIn, neverMatches, type DiskChoice } from './disk-choice.ts';
import {
  documentPosition,
  firstSourcePosition,
  type ConfigRule,
  type ConfiguredCluster,
  type Problem,
} from './rule.ts';
import { lacksNvme } from './virtual-machine.ts';

export const volumeRule: ConfigRule = {
  name: 'volumes select disks by hardware facts, and fit on them',
  check: (cluster) =>
    cluster.nodes.flatMap((node) => [...checkVolumes(cluster, node), ...checkUserDisks(cluster, node)]),
};

function checkVolumes(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = cluster.configOf(node);
  if (config === undefined) return [];

  return config.volumes.flatMap((volume) => {
    const subject = `volume \`${volume.name}\` of \`${node.name}\``;
    const choice = volume.match === undefined ? {} : { expression: volume.match };
    const problem =
      missingDiskProblem(subject, volume) ??
      nvmeOnVmProblem(cluster, node, subject, choice) ??
      kernelNameProblem(node, subject, choice) ??
      neverMatchesProblem(subject, volume) ??
      ephemeralFillsDiskProblem(node, volume, config);

    return problem === undefined ? [] : [volumeFinding(cluster, node, volume, problem)];
  });
}

/** Talos resolves a device of `machine.disks` at every boot, so two disks that trade names also trade their mounts. */
function checkUserDisks(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = cluster.configOf(node);

  return (config?.userDisks ?? []).flatMap((path): readonly Finding[] => {
    const place = () => ({ node: node.name, where: userDiskPosition(cluster, node, path) });
    if (path === installPathOf(config?.install)) return [{ ...sharedDiskProblem(node.name, path), ...place() }];

    const subject = `\`machine.disks\` of \`${node.name}\``;
    const problem = nvmeOnVmProblem(cluster, node, subject, { path }) ?? kernelNameProblem(node, subject, { path });
    if (problem === undefined) return [];

    const hint =
      'Write the disk’s link in /dev/disk/by-id/ as its `device`. `talosctl get disks -o yaml` lists these links.';
    return [{ ...problem, hint, ...place() }];
  });
}

export function sharedDiskProblem(node: string, device: string): Problem {
  return {
    ...byRule('install-disk-has-data'),
    message: `${device} is the install disk of \`${node}\`, and \`machine.disks\` uses it too, so the install would overwrite its data`,
    hint: 'Set `install.disk` to another disk, or correct the `device`. `ichor discover` lists the disks.',
  };
}

function installPathOf(target: InstallTarget | undefined): string | undefined {
  if (target?.kind === 'expression') return diskPathOf(target.match);

  return target?.kind === 'path' ? target.path : undefined;
}

function userDiskPosition(cluster: ConfiguredCluster, node: NodeSpec, device: string): Finding['where'] {
  const places = cluster
    .patchesOf(node)
    .documents.flatMap(({ value, place }) =>
      listAt(value, 'machine', 'disks').flatMap((disk, index) =>
        valueAt(disk, 'device') === device ? [place(['machine', 'disks', index, 'device'])] : [],
      ),
    );
  return places.at(-1) ?? firstSourcePosition(cluster, ['nodes', node.name]);
}

function missingDiskProblem(
  subject: string,
  { kind, type, match, hasUnknownType }: EffectiveVolume,
): Problem | undefined {
  if (match !== undefined || kind === 'VolumeConfig' || type === 'directory' || hasUnknownType) return undefined;
  return {
    ...byRule('volume-without-disk'),
    message: `${subject} specifies no disk, so Talos cannot create it`,
    hint: 'Set the volume’s disk: `disk: system` for the install disk, `disk: nvme`, or a selector from `ichor discover`. In a patch, set `provisioning.diskSelector.match`.',
  };
}

function volumeFinding(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  { kind, name }: EffectiveVolume,
  problem: Problem,
): Finding {
  const inPatch: readonly Path[] = [['provisioning', 'diskSelector', 'match'], []];
  const path = ['nodes', node.name, 'volumes', name];
  const where =
    documentPosition(cluster, node, { kind, name }, inPatch) ??
    firstSourcePosition(cluster, [...path, 'disk', 'match'], [...path, 'disk'], path, ['nodes', node.name]);
  return { ...problem, node: node.name, where };
}

/** NVMe numbers change between boots. A volume selected this way has ended up on a Ceph OSD's disk. */
function kernelNameProblem(node: NodeSpec, subject: string, choice: DiskChoice): Problem | undefined {
  const device = kernelNameIn(choice);
  // The only disk of a VM always has the same name. A VM with `machine.disks` has several.
  const isOnlyDisk = isVirtual(node) && node.proxmox?.hasMoreDisks !== true && choice.path === undefined;
  if (device === undefined || isOnlyDisk) return undefined;

  return {
    ...byRule('volume-disk-by-name'),
    message: `${subject} uses ${device}, but device names can change between boots, and ${choice.path === undefined ? 'the volume may then be created on the wrong disk' : 'a boot then mounts another disk or fails'}`,
    hint: 'Use the selector that `ichor discover` shows for the disk.',
  };
}

function nvmeOnVmProblem(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  subject: string,
  choice: DiskChoice,
): Problem | undefined {
  if (!lacksNvme(cluster, node) || !isNvmeOnly(choice)) return undefined;
  return {
    ...byRule('volume-disk-on-vm'),
    message: `${subject} selects an NVMe disk, but a virtual machine on Proxmox VE has NVMe only through PCI passthrough. Without that, the volume is never created`,
    hint: 'Use `disk: virtio` for a virtual disk, or `disk: system` for the install disk.',
  };
}

/** Talos looks for a whole-disk volume without that variable (block/internal/volumes `locateDiskByDiskMatch`). */
const NO_SYSTEM_DISK = {
  why: 'Talos does not define `system_disk` for a volume with `volumeType: disk`',
  hint: 'Use the selector that `ichor discover` shows for the disk.',
};

function neverMatchesProblem(subject: string, { match, type }: EffectiveVolume): Problem | undefined {
  if (match === undefined) return undefined;

  const unmatchable =
    type === 'disk' && /\bsystem_disk\b/.test(match) ? NO_SYSTEM_DISK : neverMatches({ expression: match });
  if (unmatchable === undefined) return undefined;

  return {
    ...byRule('volume-disk-never'),
    message: `${subject} chooses its disk by an expression that no disk matches: ${unmatchable.why}. The volume is never created`,
    hint: unmatchable.hint,
  };
}

/**
 * Reports a volume on the system disk if EPHEMERAL has no size limit. Talos creates EPHEMERAL first and lets it fill the disk
 * (block/internal/volumes `CompareVolumeConfigs`).
 */
function ephemeralFillsDiskProblem(
  node: NodeSpec,
  volume: EffectiveVolume,
  config: EffectiveConfig,
): Problem | undefined {
  const ephemeral = config.volumes.find(({ kind, name }) => kind === 'VolumeConfig' && name === 'EPHEMERAL');
  const isElsewhere = ephemeral?.match !== undefined && !matchesSystemDisk(ephemeral.match, config);
  if (volume.kind === 'VolumeConfig' || volume.type !== 'partition') return undefined;
  if (ephemeral?.maxSize !== undefined || isElsewhere || hasSingleDiskOfKnownSize(node)) return undefined;
  if (!matchesSystemDisk(volume.match, config)) return undefined;

  const directory =
    volume.kind === 'UserVolumeConfig' && isAtLeastMinor(node.talos, '1.12')
      ? ` A directory on EPHEMERAL needs no wipe: replace the volume with the patch \`${directoryPatchText(volume.name)}\`.`
      : '';

  return {
    ...byRule('ephemeral-takes-all'),
    message: `volume \`${volume.name}\` of \`${node.name}\` is on the system disk, but EPHEMERAL has no \`maxSize\`, so it fills the disk before any other volume is created`,
    hint: `Limit the size of EPHEMERAL: \`volumes: {EPHEMERAL: {maxSize: 100GB}}\`. On an installed node, that erases it.${directory}`,
  };
}

/** For a VM with one disk of known size, another check adds up the volume sizes. */
function hasSingleDiskOfKnownSize({ proxmox }: NodeSpec): boolean {
  return proxmox?.diskBytes !== undefined && proxmox.hasMoreDisks !== true;
}

/** True if the selector uses `system_disk`, or the install disk's serial number, WWID or path. */
function matchesSystemDisk(match = '', { install }: EffectiveConfig): boolean {
  if (/\|\||\?/.test(match)) return false;
  if (/(?<!!\s*)\bsystem_disk\b(?!\s*==\s*false)/.test(match)) return true;
  return diskIdentifiers(match).some((mark) => installDiskIdentifiers(install).includes(mark));
}

function installDiskIdentifiers(install: EffectiveConfig['install']): readonly string[] {
  switch (install.kind) {
    case 'expression':
      return diskIdentifiers(install.match);
    case 'path':
      return [install.path];
    case 'selector':
      return ['serial', 'wwid', 'uuid'].flatMap((key) => install.selector[key] ?? []);
    case 'none':
      return [];
  }
}

/** Properties that identify one disk. */
function diskIdentifiers(expression: string): readonly string[] {
  const found = expression.matchAll(
    /(?<!!\s*)disk\.(?:serial|wwid|uuid|dev_path)\s*==\s*["']([^"']+)["']|["']([^"']+)["']\s+in\s+disk\.symlinks/g,
  );
  return [...found].flatMap(([, fact, link]) => fact ?? link ?? []);
}
