/**
 * Keeps `machine.kubelet.extraMounts` working on Talos 1.14. No document replaces that field, and Talos refuses it beside the KubeletConfig
 * that every generated config has.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import type { Cluster, NodeSpec, Patch } from './model.ts';
import { featuresOf } from './node-features.ts';
import { patchedValues } from './patched.ts';

/** The second patch restores what the deleted document had switched on. */
const LEGACY_KUBELET = [
  'apiVersion: v1alpha1\nkind: KubeletConfig\n$patch: delete\n',
  'machine:\n  kubelet:\n    defaultRuntimeSeccompProfileEnabled: true\n    disableManifestsDirectory: true\n',
];

/** Gives `machine.kubelet` to a node whose patches or features have mounts. Changes nothing if its patches deal with KubeletConfig themselves. */
export function withLegacyKubelet(cluster: Cluster, node: NodeSpec): NodeSpec {
  const { patches, talos } = node;
  const origin = mountingPatch(patches, talos)?.origin ?? mountingFeature(cluster, node);
  if (origin === undefined || patchedValues(node).some(({ kind }) => kind === 'KubeletConfig')) return node;
  return { ...node, patches: [...LEGACY_KUBELET.map((text) => ({ text, origin })), ...patches] };
}

function mountingFeature(cluster: Cluster, node: NodeSpec): Patch['origin'] | undefined {
  if (!isAtLeastMinor(node.talos, '1.14')) return undefined;
  const found = featuresOf(cluster, node).find(({ definition, use }) => definition.mountsIntoKubelet?.(use));
  return found && (cluster.originOf(['features', found.feature.name]) ?? node.origin);
}

/** The last patch with mounts, on a Talos that has KubeletConfig. */
export function mountingPatch(patches: readonly Patch[], talos: string): Patch | undefined {
  if (!isAtLeastMinor(talos, '1.14')) return undefined;
  return patches.findLast((patch) =>
    patchedValues({ patches: [patch] }).some(({ keys }) => keys.join('.').startsWith('machine.kubelet.extraMounts.')),
  );
}
