/** Volumes as VolumeStatuses show them, both under the volume manager and in maintenance mode, where partitions are only located. */
import type { DesiredVolume } from './config-volumes.ts';
import { isContainer } from './container.ts';
import type { Partition } from './disk-content.ts';
import { presentDisks } from './disk-selector.ts';
import type { Machine, VolumeState } from './state.ts';
import { contentOf, devPathOf, findPartition, managesVolumes } from './volumes.ts';

export interface VolumeView {
  readonly id: string;
  readonly label: string;
  readonly type: 'partition' | 'disk' | 'directory';
  readonly phase: 'waiting' | 'failed' | 'missing' | 'located' | 'ready';
  readonly preFailPhase?: string;
  readonly error?: string;
  readonly disk?: string;
  readonly partition?: Partition;
  readonly size?: number;
  readonly filesystem?: string;
  readonly isEncrypted: boolean;
  readonly target?: string;
}

/** The STATE volume's status on a new machine that has its config but has not finished installing. */
const STATE_WITHOUT_DISK: VolumeView = {
  id: 'STATE',
  label: 'system-volume',
  type: 'partition',
  phase: 'failed',
  preFailPhase: 'waiting',
  error: 'error evaluating disk locator: no such attribute(s): system_disk',
  isEncrypted: false,
};

export function volumeViews(machine: Machine): readonly VolumeView[] {
  const meta = locateSystemVolume(machine, 'META', 'missing');
  if (isContainer(machine))
    return [meta, directoryVolume('STATE'), directoryVolume('EPHEMERAL'), ...userDirectories(machine)];
  if (!managesVolumes(machine)) {
    // Maintenance mode has only the system volumes (system_volumes.go). On an uninstalled node, EPHEMERAL is `waiting`.
    const isInstalled = machine.installation !== undefined;
    return [
      meta,
      !isInstalled && machine.run?.config?.facts.isComplete === true
        ? STATE_WITHOUT_DISK
        : locateSystemVolume(machine, 'STATE', 'missing'),
      locateSystemVolume(machine, 'EPHEMERAL', isInstalled ? 'missing' : 'waiting'),
    ];
  }

  const { run } = machine;
  const own = (run?.config?.facts.volumes ?? []).flatMap((desired): readonly VolumeView[] => {
    const state = stateOf(machine, desired);
    const place = partitionAndSize(machine, state);

    return [
      {
        id: desired.id,
        label: desired.label,
        type: desired.type,
        isEncrypted: desired.isEncrypted,
        filesystem: desired.filesystem,
        target: desired.target,
        ...state,
        ...place,
        ...(place.partition !== undefined && { isEncrypted: place.partition.content === 'luks' }),
      },
    ];
  });

  return [meta.phase === 'located' ? { ...meta, phase: 'ready' } : meta, ...own];
}

/** The state from the last reconciliation, or `waiting` if the partition has since been removed. */
function stateOf(machine: Machine, { id, label }: DesiredVolume): VolumeState {
  const state = machine.run?.volumes[id] ?? { phase: 'waiting' };
  if (state.disk === undefined || state.index === undefined || label === 'existing-volume') return state;
  const partition = contentOf(machine, state.disk).partitions.find(({ index }) => index === state.index);
  return partition?.label === id ? state : { phase: 'waiting' };
}

function partitionAndSize(machine: Machine, { disk, index }: VolumeState): Pick<VolumeView, 'partition' | 'size'> {
  if (disk === undefined) return {};
  const partition = contentOf(machine, disk).partitions.find((candidate) => candidate.index === index);
  const size = partition?.size ?? presentDisks(machine).find(({ name }) => name === disk)?.sizeBytes;
  return { partition, size };
}

function directoryVolume(id: string): VolumeView {
  return { id, label: 'system-volume', type: 'directory', phase: 'ready', isEncrypted: false };
}

/** These need no disk, so a container has them too. */
function userDirectories({ run }: Machine): readonly VolumeView[] {
  return (run?.config?.facts.volumes ?? []).flatMap(({ id, label, type, target }) =>
    type === 'directory' && target !== undefined ? [{ ...directoryVolume(id), label, target }] : [],
  );
}

function locateSystemVolume(machine: Machine, id: string, otherwise: 'missing' | 'waiting'): VolumeView {
  const found = findPartition(machine, id);
  const common = { id, label: 'system-volume', type: 'partition', isEncrypted: false } as const;

  // Without a config, STATE is found only if it is not empty (labelVolumeMatchAndNonEmpty).
  if (found === undefined || (id === 'STATE' && found.partition.content === '')) return { ...common, phase: otherwise };

  const { disk, partition } = found;
  return {
    ...common,
    phase: 'located',
    disk: disk.name,
    partition,
    size: partition.size,
    filesystem: id === 'META' ? 'none' : 'xfs',
  };
}

/** The volume's device path, or undefined if it has no device yet. */
export function locationOf(view: VolumeView): string | undefined {
  return view.disk === undefined ? undefined : devPathOf(view.disk, view.partition?.index);
}
