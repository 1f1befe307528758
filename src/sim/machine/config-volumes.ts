/** Reads the volumes from a config's documents, as Talos' VolumeConfigController does when it builds VolumeConfigs. */
import { createHash } from 'node:crypto';
import { parseSize } from '../../spec/size.ts';
import { at, flagAt, listAt, textAt, type Tree } from './tree.ts';

export interface DesiredVolume {
  /** Volume id, which is the partition label: `EPHEMERAL`, `u-data`. */
  readonly id: string;
  readonly label: 'system-volume' | 'user-volume' | 'raw-volume' | 'swap-volume' | 'existing-volume';
  readonly wave: -1 | 0;
  readonly type: 'partition' | 'disk' | 'directory';
  /** The CEL disk selector. For `existing-volume` it selects a volume instead. */
  readonly match: string;
  readonly minBytes: number;
  readonly maxSize?: MaxSize;
  readonly grow: boolean;
  readonly filesystem: string;
  readonly isEncrypted: boolean;
  /** Digests of the volume's encryption keys. */
  readonly keys?: readonly string[];
  /** The mount point, if the volume is mounted. */
  readonly target?: string;
}

/** A size limit. Percentages (1.12+) and negative sizes (1.13+) are relative to the free space. */
export type MaxSize =
  | { readonly kind: 'bytes'; readonly bytes: number }
  | { readonly kind: 'percent'; readonly percent: number }
  | { readonly kind: 'all-but'; readonly bytes: number };

const MIB = 2 ** 20;
const STATE_SIZE = 100 * MIB;
const EPHEMERAL_MIN = 2048 * MIB;
const USER_MIN = 100 * MIB;

/** The volumes in provisioning order: by wave, then non-growing first, then smaller maximum, then id (volumes.CompareVolumeConfigs). */
export function desiredVolumes(documents: readonly Tree[]): readonly DesiredVolume[] {
  const declared = [
    state(documents),
    ephemeral(documents),
    ...documents.flatMap(promotedVolume),
    ...documents.flatMap(volumesFromDocument),
  ];
  return declared.toSorted(
    (left, right) =>
      left.wave - right.wave ||
      Number(left.grow) - Number(right.grow) ||
      byMaximum(left, right) ||
      (left.id < right.id ? -1 : 1),
  );
}

export function resolveMaxSize(desired: DesiredVolume, available: number): number {
  const { maxSize } = desired;
  if (maxSize === undefined) return available;

  const bytes =
    maxSize.kind === 'bytes'
      ? maxSize.bytes
      : maxSize.kind === 'percent'
        ? Math.floor((available * maxSize.percent) / 100)
        : available - maxSize.bytes;

  return Math.min(bytes, available);
}

function byMaximum(left: DesiredVolume, right: DesiredVolume): number {
  const [a, b] = [left, right].map(({ maxSize }) => (maxSize?.kind === 'bytes' ? maxSize.bytes : Infinity));
  return a === b ? 0 : (a ?? 0) < (b ?? 0) ? -1 : 1;
}

function state(documents: readonly Tree[]): DesiredVolume {
  const isEncrypted = documents.some((document) =>
    at(document, 'kind') === 'VolumeConfig' && textAt(document, 'name') === 'STATE'
      ? at(document, 'encryption') !== undefined
      : at(document, 'machine', 'systemDiskEncryption', 'state') !== undefined,
  );
  return {
    id: 'STATE',
    label: 'system-volume',
    wave: -1,
    type: 'partition',
    match: 'system_disk',
    minBytes: STATE_SIZE,
    maxSize: { kind: 'bytes', bytes: STATE_SIZE },
    grow: false,
    filesystem: 'xfs',
    isEncrypted,
    target: '/system/state',
  };
}

function ephemeral(documents: readonly Tree[]): DesiredVolume {
  const document = documents.findLast(
    (candidate) => at(candidate, 'kind') === 'VolumeConfig' && textAt(candidate, 'name') === 'EPHEMERAL',
  );
  return systemVolume(document, { id: 'EPHEMERAL', target: '/var', grow: true });
}

