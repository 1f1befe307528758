/**
 * Talos' volume manager on a simulated machine: finds declared volumes by their partition labels, grows them once per boot, makes missing
 * ones, and releases those that are no longer declared (siderolabs/talos 1.13.9 internal/app/machined/pkg/controllers/block:
 * volume_manager.go, internal/volumes/{locate,grow,disk,partition,format}.go).
 */
import type { DiskDefinition } from '../definition.ts';
import { seededUuid, type Seed } from '../seeded.ts';
import type { DesiredVolume } from './config-volumes.ts';
import { resolveMaxSize } from './config-volumes.ts';
import {
  allocate,
  BLANK,
  freeBytesAfter,
  largestFree,
  LINUX_FILESYSTEM,
  MIB,
  partitionName,
  replacePartition,
  type DiskContent,
  type Partition,
} from './disk-content.ts';
import { evaluateDiskExpression, volumeFields } from './disk-expression.ts';
import { presentDisks } from './disk-selector.ts';
import type { Machine, Run, VolumeState } from './state.ts';
import { hasJob, machineOf, runOf, startJob, updateMachine, updateRun, type Turn } from './turn.ts';
import { selects } from './expression.ts';

export interface DiskContents {
  readonly contents: Readonly<Record<string, DiskContent>>;
}

export function contentOf({ contents }: DiskContents, disk: string): DiskContent {
  return contents[disk] ?? BLANK;
}

/** The logical volumes that Talos has activated, each with the disk below it. Talos does so once it finds META. */
export function mappedDevices(machine: Machine): readonly { readonly name: string; readonly disk: DiskDefinition }[] {
  if (machine.installation === undefined) return [];
  return presentDisks(machine)
    .filter(({ name }) => contentOf(machine, name).hasLogicalVolume)
    .map((disk, index) => ({ name: `dm-${index}`, disk }));
}

export interface FoundPartition {
  readonly disk: DiskDefinition;
  readonly partition: Partition;
}

/** Finds a partition by GPT label, searching the disks in kernel order. */
export function findPartition(machine: Machine, label: string): FoundPartition | undefined {
  for (const disk of presentDisks(machine)) {
    const partition = contentOf(machine, disk.name).partitions.find((candidate) => candidate.label === label);
    if (partition !== undefined) return { disk, partition };
  }
  return undefined;
}

/** Schedules a volume pass if the config or the disks have changed. */
export function reconcileVolumes(turn: Turn): void {
  const run = runOf(turn);
  if (!managesVolumes(machineOf(turn))) return;

  const { contents, missingDisks } = machineOf(turn);
  const seen = run.volumesSeen;
  if (seen?.config === run.config && seen?.contents === contents && seen.missingDisks === missingDisks) return;

  // A volume's status ends with its document, even if another document of that name arrives before the pass.
  const kept = Object.entries(run.volumes).filter(([id]) => run.config?.facts.volumes.some((one) => one.id === id));
  if (kept.length < Object.keys(run.volumes).length) updateRun(turn, { volumes: Object.fromEntries(kept) });
  if (!hasJob(turn, 'volumes')) startJob(turn, 'volumes', turn.latencies.volume);
}

/** Runs one pass over all declared volumes. */
export function settleVolumes(turn: Turn): void {
  const machine = machineOf(turn);
  const run = runOf(turn);
  if (!managesVolumes(machine)) return;

  const settled = runVolumePass(machine, run, turn.world.seed);
  updateMachine(turn, { contents: settled.contents });
  const { config } = run;
  updateRun(turn, {
    volumes: settled.volumes,
    volumesSeen: { config, contents: settled.contents, missingDisks: machine.missingDisks },
  });
}

/** Talos then waits for its config for good, with neither the secured API nor maintenance mode. */
export function isStateLocked(machine: Machine): boolean {
  return machine.areKeysUnavailable === true && findPartition(machine, 'STATE')?.partition.content === 'luks';
}

/** Whether EPHEMERAL (/var) is ready. Services wait for it before they start. */
export function isEphemeralReady(machine: Machine): boolean {
  return !managesVolumes(machine) || machine.run?.volumes['EPHEMERAL']?.phase === 'ready';
}

/**
 * Whether the volume manager is active. It starts once the installer has finished, even before a reboot, and never runs in a container, which
 * has no partitions.
 */
export function managesVolumes({ run, installation, definition }: Machine): boolean {
  return run?.config?.facts.isComplete === true && installation !== undefined && definition.platform !== 'container';
}

interface VolumePass {
  readonly machine: Machine;
  readonly seed: Seed;
  contents: Readonly<Record<string, DiskContent>>;
  /** The last wave that may be provisioned. A volume that is not ready blocks the rest of its wave and all later waves. */
  openWave: number;
}

