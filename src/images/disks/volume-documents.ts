/** Reads the declared volumes from a machine config's documents, whether they came from `volumes:` in the spec or from patches. */
import { isRecord } from '../../base/record.ts';
import { parseSize } from '../../spec/size.ts';
import { configValues } from '../../talos/config-values.ts';
import { isVolumeOf, kindOfDocument, VOLUME_KINDS, volumeNameOf } from '../../talos/volume-ids.ts';
import { parseDocument } from '../../talos/settings/setting.ts';

export interface DeclaredVolume {
  /** Volume id, which is the partition label: `u-data`, `EPHEMERAL`. */
  readonly id: string;
  /** The document's name in a config diff: `UserVolumeConfig/data`. */
  readonly document: string;
  readonly kind: 'user' | 'raw' | 'swap' | 'existing' | 'system';
  readonly type: 'partition' | 'disk' | 'directory';
  /** CEL that chooses the disk; absent for EPHEMERAL on the system disk, and for volumes that need no disk. */
  readonly match?: string;
  /** The partition label that an existing volume selects, if its selector asks for nothing else. */
  readonly selectedLabel?: string;
  /** Absent if the size is unset or relative (`80%`, `-10GiB`). */
  readonly minSizeBytes?: bigint;
  readonly maxSizeBytes?: bigint;
  /** The maximum is relative, so only Talos knows whether the volume has reached it. */
  readonly hasRelativeMax?: true;
  readonly grow: boolean;
  readonly filesystem?: string;
  readonly isEncrypted: boolean;
}

/** True for a partition with one exact size, whose document does not let it grow. */
export function hasFixedSize({ type, grow, minSizeBytes, maxSizeBytes }: DeclaredVolume): boolean {
  return type === 'partition' && !grow && maxSizeBytes !== undefined && minSizeBytes === maxSizeBytes;
}

/** True for documents such as `UserVolumeConfig/data` and `VolumeConfig/EPHEMERAL`, which Talos accepts at any time without a reboot. */
export function isVolumeDocument(document: string): boolean {
  return kindOfDocument(parseDocument(document).kind) !== undefined;
}

/** Returns volumes in document order. EPHEMERAL is the only system volume included, because the others have no size limits to check. */
export function declaredVolumes(config: string): readonly DeclaredVolume[] {
  // The redacted configs of an offline plan have each document as one line of JSON.
  if (!/\bkind"?:\s*"?\w*VolumeConfig\b/.test(config)) return [];
  return (configValues(config) ?? []).flatMap((value) => (isRecord(value) ? volumeOf(value) : []));
}

type Tree = Readonly<Record<string, unknown>>;

function volumeOf(document: Tree): readonly DeclaredVolume[] {
  const kind = kindOfDocument(document['kind']);
  const own = textAt(document, 'name');
  if (kind === undefined || kind === 'external' || own === undefined) return [];
  if (kind === 'system' && own !== 'EPHEMERAL') return [];

  const provisioning = treeAt(document, 'provisioning');
  const match = textAt(treeAt(provisioning, 'diskSelector'), 'match');
  const filesystem = textAt(treeAt(document, 'filesystem'), 'type');

  return [
    {
      id: `${VOLUME_KINDS[kind].prefix}${own}`,
      document: `${VOLUME_KINDS[kind].document}/${own}`,
      kind,
      type: typeOf(document),
      match,
      selectedLabel: selectedLabelOf(document),
      ...sizeAt(provisioning, 'minSize', 'minSizeBytes'),
      ...sizeAt(provisioning, 'maxSize', 'maxSizeBytes'),
      hasRelativeMax: /^-|%$/.test(textAt(provisioning, 'maxSize') ?? '') || undefined,
      grow: provisioning['grow'] === true || (kind === 'system' && provisioning['grow'] !== false),
      // The file system that Talos uses for a user volume by default.
      filesystem: kind === 'user' ? (filesystem ?? 'xfs') : undefined,
      isEncrypted: isRecord(document['encryption']),
    },
  ];
}

function selectedLabelOf(document: Tree): string | undefined {
  const match = textAt(treeAt(treeAt(document, 'discovery'), 'volumeSelector'), 'match') ?? '';
  return /^volume\.partition_label\s*==\s*["']([^"']+)["']$/.exec(match.trim())?.[1];
}

function typeOf(document: Tree): DeclaredVolume['type'] {
  const written = document['volumeType'];
  return written === 'disk' || written === 'directory' ? written : 'partition';
}

function sizeAt<K extends string>(tree: Tree, key: string, name: K): { readonly [P in K]?: bigint } {
  const written = tree[key];
  const bytes = typeof written === 'string' || typeof written === 'number' ? parseSize(String(written)) : undefined;
  const size: { [P in K]?: bigint } = {};
  if (bytes !== undefined) size[name] = bytes;
  return size;
}

function treeAt(tree: Tree, key: string): Tree {
  const value = tree[key];
  return isRecord(value) ? value : {};
}

function textAt(tree: Tree, key: string): string | undefined {
  const value = tree[key];
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** The id of the volume that a document declares: `u-data` for `UserVolumeConfig/data`. Undefined for other documents. */
export function volumeIdOf(document: string): string | undefined {
  const { kind: written, name } = parseDocument(document);
  const kind = kindOfDocument(written);
  return kind === undefined || name === undefined ? undefined : `${VOLUME_KINDS[kind].prefix}${name}`;
}

/** Where Talos mounts a user, existing or external volume. Undefined for the other kinds. */
export function mountPathOf(id: string): string | undefined {
  return isVolumeOf(id, 'user', 'existing', 'external') ? `/var/mnt/${volumeNameOf(id)}` : undefined;
}

/** EPHEMERAL exists on every node. Without a config document, it takes all free space of the system disk. */
export function defaultEphemeral(isEncrypted: boolean): DeclaredVolume {
  return {
    id: 'EPHEMERAL',
    document: 'VolumeConfig/EPHEMERAL',
    kind: 'system',
    type: 'partition',
    grow: true,
    isEncrypted,
  };
}