function systemVolume(
  document: Tree | undefined,
  defaults: Pick<DesiredVolume, 'id' | 'target' | 'grow'>,
): DesiredVolume {
  return {
    ...defaults,
    label: 'system-volume',
    wave: -1,
    type: 'partition',
    match: textAt(document, 'provisioning', 'diskSelector', 'match') ?? 'system_disk',
    minBytes: bytesAt(document, 'minSize') ?? EPHEMERAL_MIN,
    ...maxSizeOf(document),
    grow: flagAt(document, 'provisioning', 'grow') ?? defaults.grow,
    filesystem: 'xfs',
    ...encryptionOf(document),
  };
}

/** Since 1.14 these directories of EPHEMERAL become partitions if their document has `provisioning`. */
const PROMOTABLE: Readonly<Record<string, string>> = {
  ETCD: '/var/lib/etcd',
  CRI: '/var/lib/containerd',
  KUBELET: '/var/lib/kubelet',
  LOG: '/var/log',
};

function promotedVolume(document: Tree): readonly DesiredVolume[] {
  const id = textAt(document, 'name') ?? '';
  const target = PROMOTABLE[id];
  if (at(document, 'kind') !== 'VolumeConfig' || target === undefined || at(document, 'provisioning') === undefined)
    return [];
  return [systemVolume(document, { id, target, grow: false })];
}

const KINDS = {
  UserVolumeConfig: { prefix: 'u', label: 'user-volume', filesystem: 'xfs' },
  RawVolumeConfig: { prefix: 'r', label: 'raw-volume', filesystem: 'none' },
  SwapVolumeConfig: { prefix: 's', label: 'swap-volume', filesystem: 'swap' },
  ExistingVolumeConfig: { prefix: 'e', label: 'existing-volume', filesystem: 'none' },
} as const;

function volumesFromDocument(document: Tree): readonly DesiredVolume[] {
  const kind = Object.entries(KINDS).find(([name]) => name === at(document, 'kind'))?.[1];
  const name = textAt(document, 'name');
  if (kind === undefined || name === undefined) return [];

  const written = textAt(document, 'volumeType');
  const type = written === 'disk' || written === 'directory' ? written : 'partition';
  const isMounted = kind.prefix === 'u' || kind.prefix === 'e';
  const match =
    textAt(document, 'provisioning', 'diskSelector', 'match') ??
    textAt(document, 'discovery', 'volumeSelector', 'match') ??
    'false';

  return [
    {
      id: `${kind.prefix}-${name}`,
      label: kind.label,
      wave: 0,
      type,
      match,
      minBytes: bytesAt(document, 'minSize') ?? USER_MIN,
      ...maxSizeOf(document),
      grow: type === 'disk' || (flagAt(document, 'provisioning', 'grow') ?? false),
      filesystem: textAt(document, 'filesystem', 'type') ?? kind.filesystem,
      ...encryptionOf(document),
      target: isMounted ? `/var/mnt/${name}` : undefined,
    },
  ];
}

function encryptionOf(document: Tree | undefined): Pick<DesiredVolume, 'isEncrypted' | 'keys'> {
  if (at(document, 'encryption') === undefined) return { isEncrypted: false };
  const keys = listAt(document, 'encryption', 'keys').map((key) =>
    createHash('sha256').update(JSON.stringify(key)).digest('hex').slice(0, 16),
  );
  return { isEncrypted: true, keys };
}

function bytesAt(document: Tree | undefined, key: string): number | undefined {
  const text = textAt(document, 'provisioning', key);
  const bytes = text === undefined ? undefined : parseSize(text);
  return bytes === undefined ? undefined : Number(bytes);
}

function maxSizeOf(document: Tree | undefined): { readonly maxSize?: MaxSize } {
  const text = textAt(document, 'provisioning', 'maxSize')?.trim();
  if (text === undefined) return {};

  const isNegative = text.startsWith('-');
  const share = /^-?(\d+(?:\.\d+)?)%$/.exec(text)?.[1];
  if (share !== undefined)
    return { maxSize: { kind: 'percent', percent: isNegative ? 100 - Number(share) : Number(share) } };

  const bytes = parseSize(isNegative ? text.slice(1) : text);
  if (bytes === undefined) return {};

  return { maxSize: { kind: isNegative ? 'all-but' : 'bytes', bytes: Number(bytes) } };
}