function runVolumePass(
  machine: Machine,
  run: Run,
  seed: Seed,
): {
  readonly contents: Readonly<Record<string, DiskContent>>;
  readonly volumes: Readonly<Record<string, VolumeState>>;
} {
  const volumePass: VolumePass = { machine, seed, contents: machine.contents, openWave: 0 };
  const volumes: Record<string, VolumeState> = {};

  for (const desired of run.config?.facts.volumes ?? []) {
    const before = run.volumes[desired.id];
    const state = reconcileVolume(volumePass, desired, before);
    if (state.phase !== 'ready' && desired.label !== 'existing-volume')
      volumePass.openWave = Math.min(volumePass.openWave, desired.wave - 1);
    const { filesystem, isEncrypted } = desired;
    volumes[desired.id] = { type: before?.type ?? desired.type, filesystem, isEncrypted, ...state };
  }

  return { contents: volumePass.contents, volumes };
}

function reconcileVolume(volumePass: VolumePass, desired: DesiredVolume, before: VolumeState | undefined): VolumeState {
  // A volume that is ready does not change until the next boot, even if its document does.
  if (before?.phase === 'ready' && isStillThere(volumePass, desired, before)) return before;
  if (desired.type === 'directory') return { phase: 'ready' };

  // Talos looks for a whole-disk volume without `system_disk`, before it considers creating it.
  if (desired.type === 'disk' && /\bsystem_disk\b/.test(desired.match))
    return failedVolumeState('error evaluating disk locator: no such attribute(s): system_disk');

  const found = desired.type === 'disk' ? undefined : locate(volumePass, desired);
  if (found !== undefined) return prepareVolume(volumePass, desired, growPartition(volumePass, desired, found));
  if (desired.label === 'existing-volume') return { phase: 'missing' };
  if (desired.wave > volumePass.openWave) return { phase: 'waiting' };

  return provision(volumePass, desired);
}

function isStillThere(volumePass: VolumePass, { id, label }: DesiredVolume, { disk, index }: VolumeState): boolean {
  if (disk === undefined) return true;
  // Talos locates a volume once per boot, so it keeps reporting a disk that was pulled.
  if (!presentDisks(volumePass.machine).some(({ name }) => name === disk)) return true;
  const { format, partitions } = contentOf(volumePass, disk);
  if (index === undefined) return format !== '';
  return partitions.some((one) => one.index === index && (label === 'existing-volume' || one.label === id));
}

function locate({ machine, contents }: VolumePass, desired: DesiredVolume): FoundPartition | undefined {
  if (desired.label !== 'existing-volume') return findPartition({ ...machine, contents }, desired.id);

  for (const disk of presentDisks(machine)) {
    const partition = contentOf({ contents }, disk.name).partitions.find((candidate) =>
      selects(desired.match, volumeFields(disk, candidate)),
    );
    if (partition !== undefined) return { disk, partition };
  }

  return undefined;
}

/** Grows a partition into the free space directly after it, if that exceeds a mebibyte. */
function growPartition(
  volumePass: VolumePass,
  desired: DesiredVolume,
  { disk, partition }: FoundPartition,
): FoundPartition {
  if (!desired.grow || desired.type !== 'partition') return { disk, partition };

  const content = contentOf(volumePass, disk.name);
  const maxBytes = desired.maxSize?.kind === 'bytes' ? desired.maxSize.bytes : Infinity;
  const free = freeBytesAfter(disk.sizeBytes, content, partition);
  const size = Math.min(partition.size + free, Math.max(maxBytes, partition.size));
  if (free <= MIB || size === partition.size) return { disk, partition };

  const larger = { ...partition, size };
  setDiskContent(volumePass, disk, replacePartition(content, larger));
  return { disk, partition: larger };
}

function prepareVolume(
  volumePass: VolumePass,
  desired: DesiredVolume,
  { disk, partition }: FoundPartition,
): VolumeState {
  const place = { disk: disk.name, index: partition.index };
  // Talos opens STATE before it has read the config, which is stored there.
  if (desired.id === 'STATE' && partition.content !== '') return { phase: 'ready', ...place };

  const wanted = desired.isEncrypted ? 'luks' : desired.filesystem === 'none' ? partition.content : desired.filesystem;
  if (partition.content !== '' && partition.content !== wanted)
    return {
      phase: 'failed',
      preFailPhase: 'provisioned',
      error: formatMismatchError(desired, partition.content),
      ...place,
    };

  const { keys = [] } = desired;
  const lacksKey =
    volumePass.machine.areKeysUnavailable === true || partition.keys?.some((key) => keys.includes(key)) === false;
  if (partition.content === 'luks' && desired.isEncrypted && lacksKey)
    return { phase: 'failed', preFailPhase: 'provisioned', error: LOCKED, ...place };

  // Talos adds the config's other encryption keys only after an existing key has unlocked the volume.
  if (partition.content !== wanted || (desired.isEncrypted && keys.join() !== partition.keys?.join()))
    setDiskContent(
      volumePass,
      disk,
      replacePartition(contentOf(volumePass, disk.name), { ...partition, content: wanted, ...keysOf(desired) }),
    );

  return { phase: 'ready', ...place };
}

