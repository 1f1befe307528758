/**
 * Ichor adds `grow: true` to the document of a volume that is smaller than its exact size. That has no effect once the volume has its size,
 * so it is no difference from the file.
 */
import { declaredVolumes, hasFixedSize, type DeclaredVolume } from '../../images/disks/volume-documents.ts';
import type { SettingDifference } from './diff.ts';
import { readDocuments, writeDocuments } from './documents.ts';
import { VOLUME_MIN_SIZE, VOLUME_MAX_SIZE, VOLUME_GROWTH } from '../../talos/settings/rows/storage.ts';

/** dm-crypt opens no partition that ends within one of its sectors, which can be this large. Talos grows to the byte. */
const CRYPT_SECTOR_BYTES = 4096n;

function grownBytes({ maxSizeBytes = 0n, isEncrypted }: DeclaredVolume): bigint {
  return isEncrypted ? maxSizeBytes - (maxSizeBytes % CRYPT_SECTOR_BYTES) : maxSizeBytes;
}

/** The config in which the volumes of these documents grow to their size at the next boot. */
export function withGrow(config: string, names: readonly string[]): string {
  if (names.length === 0) return config;

  const volumes = declaredVolumes(config).filter((one) => names.includes(one.document) && hasFixedSize(one));
  const documents = readDocuments(config);

  for (const volume of volumes) {
    const { document } = documents.find(({ name }) => name === volume.document) ?? {};
    document?.setIn(['provisioning', 'grow'], true);
    if (grownBytes(volume) === volume.maxSizeBytes) continue;
    for (const key of ['minSize', 'maxSize']) document?.setIn(['provisioning', key], `${grownBytes(volume)}B`);
  }

  return writeDocuments(documents);
}

/** The documents that the node runs as `withGrow` writes them. */
export function growingDocuments(running: string, wanted: string): readonly string[] {
  const fixed = declaredVolumes(wanted).filter(hasFixedSize);
  const growing = fixed.length === 0 ? [] : declaredVolumes(running).filter(({ grow }) => grow);

  return fixed.flatMap((volume) => {
    const own = growing.find(({ document }) => document === volume.document);
    const size = grownBytes(volume);
    return own?.minSizeBytes === size && own.maxSizeBytes === size ? volume.document : [];
  });
}

export function isAddedGrow(difference: SettingDifference, growing: readonly string[]): boolean {
  const isSize = [VOLUME_GROWTH, VOLUME_MIN_SIZE, VOLUME_MAX_SIZE].some((setting) => setting.is(difference));

  return isSize && growing.includes(difference.document);
}
