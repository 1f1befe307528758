/** The booted image's system extensions, and the Image Factory schematic that the image was built from. */
import * as z from 'zod';
import type { CallOptions, ResourceCalls } from '../port.ts';
import { defineKind, readAll, text, type ResourceKind } from './kind.ts';

export interface ExtensionStatus {
  readonly id: string;
  readonly image: string;
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly extraInfo: string;
}

export const extensionKind: ResourceKind<ExtensionStatus> = defineKind({
  namespace: 'runtime',
  type: 'ExtensionStatuses.runtime.talos.dev',
  schema: z.object({
    image: text,
    metadata: z.object({ name: text, version: text, description: text, extraInfo: text }),
  }),
  map: ({ image, metadata }, { id }) => ({ id, image, ...metadata }),
});

export interface BootedImage {
  /** Excludes the pseudo-extensions `schematic` and `modules.dep`. */
  readonly extensions: readonly ExtensionStatus[];
  /** Undefined if the image was not built by the Image Factory. */
  readonly schematic: { readonly id: string; readonly yaml: string } | undefined;
}

/**
 * Reads the booted image's extensions and schematic. The factory adds a pseudo-extension `schematic`, with the id as its version and (Talos
 * ≥1.11) the YAML as its extra info.
 */
export async function readBootedImage(session: ResourceCalls, options?: CallOptions): Promise<BootedImage> {
  const all = await readAll(session, extensionKind, options);
  const schematic = all.find((extension) => extension.name === 'schematic');
  return {
    extensions: all.filter((extension) => extension.name !== 'schematic' && extension.name !== 'modules.dep'),
    schematic: schematic === undefined ? undefined : { id: schematic.version, yaml: schematic.extraInfo },
  };
}
