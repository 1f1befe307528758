/** Names the disk on which Talos will create a volume, for the plan. A selector that takes the wrong disk shows only here. */
import { decimalSize } from '../../base/byte-size.ts';
import { read, valueOf, type NodeObservation, type ObservedDisk } from '../../observe/facts/observation.ts';
import { configOf } from '../core/step/draft.ts';
import { resolveInstallDisk } from './install-disk.ts';
import { eraseDisk, eraseHeldDisk } from './steps/erase-disk.ts';
import { matchingDisks, type VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';

/** `formats` follows the word "format", and `diskModel` describes the disk. */
export type FormatArguments = { formats?: string; diskModel?: string };

/** Empty if the volume exists, needs no disk, or goes to the disk that the plan names for the install. */
export function formatArguments(work: VolumeWork, { volume, present }: VolumeNeed): FormatArguments {
  const { match, kind, type, id } = volume;
  if (match === undefined || kind === 'existing' || type === 'directory' || present?.location !== undefined) return {};
  const { draft, node, space } = work;
  const install = draft.steps.find((step) => step.id === `apply-config/${node.name}`);
  // A machine that does not answer may run already, with all its volumes.
  if (install?.args['mayRun'] === true) return {};
  if (install === undefined && work.observed.facts.volumes.kind !== 'read') return {};
  const observed = install === undefined ? work.observed : asInstalled(work);
  const paths = matchingDisks(volume, observed) ?? [];
  const disks = (valueOf(observed.facts.disks) ?? []).filter(({ devPath }) => paths.includes(devPath));
  const [disk, other] = disks;
  if (disk === undefined)
    return install === undefined || match === 'system_disk' ? {} : { formats: `the disk that matches \`${match}\`` };
  if (install !== undefined && disks.some(({ contents }) => contents.includes(id))) return {};
  // A whole-disk volume has no label, and mounts the file system that it finds.
  const isErased = [eraseDisk, eraseHeldDisk]
    .flatMap((one) => one.among(draft.steps))
    .some((step) => step.node === node.name && step.args.disk === disk.devPath);
  if (type === 'disk' && other === undefined && disk.contents.length > 0 && !isErased) return {};
  if (other !== undefined) return { formats: `one of ${paths.join(', ')}` };
  const isSystem = valueOf(observed.facts.systemDisk)?.devPath === disk.devPath;
  if (isSystem && install !== undefined) return {};
  const isShared = type === 'partition' && (isSystem || space.hasOtherPartitions(disk, id));
  return { formats: `${isShared ? 'free space of ' : ''}${disk.devPath}`, diskModel: modelOf(disk) };
}

function modelOf({ model, sizeBytes }: ObservedDisk): string {
  return [model, decimalSize(sizeBytes)].filter(Boolean).join(', ');
}

/** The machine with the system disk that its install will choose. */
function asInstalled({ draft, node, observed }: VolumeWork): NodeObservation {
  const chosen = resolveInstallDisk(configOf(draft, node.name), valueOf(observed.facts.disks) ?? []);
  if (chosen.kind !== 'found' || valueOf(observed.facts.systemDisk) != null) return observed;
  const { devPath } = chosen.disk;
  return { ...observed, facts: { ...observed.facts, systemDisk: read({ devPath }, 'its config') } };
}
