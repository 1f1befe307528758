/** Converts talhelper's `volumes` and `userVolumes` to the cluster file's `volumes`, if all their settings are supported. */
import { isRecord, valueAt } from '../../patch-facts.ts';
import { isRelativeSize, parseSize } from '../../size.ts';
import { asText, recordList } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { withoutUnsetKeys } from './devices.ts';
import { volumeDocuments } from './made.ts';

export interface VolumesDraft {
  readonly volumes: PlainMap;
  /** Documents for the volumes that the cluster file's keys cannot express. */
  readonly documents: readonly PlainMap[];
}

const SYSTEM = ['EPHEMERAL', 'STATE', 'IMAGECACHE'];

export function volumesDraft(values: PlainMap): VolumesDraft {
  const volumes: Record<string, unknown> = {};
  const documents: PlainMap[] = [];
  for (const key of ['volumes', 'userVolumes'] as const) {
    for (const volume of recordList(values[key])) {
      const name = asText(volume['name']) ?? '';
      const native = nativeVolume(volume, key === 'volumes');
      if (native === undefined || name in volumes) documents.push(...volumeDocuments({ [key]: [volume] }));
      else volumes[name] = native;
    }
  }
  return { volumes, documents };
}

/** Returns undefined if any setting has no cluster file key. */
function nativeVolume(volume: PlainMap, isSystem: boolean): PlainMap | undefined {
  const { name, provisioning, filesystem, encryption, ...rest } = volume;
  const settings = isRecord(provisioning) ? provisioning : {};
  const { diskSelector, minSize, maxSize, grow, ...others } = settings;
  const match = asText(valueAt(diskSelector, 'match'));
  const type = asText(valueAt(filesystem, 'type'));
  const isKnown =
    SYSTEM.includes(asText(name) ?? '') === isSystem &&
    Object.keys(rest).length === 0 &&
    Object.keys(others).length === 0 &&
    (isSystem || match !== undefined) &&
    // A volume with a passphrase must stay a patch, because only patches can replace the passphrase with a secret reference.
    !JSON.stringify(encryption ?? null).includes('"passphrase"') &&
    isCanonicalSize(minSize) &&
    (isCanonicalSize(maxSize) || isRelativeSize(asText(maxSize) ?? '')) &&
    grow !== false &&
    (filesystem === undefined ||
      (isRecord(filesystem) && Object.keys(filesystem).join() === 'type' && (type === 'xfs' || type === 'ext4')));
  if (!isKnown) return undefined;
  const isExact = minSize !== undefined && minSize === maxSize;
  return withoutUnsetKeys({
    disk: match === undefined ? undefined : match === 'system_disk' ? 'system' : { match },
    size: isExact ? minSize : undefined,
    minSize: isExact ? undefined : minSize,
    maxSize: isExact ? undefined : maxSize,
    grow: grow === true ? true : undefined,
    filesystem: type,
    encryption: isRecord(encryption) && Object.keys(encryption).length > 0 ? encryption : undefined,
  });
}

const UNITS = [
  ['TiB', 1n << 40n],
  ['GiB', 1n << 30n],
  ['MiB', 1n << 20n],
  ['TB', 10n ** 12n],
  ['GB', 10n ** 9n],
  ['MB', 10n ** 6n],
] as const;

/** True if rendering would write the size the same way: in the largest unit that divides it. */
function isCanonicalSize(written: unknown): boolean {
  if (written === undefined) return true;
  const bytes = parseSize(asText(written) ?? '');
  if (bytes === undefined || bytes <= 0n) return false;
  const unit = UNITS.find(([, size]) => bytes % size === 0n);
  return unit !== undefined && `${bytes / unit[1]}${unit[0]}` === written;
}
