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

const SYSTEM_VOLUMES = ['EPHEMERAL', 'STATE', 'IMAGECACHE'];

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

/** Returns the volume in the cluster file's keys, or undefined if any of its settings has no key. */
function nativeVolume(volume: PlainMap, isSystem: boolean): PlainMap | undefined {
  const { name, provisioning, filesystem, encryption, ...unknown } = volume;
  if (SYSTEM_VOLUMES.includes(asText(name) ?? '') !== isSystem || Object.keys(unknown).length > 0) return undefined;

  const parts = [
    provisioningKeys(isRecord(provisioning) ? provisioning : {}, isSystem),
    filesystemKeys(filesystem),
    encryptionKeys(encryption),
  ];

  return parts.includes(undefined) ? undefined : withoutUnsetKeys(Object.assign({}, ...parts));
}

function provisioningKeys(provisioning: PlainMap, isSystem: boolean): PlainMap | undefined {
  const { diskSelector, minSize, maxSize, grow, ...unknown } = provisioning;
  const match = asText(valueAt(diskSelector, 'match'));
  if (Object.keys(unknown).length > 0 || grow === false || (!isSystem && match === undefined)) return undefined;
  if (!isCanonicalSize(minSize) || !(isCanonicalSize(maxSize) || isRelativeSize(asText(maxSize) ?? '')))
    return undefined;

  return {
    ...(match !== undefined && { disk: match === 'system_disk' ? 'system' : { match } }),
    ...(minSize === maxSize ? { size: minSize } : { minSize, maxSize }),
    ...(grow === true && { grow }),
  };
}

function filesystemKeys(filesystem: unknown): PlainMap | undefined {
  if (filesystem === undefined) return {};
  if (!isRecord(filesystem) || Object.keys(filesystem).join() !== 'type') return undefined;

  const type = asText(filesystem['type']);
  return type === 'xfs' || type === 'ext4' ? { filesystem: type } : undefined;
}

function encryptionKeys(encryption: unknown): PlainMap | undefined {
  // A volume with a passphrase must stay a patch, because only patches can replace the passphrase with a secret reference.
  if (JSON.stringify(encryption ?? null).includes('"passphrase"')) return undefined;

  return isRecord(encryption) && Object.keys(encryption).length > 0 ? { encryption } : {};
}

const UNITS = [
  ['TiB', 1n << 40n],
  ['GiB', 1n << 30n],
  ['MiB', 1n << 20n],
  ['TB', 10n ** 12n],
  ['GB', 10n ** 9n],
  ['MB', 10n ** 6n],
] as const;

/** Returns true if rendering would write the size the same way: in the largest unit that divides it. */
function isCanonicalSize(written: unknown): boolean {
  if (written === undefined) return true;
  const bytes = parseSize(asText(written) ?? '');
  if (bytes === undefined || bytes <= 0n) return false;
  const unit = UNITS.find(([, size]) => bytes % size === 0n);
  return unit !== undefined && `${bytes / unit[1]}${unit[0]}` === written;
}
