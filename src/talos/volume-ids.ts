/** The ids of Talos' volumes: a prefix for the kind, and the name. A system volume, such as EPHEMERAL, has no prefix. */

export const VOLUME_KINDS = {
  user: { document: 'UserVolumeConfig', prefix: 'u-' },
  raw: { document: 'RawVolumeConfig', prefix: 'r-' },
  swap: { document: 'SwapVolumeConfig', prefix: 's-' },
  existing: { document: 'ExistingVolumeConfig', prefix: 'e-' },
  external: { document: 'ExternalVolumeConfig', prefix: 'x-' },
  system: { document: 'VolumeConfig', prefix: '' },
} as const;

export type VolumeKind = keyof typeof VOLUME_KINDS;

const KINDS = ['user', 'raw', 'swap', 'existing', 'external', 'system'] as const satisfies readonly VolumeKind[];

export function kindOfDocument(document: unknown): VolumeKind | undefined {
  return KINDS.find((kind) => VOLUME_KINDS[kind].document === document);
}

export function isVolumeOf(id: string, ...kinds: readonly VolumeKind[]): boolean {
  return kinds.includes(kindOfId(id));
}

/** True for the kinds whose partition Talos makes, with the id as its label. */
export function isProvisioned(id: string): boolean {
  return isVolumeOf(id, 'user', 'raw', 'swap');
}

/** `data` for `u-data`. */
export function volumeNameOf(id: string): string {
  return id.slice(VOLUME_KINDS[kindOfId(id)].prefix.length);
}

function kindOfId(id: string): VolumeKind {
  return KINDS.find((kind) => id.startsWith(VOLUME_KINDS[kind].prefix)) ?? 'system';
}
