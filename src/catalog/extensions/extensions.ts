/** Looks up extensions by name for one Talos version. The result is exact, renamed, unavailable or unknown. Partial names never match. */
import { nearestSeveral } from '../nearest.ts';
import { compareVersions, isAtLeastMinor, minorOf, tagOf } from '../version.ts';
import { DEVICE_EXTENSIONS } from './devices.ts';
import type { Extension } from './extension.ts';
import { STORAGE_EXTENSIONS } from './gpus-and-storage.ts';
import { NETWORK_EXTENSIONS } from './networks.ts';
import { RUNTIME_EXTENSIONS } from './runtimes.ts';

export const EXTENSIONS: readonly Extension[] = [
  ...RUNTIME_EXTENSIONS,
  ...DEVICE_EXTENSIONS,
  ...NETWORK_EXTENSIONS,
  ...STORAGE_EXTENSIONS,
];

const BY_NAME: ReadonlyMap<string, Extension> = new Map(EXTENSIONS.map((extension) => [extension.name, extension]));

/** Former names. The Image Factory accepts all but the last, but they give different schematic ids. */
const RENAMED: Readonly<Record<string, string>> = {
  'amdgpu-firmware': 'amdgpu',
  'i915-ucode': 'i915',
  'v4l-uvc': 'v4l-uvc-drivers',
  'usb-modem': 'usb-modem-drivers',
  gasket: 'gasket-driver',
  'talos-vmtoolsd': 'vmtoolsd-guest-agent',
  'xe-guest-utilities': 'xen-guest-agent',
  'nonfree-kmod-nvidia': 'nonfree-kmod-nvidia-lts',
  'nvidia-open-gpu-kernel-modules': 'nvidia-open-gpu-kernel-modules-lts',
  'nvidia-container-toolkit': 'nvidia-container-toolkit-lts',
  'nvidia-fabricmanager': 'nvidia-fabricmanager-lts',
};

/** Common wrong names that never existed, with suggestions. */
const SUGGESTIONS_BY_WRONG_NAME: Readonly<Record<string, readonly string[]>> = {
  nvidia: [
    'nvidia-open-gpu-kernel-modules-production',
    'nvidia-container-toolkit-production',
    'nvidia-open-gpu-kernel-modules-lts',
    'nvidia-container-toolkit-lts',
    'nonfree-kmod-nvidia-lts',
  ],
  iscsi: ['iscsi-tools'],
  nfs: ['nfs-utils', 'nfsd'],
  'intel-gpu': ['i915', 'xe'],
  realtek: ['realtek-firmware'],
  'qemu-agent': ['qemu-guest-agent'],
  'amd-gpu': ['amdgpu'],
  'util-linux': ['util-linux-tools'],
  coral: ['gasket-driver'],
};

export type ExtensionLookup =
  | { readonly kind: 'exact'; readonly extension: Extension }
  /** The user wrote a former name of `extension`. `notice` explains the rename and its effect on the schematic id. */
  | { readonly kind: 'renamed'; readonly from: string; readonly extension: Extension; readonly notice: string }
  /** The extension exists, but not in this Talos version. */
  | { readonly kind: 'unavailable'; readonly extension: Extension }
  | { readonly kind: 'unknown'; readonly name: string; readonly nearest: readonly string[] };

/** Looks up an extension, with or without the `siderolabs/` prefix. If the Image Factory's list differs from the catalogue, the factory is right. */
export function findExtension(name: string, talos: string): ExtensionLookup {
  const short = shortName(name);
  const extension = BY_NAME.get(short);
  if (extension !== undefined) return checkAvailability(extension, talos);

  const renamed = RENAMED[short];
  const target = renamed === undefined ? undefined : BY_NAME.get(renamed);
  if (target?.until !== undefined && !isPublished(target, talos)) return { kind: 'unavailable', extension: target };

  if (target !== undefined) {
    const notice = `${short} is now ${target.name}; the schematic id depends on which name you use`;
    return { kind: 'renamed', from: short, extension: target, notice };
  }

  return {
    kind: 'unknown',
    name: short,
    nearest: SUGGESTIONS_BY_WRONG_NAME[short] ?? nearestSeveral(short, availableNames(talos), 3),
  };
}

/** Strips the `siderolabs/` prefix from an extension name. */
export function shortName(name: string): string {
  return name.startsWith('siderolabs/') ? name.slice('siderolabs/'.length) : name;
}

/** All extensions in the catalogue for a Talos version. */
export function extensionsOf(talos: string): readonly Extension[] {
  return EXTENSIONS.filter((extension) => isPublished(extension, talos));
}

/** Explains an inexact lookup in one sentence. Undefined for an exact match. */
export function describeLookup(lookup: ExtensionLookup, talos: string): string | undefined {
  switch (lookup.kind) {
    case 'exact':
      return undefined;
    case 'renamed':
      return lookup.notice;
    case 'unavailable':
      return `${lookup.extension.name} is in ${releasesWith(lookup.extension)}, not in ${tagOf(talos)}`;
    case 'unknown':
      return `${lookup.name} is not an official extension${lookup.nearest.length === 0 ? '' : `; did you mean ${lookup.nearest.join(' or ')}?`}`;
  }
}

function checkAvailability(extension: Extension, talos: string): ExtensionLookup {
  return { kind: isPublished(extension, talos) ? 'exact' : 'unavailable', extension };
}

function isPublished({ since, until }: Extension, talos: string): boolean {
  const hasCome = since === minorOf(since) ? isAtLeastMinor(talos, since) : compareVersions(talos, since) >= 0;
  return hasCome && (until === undefined || !isAtLeastMinor(talos, until));
}

/** For example "Talos 1.14 and later". */
export function releasesWith({ since, until }: Extension): string {
  return until === undefined ? `Talos ${since} and later` : `Talos before ${until}`;
}

function availableNames(talos: string): readonly string[] {
  return extensionsOf(talos).map((extension) => extension.name);
}
