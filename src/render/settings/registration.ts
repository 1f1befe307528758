/** Labels, annotations and taints that the node registers with in Kubernetes. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { NodeSpec, Taint } from '../../spec/model.ts';
import { compact, talosDocument, type Fragment, type Setting } from '../setting.ts';

export function registrationSetting(node: NodeSpec, minor: TalosMinor): Setting {
  const from = ['nodes', node.name];
  const labels = presentOrUndefined(node.labels);
  const annotations = presentOrUndefined(node.annotations);
  const taints = presentOrUndefined(
    Object.fromEntries(Object.entries(node.taints).map(([key, taint]) => [key, taintText(taint)])),
  );
  if (isAtLeastMinor(minor, '1.14')) {
    const isEmpty = labels === undefined && annotations === undefined && taints === undefined;
    return {
      from,
      fragments: isEmpty ? [] : [talosDocument('KubeNodeConfig', compact({ labels, annotations, taints }))],
    };
  }

  const isWorker = node.role === 'worker';
  // A worker may not change its taints after registration, and a rejected update also blocks its labels and cordon. So workers get their
  // taints through the kubelet's `registerWithTaints`.
  const machine = compact({
    nodeLabels: labels,
    nodeAnnotations: annotations,
    ...(isWorker ? { kubelet: kubeletTaintConfig(node) } : { nodeTaints: taints }),
  });

  // Use a single fragment: a patch may contain only one v1alpha1 document.
  return { from, fragments: Object.keys(machine).length > 0 ? [{ machine }] : [] };
}

function kubeletTaintConfig({ taints }: NodeSpec): Fragment | undefined {
  const registerWithTaints = Object.entries(taints).map(([key, taint]) => compact({ key, ...taint }));
  return registerWithTaints.length === 0 ? undefined : { extraConfig: { registerWithTaints } };
}

/** `value:effect`, or the effect alone, as Talos writes taints. */
function taintText(taint: Taint): string {
  return taint.value === undefined ? taint.effect : `${taint.value}:${taint.effect}`;
}

function presentOrUndefined<T>(map: Readonly<Record<string, T>>): Readonly<Record<string, T>> | undefined {
  return Object.keys(map).length === 0 ? undefined : map;
}