const LOCKED =
  'error opening encrypted volume: no handlers available to get encryption keys from: 1 error occurred:\n\t* encryption key rejected\n\n';

function keysOf({ keys }: DesiredVolume): Pick<Partition, 'keys'> {
  return keys === undefined ? {} : { keys };
}

function formatMismatchError(desired: DesiredVolume, content: string): string {
  if (desired.isEncrypted) return `block dev type mismatch: ${content} != luks`;
  if (content === 'luks') return 'volume is encrypted, but no encryption config provided';
  return `filesystem type mismatch: ${content} != ${desired.filesystem}`;
}

/** The space that a new partition table takes on an empty disk: 67 sectors for GPT and MBR. */
const EMPTY_DISK_OVERHEAD = 67 * 512;

function provision(volumePass: VolumePass, desired: DesiredVolume): VolumeState {
  const { machine } = volumePass;
  const system = machine.installation?.disk;
  const matching = presentDisks(machine).filter(
    (disk) =>
      disk.readonly !== true &&
      evaluateDiskExpression(desired.match, disk, system === undefined ? undefined : disk.name === system),
  );
  if (matching.length === 0) return failedVolumeState('no disks matched selector for volume');
  if (desired.type === 'disk' && matching.length > 1)
    return failedVolumeState(
      `multiple disks matched locator for disk volume; matched disks: [${matching.map(({ name }) => `/dev/${name}`).join(' ')}]`,
    );

  let full = 0;
  let wrong = 0;

  for (const disk of matching) {
    const content = contentOf(volumePass, disk.name);
    // A volume on a whole disk has no label. Talos finds it again by its selector.
    if (desired.type === 'disk' && content.format === formatOf(desired)) return { phase: 'ready', disk: disk.name };

    const isUsable = content.format === '' || (content.format === 'gpt' && desired.type === 'partition');
    const available = largestFree(disk.sizeBytes, content)?.size ?? 0;
    const overhead = content.format === '' ? EMPTY_DISK_OVERHEAD : 0;

    if (!isUsable) wrong += 1;
    else if (available < desired.minBytes + overhead) full += 1;
    else return createVolumeOn(volumePass, desired, disk);
  }

  return failedVolumeState(
    `no disks matched for volume (${matching.length} matched selector): ${full} have not enough space, ${wrong} have wrong format, 0 have other issues`,
  );
}

function formatOf({ isEncrypted, filesystem }: DesiredVolume): string {
  if (isEncrypted) return 'luks';
  return filesystem === 'none' ? '' : filesystem;
}

function createVolumeOn(volumePass: VolumePass, desired: DesiredVolume, disk: DiskDefinition): VolumeState {
  const content = contentOf(volumePass, disk.name);
  const fresh = formatOf(desired);
  const size = resolveMaxSize(desired, largestFree(disk.sizeBytes, content)?.size ?? 0);
  const uuid = seededUuid(
    volumePass.seed,
    `${volumePass.machine.definition.name}/${disk.name}/${desired.id}/${volumePass.machine.boots}/${volumePass.machine.run?.apiGeneration}`,
  );
  if (desired.type === 'disk') {
    setDiskContent(volumePass, disk, { format: fresh, partitions: [], uuid });
    return { phase: 'ready', disk: disk.name };
  }

  const made = allocate(disk.sizeBytes, content, {
    label: desired.id,
    size,
    content: fresh,
    ...keysOf(desired),
    type: LINUX_FILESYSTEM,
    uuid,
  });
  const partition = made?.partitions.find(({ label }) => label === desired.id);
  if (made === undefined || partition === undefined) return failedVolumeState('not enough space on disk');

  setDiskContent(volumePass, disk, made);
  return { phase: 'ready', disk: disk.name, index: partition.index };
}

function setDiskContent(volumePass: VolumePass, disk: DiskDefinition, content: DiskContent): void {
  volumePass.contents = { ...volumePass.contents, [disk.name]: content };
}

function failedVolumeState(error: string): VolumeState {
  return { phase: 'failed', preFailPhase: 'waiting', error };
}

export function devPathOf(disk: string, index: number | undefined): string {
  return `/dev/${index === undefined ? disk : partitionName(disk, index)}`;
}
