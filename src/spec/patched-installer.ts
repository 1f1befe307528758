/** Finds the installer image that a node's patches set. It ends up in the rendered config, so upgrades must use it. */
import { createPatchReader, mapAt, valueAt, type PatchFacts } from './patch-facts.ts';
import type { NodeSpec } from './model.ts';

const known = new WeakMap<NodeSpec, string | undefined>();

/** The installer that the user names, by key or by patch. Ichor does not know what such an image contains. */
export function ownInstaller(node: NodeSpec): string | undefined {
  if (!known.has(node)) known.set(node, patchedInstaller(node, createPatchReader()) ?? node.image.installer);
  return known.get(node);
}

/** Returns undefined if no patch sets an installer image. `read` is a patch reader, which parses shared patches once. */
export function patchedInstaller(node: NodeSpec, read: (node: NodeSpec) => PatchFacts): string | undefined {
  // Most patches set no installer, and parsing them all would dominate the time to plan images.
  if (!node.patches.some(({ text }) => text.includes('image') && /install/i.test(text))) return undefined;

  let found: string | undefined;
  for (const { kind, value } of read(node).documents) {
    const image =
      kind === 'UnattendedInstallConfig'
        ? mapAt(value, 'installer')['image']
        : kind === 'v1alpha1'
          ? valueAt(value, 'machine', 'install', 'image')
          : undefined;
    if (typeof image === 'string' && image !== '') found = image;
  }

  return found;
}
