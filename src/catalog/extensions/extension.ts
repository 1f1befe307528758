/** An entry of the catalogue for one official system extension of Talos. */
import { isAtLeastMinor } from '../version.ts';

export type ExtensionCategory =
  | 'container runtime'
  | 'drm'
  | 'driver'
  | 'dvb'
  | 'example'
  | 'firmware'
  | 'guest agent'
  | 'hypervisor'
  | 'misc'
  | 'network'
  | 'nvidia'
  | 'power'
  | 'storage'
  | 'tools';

export interface Extension {
  /** Short name: `amdgpu` for `siderolabs/amdgpu`. */
  readonly name: string;
  readonly category: ExtensionCategory;
  /** core: supported by Sidero; extra: best effort; contrib: by the community, dropped from a release when it does not build. */
  readonly tier: 'core' | 'extra' | 'contrib' | 'deprecated';
  readonly purpose: string;
  /** The first Talos minor or patch release with this extension. `1.9` means 1.9 or earlier, because the catalogue starts at 1.9. */
  readonly since: string;
  /** The first Talos minor without this extension. */
  readonly until?: string;
  /** For another architecture it is published too, but without files. */
  readonly arch: 'both' | 'amd64' | 'arm64';
  /** The modules that the extension's manual lists under `machine.kernel.modules`. */
  readonly modules?: readonly string[];
  readonly modulesNote?: string;
  /** The ids of the extension's services, including the `ext-` prefix. */
  readonly services?: readonly string[];
  readonly config?: ExtensionConfig;
  readonly note?: string;
  /** From Talos `since` on, the service waits for these files under /etc (from EtcFileConfigs) and ignores ExtensionServiceConfig. */
  readonly etcFiles?: { readonly names: readonly string[]; readonly since: string };
  /** Folder in siderolabs/extensions. */
  readonly path: string;
}

/** The ExtensionServiceConfig document that the extension's service reads. */
export interface ExtensionConfig {
  /** The document's `name`. */
  readonly document: string;
  /** True if the service waits forever without the document. */
  readonly isRequired: boolean;
  readonly reads: string;
}

export function extensionSource(extension: Extension): string {
  return `https://github.com/siderolabs/extensions/tree/main/${extension.path}`;
}

/** The extension's name as written in a schematic. */
export function qualifiedName(extension: Extension): string {
  return `siderolabs/${extension.name}`;
}

/** The files under /etc for which the extension's service waits on this Talos. */
export function awaitedEtcFiles({ etcFiles }: Extension, talos: string): readonly string[] {
  return etcFiles !== undefined && isAtLeastMinor(talos, etcFiles.since) ? etcFiles.names : [];
}
