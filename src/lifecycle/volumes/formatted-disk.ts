/** Names the disk on which Talos will create a volume, for the plan. A selector that takes the wrong disk shows only here. */
import { decimalSize } from '../../base/byte-size.ts';
import type { DeclaredVolume } from '../../images/disks/volume-documents.ts';
import { read, valueOf, type NodeObservation, type ObservedDisk } from '../../observe/facts/observation.ts';
import { configOf } from '../core/step/draft.ts';
import { resolveInstallDisk } from './install-disk.ts';
import { eraseDisk, eraseHeldDisk } from './steps/erase-disk.ts';
import { matchingDisks, type VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';

/** `formats` follows the word "format", and `diskModel` describes the disk. */
export type FormatArguments = {
  formats?: string;
  diskModel?: string;
  /** The install creates the volume on the system disk, which the plan already lists as erased. */
  joinsInstall?: 'plain' | 'encrypted';
};

/** Returns no arguments if the volume exists, needs no disk, or goes to the disk that the plan names for the install. */
export function formatArguments(work: VolumeWork, { volume, present }: VolumeNeed): FormatArguments {
  const { match, kind, type } = volume;
  if (match === undefined || kind === 'existing' || type === 'directory' || present?.location !== undefined) return {};

  const install = work.draft.steps.find(({ id }) => id === `apply-config/${work.node.name}`);
  if (install === undefined) return formatOnRunningNode(work, volume);

  // A machine that does not answer may run already, with all its volumes.
  return install.args['mayRun'] === true ? {} : formatAfterInstall(work, volume);
}

function formatOnRunningNode(work: VolumeWork, volume: DeclaredVolume): FormatArguments {
  if (work.observed.facts.volumes.kind !== 'read') return {};
  return formatAmong(work, volume, candidateDisks(volume, work.observed));
}

function formatAfterInstall(work: VolumeWork, volume: DeclaredVolume): FormatArguments {
  const candidates = candidateDisks(volume, asInstalled(work));
  const { disks, systemPath } = candidates;

  const onSystemDisk: FormatArguments =
    volume.kind === 'system' ? {} : { joinsInstall: volume.isEncrypted ? 'encrypted' : 'plain' };

  if (disks.length === 0)
    return volume.match === 'system_disk' ? onSystemDisk : { formats: `the disk that matches \`${volume.match}\`` };

  const existsAlready = disks.some(({ contents }) => contents.includes(volume.id));
  const goesToInstallDisk = disks.length === 1 && disks[0]?.devPath === systemPath;

  if (existsAlready) return {};

  return goesToInstallDisk ? onSystemDisk : formatAmong(work, volume, candidates);
}

/** Lists the disks that a volume's selector matches. */
interface Candidates {
  readonly paths: readonly string[];
  readonly disks: readonly ObservedDisk[];
  readonly systemPath: string | undefined;
}

function candidateDisks(volume: DeclaredVolume, observed: NodeObservation): Candidates {
  const paths = matchingDisks(volume, observed) ?? [];
  const disks = (valueOf(observed.facts.disks) ?? []).filter(({ devPath }) => paths.includes(devPath));

  return { paths, disks, systemPath: valueOf(observed.facts.systemDisk)?.devPath };
}

function formatAmong(
  work: VolumeWork,
  { type, id }: DeclaredVolume,
  { paths, disks, systemPath }: Candidates,
): FormatArguments {
  const [disk] = disks;
  if (disk === undefined) return {};
  if (disks.length > 1) return { formats: `one of ${paths.join(', ')}` };

  // A whole-disk volume has no label, and mounts the file system that it finds.
  if (type === 'disk' && disk.contents.length > 0 && !isErasedByPlan(work, disk)) return {};

  const isShared = type === 'partition' && (disk.devPath === systemPath || work.space.hasOtherPartitions(disk, id));
  return { formats: `${isShared ? 'free space of ' : ''}${disk.devPath}`, diskModel: describeModel(disk) };
}

function isErasedByPlan({ draft, node }: VolumeWork, { devPath }: ObservedDisk): boolean {
  return [eraseDisk, eraseHeldDisk]
    .flatMap((kind) => kind.among(draft.steps))
    .some((step) => step.node === node.name && step.args.disk === devPath);
}

function describeModel({ model, sizeBytes }: ObservedDisk): string {
  return [model, decimalSize(sizeBytes)].filter(Boolean).join(', ');
}

/** Returns the machine with the system disk that its install will choose. */
function asInstalled({ draft, node, observed }: VolumeWork): NodeObservation {
  const chosen = resolveInstallDisk(configOf(draft, node.name), valueOf(observed.facts.disks) ?? []);
  if (chosen.kind !== 'found' || valueOf(observed.facts.systemDisk) != null) return observed;
  const { devPath } = chosen.disk;
  return { ...observed, facts: { ...observed.facts, systemDisk: read({ devPath }, 'its config') } };
}
