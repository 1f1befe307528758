/** What a rendered config asks of a machine's disks. */
import { parseSize } from '../../spec/size.ts';
import { diskPathExpression } from '../../talos/disk-path.ts';
import type { InstallTarget } from '../../talos/effective/storage.ts';
import { desiredVolumes, type DesiredVolume } from '../machine/config-volumes.ts';
import { LINUX_FILESYSTEM, type Partition } from '../machine/disk-content.ts';
import { volumeFields } from '../machine/disk-expression.ts';
import { selectorExpression } from '../machine/disk-selector.ts';
import { listAt, textAt, type Tree } from '../machine/tree.ts';
import { changedTexts, equals } from './arrange.ts';
import { witnesses } from './witness.ts';

export const GIB = 2 ** 30;

export interface DiskNeed {
  /** The selector as the config has it. */
  readonly selector: string;
  /** A CEL expression over `disk` and `system_disk`. */
  readonly match: string;
  /** `rest` is a partition that leaves no room after it. */
  readonly use: 'install' | 'partition' | 'rest' | 'whole' | 'existing';
  readonly minBytes: number;
  readonly wantedBytes: number;
  readonly isEphemeral?: boolean;
  /** The position of a volume's document in the config. */
  readonly documentIndex?: number;
  /** The partition that an existing volume selects. */
  readonly partition?: Partition;
}

const DEFAULT_VOLUME_BYTES = 100 * GIB;
/** Room for Talos' own partitions. */
const SYSTEM_BYTES = 3 * GIB;

/** The install disk comes first, and the volumes in Talos' order of provisioning. */
export function diskNeeds(install: InstallTarget, documents: readonly Tree[]): readonly DiskNeed[] {
  const selector = installExpression(install);
  const legacyDisks = documents
    .flatMap((document) => listAt(document, 'machine', 'disks'))
    .map((disk): DiskNeed => {
      const match = diskPathExpression(textAt(disk, 'device') ?? '');
      const sizes = listAt(disk, 'partitions').map((one) => Number(parseSize(textAt(one, 'size') ?? '') ?? 0));
      const minBytes = sizes.reduce((sum, size) => sum + size, 0);
      return { selector: match, match, use: 'whole', minBytes, wantedBytes: minBytes + DEFAULT_VOLUME_BYTES };
    });
  const volumes = desiredVolumes(documents).filter(({ id, type }) => id !== 'STATE' && type !== 'directory');
  const ids = documents.map((document) => desiredVolumes([document]).map(({ id }) => id));

  return [
    // While Talos looks for the install disk, no disk is the system disk.
    { selector, match: withSystemDisk(selector, false), use: 'install', minBytes: SYSTEM_BYTES, wantedBytes: 0 },
    ...legacyDisks,
    ...volumes.map((volume) => ({
      ...(volume.label === 'existing-volume' ? existingNeed(volume) : volumeNeed(volume)),
      documentIndex: ids.findIndex((own) => own.includes(volume.id)),
    })),
  ];
}

/** Replaces the variable `system_disk` by its value. */
export function withSystemDisk(match: string, isSystemDisk: boolean): string {
  return match.replaceAll(/"[^"]*"|'[^']*'|\bsystem_disk\b/g, (word) =>
    word === 'system_disk' ? String(isSystemDisk) : word,
  );
}

function installExpression(install: InstallTarget): string {
  switch (install.kind) {
    case 'none':
      return 'true';
    case 'path':
      return diskPathExpression(install.path);
    case 'expression':
      return install.match;
    case 'selector':
      return selectorExpression(install.selector);
  }
}

function volumeNeed({ id, match, type, minBytes, maxSize }: DesiredVolume): DiskNeed {
  const need = { selector: match, match, isEphemeral: id === 'EPHEMERAL' };
  if (maxSize?.kind === 'bytes') return { ...need, use: 'partition', minBytes, wantedBytes: maxSize.bytes };

  const bytes = Math.max(minBytes, DEFAULT_VOLUME_BYTES);
  if (maxSize?.kind === 'all-but') return { ...need, use: 'partition', minBytes, wantedBytes: bytes + maxSize.bytes };
  if (maxSize !== undefined && maxSize.percent < 100)
    return { ...need, use: 'partition', minBytes, wantedBytes: (bytes * 100) / Math.max(maxSize.percent, 1) };

  return { ...need, use: type === 'disk' ? 'whole' : 'rest', minBytes, wantedBytes: bytes };
}

const PARTITION_TEXTS = {
  'volume.name': 'content',
  'volume.label': 'filesystemLabel',
  'volume.uuid': 'filesystemUuid',
  'volume.partition_label': 'label',
  'volume.partition_uuid': 'uuid',
  'volume.partition_type': 'type',
} as const;

/** Splits a volume selector into a partition, and a selector of the disk that holds it. */
function existingNeed({ match: selector }: DesiredVolume): DiskNeed {
  const plain: Partition = {
    index: 0,
    offset: 0,
    size: DEFAULT_VOLUME_BYTES,
    label: '',
    uuid: '',
    content: 'xfs',
    type: LINUX_FILESYSTEM,
  };

  // No selector asks for this disk as it is, so each of its demands shows as a change.
  const base = volumeFields({ name: '', sizeBytes: 0, transport: 'iscsi' }, plain);
  const [changes = {}] = witnesses([{ match: selector, isTrue: true }], base);
  const [, parent, index = 0] = /^(.+?)p?(\d+)$/.exec(String(changes['volume.dev_path'] ?? '')) ?? [];
  const partition = {
    ...plain,
    ...changedTexts(changes, PARTITION_TEXTS),
    index: Number(changes['volume.partition_index'] ?? index),
    size: Number(changes['volume.size'] ?? plain.size),
  };
  const terms = Object.entries(changes).flatMap(([field, value]) => {
    if (field === 'volume.parent_dev_path') return equals('disk.dev_path', String(value));
    if (field === 'volume.parent') return equals('disk.dev_path', `/dev/${String(value)}`);
    if (!field.startsWith('disk.')) return [];
    if (typeof value === 'object') return value.map((item) => `${JSON.stringify(item)} in ${field}`);
    return typeof value === 'string' ? equals(field, value) : `${field} == ${value}`;
  });
  const match = ['!system_disk', ...terms, ...(parent === undefined ? [] : [equals('disk.dev_path', parent)])].join(
    ' && ',
  );

  return { selector, match, use: 'existing', minBytes: partition.size, wantedBytes: partition.size, partition };
}
