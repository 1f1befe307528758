/** The Image Factory API that Ichor uses, apart from file downloads. */
import type { Schematic } from '../../talos/schematic/schematic.ts';

export interface ImageFactory {
  /** The base URL, without a trailing slash. */
  readonly base: string;
  /** Returns the id (current or legacy) under which the factory knows the schematic, or undefined if it was never submitted. */
  find(schematic: Schematic | string, signal?: AbortSignal): Promise<string | undefined>;
  /** Makes sure that the factory knows the schematic; posts it only when it does not. Refusals are `invalid-input`. */
  submit(schematic: Schematic | string, signal?: AbortSignal): Promise<SubmittedSchematic>;
  /** Fetches a schematic's canonical YAML. Undefined if the factory does not know the id. */
  read(id: string, signal?: AbortSignal): Promise<string | undefined>;
  /**
   * Waits until the factory has built an installer such as `factory.talos.dev/metal-installer/ID:v1.13.9`. Throws `not-found` if it is
   * unknown, and `invalid-input` if the factory refuses to build it.
   */
  buildInstaller(reference: string, signal?: AbortSignal): Promise<void>;
  /** Talos versions with `v`, pre-releases among them, in the factory's order. */
  versions(signal?: AbortSignal): Promise<readonly string[]>;
  extensions(talos: string, signal?: AbortSignal): Promise<readonly OfficialExtension[]>;
  overlays(talos: string, signal?: AbortSignal): Promise<readonly OfficialOverlay[]>;
}

export interface SubmittedSchematic {
  /** The id that this factory uses: the current or the legacy one. */
  readonly id: string;
  readonly wasKnown: boolean;
}

export interface OfficialExtension {
  /** `siderolabs/amdgpu`. */
  readonly name: string;
  readonly ref: string;
  readonly digest: string;
  readonly author?: string;
  readonly description?: string;
}

export interface OfficialOverlay {
  readonly name: string;
  readonly image: string;
  readonly ref: string;
  readonly digest: string;
}
