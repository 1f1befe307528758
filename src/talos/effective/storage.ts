/** The install disk and volumes of a machine config. */
import type { ConfigDocuments } from './documents.ts';
import type { ConfigRecord } from './accessors.ts';
import { isRecord, mapAt, textAt, valueAt } from './accessors.ts';

/** How the config selects the install disk. Source: `Install` in `v1alpha1_sequencer_tasks.go`; since 1.14 `runtime/unattended_install.go`. */
export type InstallTarget =
  /** A device, or a link to one. */
  | { readonly kind: 'path'; readonly path: string }
  /** A CEL expression that tests the variable `disk`. */
  | { readonly kind: 'expression'; readonly match: string }
  /** The fields of `machine.install.diskSelector`. */
  | { readonly kind: 'selector'; readonly selector: Readonly<Record<string, string>> }
  | { readonly kind: 'none' };

export interface EffectiveVolume {
  readonly kind: (typeof VOLUME_KINDS)[number];
  readonly name: string;
  /** The CEL expression that selects the volume's disk. */
  readonly match?: string;
  /** The size as written: absolute or relative. */
  readonly maxSize?: string;
  readonly type: 'partition' | 'disk' | 'directory';
  /** The type is one of a newer Talos. */
  readonly hasUnknownType?: true;
}

const VOLUME_KINDS = ['UserVolumeConfig', 'RawVolumeConfig', 'SwapVolumeConfig', 'VolumeConfig'] as const;

export function installTarget({ legacy, has, one }: Pick<ConfigDocuments, 'legacy' | 'has' | 'one'>): InstallTarget {
  if (has('UnattendedInstallConfig')) {
    const match = textAt(one('UnattendedInstallConfig'), 'provisioning', 'diskSelector', 'match') ?? '';
    return match === '' ? { kind: 'none' } : { kind: 'expression', match };
  }

  const { disk, diskSelector } = mapAt(legacy, 'machine', 'install');
  if (isRecord(diskSelector)) return { kind: 'selector', selector: selectorOf(diskSelector) };

  return typeof disk === 'string' && disk !== '' ? { kind: 'path', path: disk } : { kind: 'none' };
}

/** Keeps the non-empty selector fields, as strings. */
function selectorOf(written: ConfigRecord): Readonly<Record<string, string>> {
  const texts = Object.entries(written).flatMap(([key, value]) =>
    value === null || value === '' ? [] : [[key, String(value)] as const],
  );
  return Object.fromEntries(texts);
}

export function installerOf({ legacy, one }: Pick<ConfigDocuments, 'legacy' | 'one'>): string | undefined {
  return textAt(legacy, 'machine', 'install', 'image') ?? textAt(one('UnattendedInstallConfig'), 'installer', 'image');
}

export function effectiveVolumes({ all }: Pick<ConfigDocuments, 'all'>): readonly EffectiveVolume[] {
  return VOLUME_KINDS.flatMap((kind) => all(kind).map((document) => volumeOf(kind, document)));
}

function volumeOf(kind: EffectiveVolume['kind'], document: ConfigRecord): EffectiveVolume {
  const match = textAt(document, 'provisioning', 'diskSelector', 'match');
  const maxSize = valueAt(document, 'provisioning', 'maxSize');
  const type = textAt(document, 'volumeType');

  return {
    kind,
    name: textAt(document, 'name') ?? '',
    match: match !== undefined && match !== '' ? match : undefined,
    maxSize: maxSize !== undefined && maxSize !== null && maxSize !== '' ? String(maxSize) : undefined,
    type: type === 'disk' || type === 'directory' ? type : 'partition',
    hasUnknownType: type !== undefined && !['', 'partition', 'disk', 'directory'].includes(type) ? true : undefined,
  };
}

/** Terms that every disk meets on which Talos can be installed. */
const OPEN_TERMS = new Set(['true', 'disk.transport != ""', '!disk.readonly', '!disk.cdrom']);

/** True for an empty selector, and for the expression that it stands for. */
export function matchesAnyDisk(target: InstallTarget): boolean {
  if (target.kind === 'expression') return target.match.split('&&').every((term) => OPEN_TERMS.has(term.trim()));
  return target.kind === 'selector' && Object.keys(target.selector).length === 0;
}
