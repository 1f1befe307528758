/**
 * Collects a node's volumes from `volumes:` and from its patches. Features need them before a config can be rendered.
 * Whatever has a config asks `declaredVolumes`.
 */
import { kindOfDocument } from '../talos/volume-ids.ts';
import type { NodeSpec, Volume } from './model.ts';
import { createPatchReader, mapAt, valueAt, type PatchDocument } from './patch-facts.ts';
import { isRelativeSize, parseSize } from './size.ts';

export interface VolumeToRender extends Volume {
  /** True if only a patch declares the volume. */
  readonly isFromPatch?: true;
  /** True for a directory or whole-disk volume, which has no partition to size. */
  readonly isUnpartitioned?: true;
  /** True if a patch sets one of its sizes, in whatever form. */
  readonly isSizedByPatch?: true;
}

/** Talos demands a size, and gives a volume that has only a minimum all free space of its disk. It follows a larger disk only with `grow`. */
export const WHOLE_DISK_MIN_BYTES = 1n << 30n;

const known = new WeakMap<NodeSpec, readonly VolumeToRender[]>();

export function volumesToRender(node: NodeSpec): readonly VolumeToRender[] {
  const volumes = known.get(node) ?? withPatches(node);
  known.set(node, volumes);
  return volumes;
}

function withPatches(node: NodeSpec): readonly VolumeToRender[] {
  const patches = node.patches.filter(({ text }) => text.includes('VolumeConfig'));
  const volumes = new Map<string, VolumeToRender>(node.volumes.map((one) => [`${one.kind}/${one.name}`, one]));

  for (const document of createPatchReader()({ ...node, patches }).documents) {
    const kind = kindOfDocument(document.kind);
    const name = document.name;
    if (kind === undefined || kind === 'external' || name === undefined) continue;

    const key = `${kind}/${name}`;
    if (document.value['$patch'] === 'delete') volumes.delete(key);
    else
      volumes.set(
        key,
        applyVolumePatch(volumes.get(key) ?? { name, kind, grow: false, disk: {}, isFromPatch: true }, document),
      );
  }

  const all = [...volumes.values()];
  return all.map((one) =>
    takesItsDisk(one, all, node) ? { ...one, minSizeBytes: WHOLE_DISK_MIN_BYTES, grow: one.neverGrows !== true } : one,
  );
}

/** True for a user volume of `volumes:` that has no size, and whose selector is neither that of the system disk nor that of another volume. */
function takesItsDisk(volume: VolumeToRender, all: readonly VolumeToRender[], { install }: NodeSpec): boolean {
  const { kind, disk, isFromPatch, isUnpartitioned, isSizedByPatch } = volume;
  if (kind !== 'user' || isFromPatch || isUnpartitioned || isSizedByPatch) return false;
  if ((volume.minSizeBytes ?? volume.maxSizeBytes ?? volume.relativeMaxSize) !== undefined) return false;
  if (Object.keys(disk).length === 0 || /(?<!!\s*)\bsystem_disk\b(?!\s*==\s*false)/.test(disk.match ?? ''))
    return false;

  const others = [install.disk, ...all.filter((other) => other !== volume).map((other) => other.disk)];
  const textOf = (selector: object = {}): string => JSON.stringify(selector, Object.keys(selector).toSorted());
  return !others.map(textOf).includes(textOf(disk));
}

function applyVolumePatch(volume: VolumeToRender, { value }: PatchDocument): VolumeToRender {
  const { minSize, maxSize, grow, diskSelector } = mapAt(value, 'provisioning');
  const match = valueAt(diskSelector, 'match');
  const [minSizeBytes, maxSizeBytes] = [minSize, maxSize].map((size) => parseSize(String(size)));
  const { maxSizeBytes: _bytes, relativeMaxSize: _relative, ...unbounded } = volume;

  return {
    ...(maxSize === undefined ? volume : unbounded),
    ...(minSizeBytes !== undefined && { minSizeBytes }),
    ...(maxSizeBytes !== undefined && { maxSizeBytes }),
    ...(isRelativeSize(String(maxSize)) && { relativeMaxSize: String(maxSize) }),
    ...((minSize ?? maxSize) !== undefined && { isSizedByPatch: true }),
    ...(typeof grow === 'boolean' && { grow }),
    ...(grow === false && { neverGrows: true }),
    ...(typeof match === 'string' && { disk: { match } }),
    ...((value['volumeType'] ?? 'partition') !== 'partition' && { isUnpartitioned: true }),
  };
}
