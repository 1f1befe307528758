/** Wipes disks and partitions for a reset, BlockDeviceWipe and the boot menu's reset entries. */
import { BLANK, replacePartition, withoutPartition } from './disk-content.ts';
import type { Installation } from './state.ts';
import { machineOf, updateMachine, type Turn } from './turn.ts';
import { contentOf, findPartition, type FoundPartition } from './volumes.ts';
import { withoutContentLinks } from './disk-links.ts';

/** Wipes the system disk and META, leaving the disk unbootable. */
export function wipeSystemDisk(turn: Turn): void {
  const { installation } = machineOf(turn);
  if (installation === undefined) return;
  wipeDisk(turn, installation.disk);
  updateMachine(turn, { meta: {} });
}

/** A full reset also wipes every disk that holds one of these volumes (GetSystemDiskPaths). The last four exist since Talos 1.14. */
const SYSTEM_VOLUMES = ['STATE', 'EPHEMERAL', 'ETCD', 'KUBELET', 'CRI', 'LOG'];

/** Returns the disks' kernel names. */
export function disksOfSystemVolumes(turn: Turn): readonly string[] {
  return SYSTEM_VOLUMES.flatMap((id) => findPartition(machineOf(turn), id)?.disk.name ?? []);
}

export function wipeDisk(turn: Turn, disk: string): void {
  updateMachine(turn, { definition: withoutContentLinks(machineOf(turn).definition, disk) });
  const { installation, ...rest } = machineOf(turn);
  const contents = { ...rest.contents, [disk]: BLANK };
  let left = installation?.disk === disk ? undefined : installation;
  for (const { label } of contentOf(rest, disk).partitions) left &&= withoutData(left, label);
  const machine = left === undefined ? { ...rest, contents } : { ...rest, contents, installation: left };
  turn.world = { ...turn.world, machines: { ...turn.world.machines, [turn.name]: machine } };
}

/**
 * Wipes partitions by volume id. Up to Talos 1.11 a wiped partition keeps its size; since 1.12 it is deleted, and the next config recreates it
 * (siderolabs/talos pull request 12207; internal/pkg/partition/wipe.go).
 */
export function wipePartitions(turn: Turn, labels: readonly string[], isDropped: boolean): void {
  for (const label of labels) {
    const found = findPartition(machineOf(turn), label);
    if (found !== undefined) wipePartition(turn, found, isDropped);
  }
}

export function wipePartition(turn: Turn, { disk, partition }: FoundPartition, isDropped: boolean): void {
  const { contents, installation } = machineOf(turn);
  const content = contentOf({ contents }, disk.name);
  const left = isDropped
    ? withoutPartition(content, partition.index)
    : replacePartition(content, { ...partition, content: '' });
  updateMachine(turn, {
    contents: { ...contents, [disk.name]: left },
    ...(installation === undefined ? {} : { installation: withoutData(installation, partition.label) }),
  });
}

export function withoutData(installation: Installation, label: string): Installation {
  const { config, etcd, kubeletJoinedAt, log, ...rest } = installation;
  const isEphemeral = label === 'EPHEMERAL';

  return {
    ...rest,
    config: config === undefined || label === 'STATE' ? undefined : config,
    etcd: etcd === undefined || isEphemeral || label === 'ETCD' ? undefined : etcd,
    ...(kubeletJoinedAt === undefined || isEphemeral ? {} : { kubeletJoinedAt }),
    log: log === undefined || isEphemeral || label === 'LOG' ? undefined : log,
    ...(isEphemeral ? { images: [] } : {}),
  };
}
