/** Checks volume disk selectors that are missing, use unstable names, match no disk, or choose a disk with no free space. */
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { EffectiveVolume } from '../../talos/effective/storage.ts';
import type { Finding } from '../finding.ts';
import { isVirtual } from '../is-virtual.ts';
import type { NodeSpec } from '../model.ts';
import { declaredVolumes, type DeclaredVolume } from '../node-volumes.ts';
import type { Path } from '../tree.ts';
import { isNvmeOnly, kernelNameIn, neverMatches } from './disk-choice.ts';
import {
  documentPosition,
  findingAt,
  firstSourcePosition,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
  type Problem,
} from './rule.ts';
import { lacksNvme } from './virtual-machine.ts';

export const volumeRules: readonly LintRule[] = [
  {
    name: 'volumes name a disk',
    check: (cluster) =>
      cluster.nodes.flatMap((node) => declaredVolumes(node).flatMap((one) => checkMissingDisk(cluster, node, one))),
  },
];

export const volumeConfigRules: readonly ConfigRule[] = [
  {
    name: 'volumes select disks by hardware facts, and fit on them',
    check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
  },
];

function checkMissingDisk(cluster: LintedCluster, node: NodeSpec, volume: DeclaredVolume): readonly Finding[] {
  // Skip volumes from patches: Talos' config validation already reports a missing disk, at its position in the patch.
  if (volume.isFromPatch || volume.isUnpartitioned) return [];
  if (Object.keys(volume.disk).length > 0 || volume.kind === 'system' || volume.kind === 'existing') return [];
  const path = ['nodes', node.name, 'volumes', volume.name];
  const message = `volume \`${volume.name}\` of \`${node.name}\` names no disk, so Talos cannot create it`;
  const hint =
    'Set the volume’s disk: `disk: system` for the install disk, `disk: nvme`, or a selector from `ichor discover`.';
  const problem = { ...byRule('volume-without-disk'), message, hint, node: node.name } as const;
  return [findingAt(cluster, problem, [...path, 'disk'], path, ['nodes', node.name])];
}

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const config = cluster.configOf(node);
  if (config === undefined || config.volumes.length === 0) return [];
  return config.volumes.flatMap((volume) => {
    const problem =
      nvmeOnVmProblem(cluster, node, volume) ??
      kernelNameProblem(node, volume) ??
      neverMatchesProblem(node, volume) ??
      ephemeralFillsDiskProblem(node, volume, config);
    return problem === undefined ? [] : [volumeFinding(cluster, node, volume, problem)];
  });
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
  return { ...problem, node: node.name, ...(where && { where }) };
}

/** NVMe numbers change between boots. A volume selected this way has ended up on a Ceph OSD's disk. */
function kernelNameProblem(node: NodeSpec, { name, match }: EffectiveVolume): Problem | undefined {
  const device = match === undefined ? undefined : kernelNameIn({ expression: match });
  // The only disk of a VM always has the same name.
  if (device === undefined || (isVirtual(node) && node.proxmox?.hasMoreDisks !== true)) return undefined;
  return {
    ...byRule('volume-disk-by-name'),
    message: `volume \`${name}\` of \`${node.name}\` uses ${device}: such names change with the order in which disks are found, and the volume may then be created on the wrong disk`,
    hint: 'Use the selector that `ichor discover` shows for the disk.',
  };
}

function nvmeOnVmProblem(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  { name, match }: EffectiveVolume,
): Problem | undefined {
  if (match === undefined || !lacksNvme(cluster, node) || !isNvmeOnly({ expression: match })) return undefined;
  return {
    ...byRule('volume-disk-on-vm'),
    message: `volume \`${name}\` of \`${node.name}\` selects an NVMe disk, but a virtual machine on Proxmox VE has NVMe only through PCI passthrough: otherwise the volume is never created`,
    hint: 'Use `disk: virtio` for a virtual disk, or `disk: system` for the install disk.',
  };
}

function neverMatchesProblem(node: NodeSpec, { name, match }: EffectiveVolume): Problem | undefined {
  const unmatchable = match === undefined ? undefined : neverMatches({ expression: match });
  if (unmatchable === undefined) return undefined;
  return {
    ...byRule('volume-disk-never'),
    message: `volume \`${name}\` of \`${node.name}\` chooses its disk by an expression that no disk matches: ${unmatchable.why}. The volume is never created`,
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
  return {
    ...byRule('ephemeral-takes-all'),
    message: `volume \`${volume.name}\` of \`${node.name}\` is on the system disk, but EPHEMERAL has no \`maxSize\`: EPHEMERAL fills the disk before any other volume is created`,
    hint: 'Limit the size of EPHEMERAL: `volumes: {EPHEMERAL: {maxSize: 100GB}}`.',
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
