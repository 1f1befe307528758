/**
 * Keeps `machine.kubelet.extraMounts` working on Talos 1.14. No document replaces that field, and Talos refuses it beside the KubeletConfig
 * that every generated config has.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import type { Patch } from './model.ts';
import { patchedValues } from './patched.ts';

/** The second patch restores what the deleted document had switched on. */
const LEGACY_KUBELET = [
  'apiVersion: v1alpha1\nkind: KubeletConfig\n$patch: delete\n',
  'machine:\n  kubelet:\n    defaultRuntimeSeccompProfileEnabled: true\n    disableManifestsDirectory: true\n',
];

/** Changes nothing if the user's patches deal with KubeletConfig themselves. */
export function withLegacyKubelet(patches: readonly Patch[], talos: string): readonly Patch[] {
  const mounting = mountingPatch(patches, talos);
  if (mounting === undefined || patchedValues({ patches }).some(({ kind }) => kind === 'KubeletConfig')) return patches;
  return [...LEGACY_KUBELET.map((text) => ({ text, origin: mounting.origin })), ...patches];
}

/** The last patch with mounts, on a Talos that has KubeletConfig. */
export function mountingPatch(patches: readonly Patch[], talos: string): Patch | undefined {
  if (!isAtLeastMinor(talos, '1.14')) return undefined;
  return patches.findLast((patch) =>
    patchedValues({ patches: [patch] }).some(({ keys }) => keys.join('.').startsWith('machine.kubelet.extraMounts.')),
  );
}
