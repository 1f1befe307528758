/**
 * Keeps `machine.kubelet.extraMounts` working on Talos 1.14. No document replaces that field, and Talos refuses it beside the KubeletConfig
 * that every generated config has.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import { configValues } from '../talos/config-values.ts';
import { valueAt } from '../talos/effective/accessors.ts';
import type { Patch } from './model.ts';

/** The second patch restores what the deleted document had switched on. */
const LEGACY_KUBELET = [
  'apiVersion: v1alpha1\nkind: KubeletConfig\n$patch: delete\n',
  'machine:\n  kubelet:\n    defaultRuntimeSeccompProfileEnabled: true\n    disableManifestsDirectory: true\n',
];

/** Changes nothing if the user's patches deal with KubeletConfig themselves. */
export function withLegacyKubelet(patches: readonly Patch[], talos: string): readonly Patch[] {
  const mounting = patches.findLast(({ text }) => text.includes('extraMounts') && hasMounts(text));
  if (mounting === undefined || !isAtLeastMinor(talos, '1.14')) return patches;
  const documents = patches.flatMap(({ text }) => configValues(text) ?? []);
  if (documents.some((document) => valueAt(document, 'kind') === 'KubeletConfig')) return patches;
  return [...LEGACY_KUBELET.map((text) => ({ text, origin: mounting.origin })), ...patches];
}

function hasMounts(text: string): boolean {
  return (configValues(text) ?? []).some((document) => {
    const mounts = valueAt(document, 'machine', 'kubelet', 'extraMounts');
    return Array.isArray(mounts) && mounts.length > 0;
  });
}
