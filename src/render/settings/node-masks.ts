/** From Talos 1.14 on, every node checks the pod subnets against the masks of KubeNetworkConfig, whatever the controller manager's arguments say. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { patchedValues } from '../../spec/patched.ts';
import { neededNodeMasks } from '../../talos/migrate/node-masks.ts';
import { talosDocument, type Setting } from '../setting.ts';

/** A worker needs the masks too, although the arguments may be in a patch for control planes. */
export function nodeMaskSetting(cluster: Cluster, node: NodeSpec, minor: TalosMinor): Setting {
  const from = ['network', 'pods'];
  if (!isAtLeastMinor(minor, '1.14')) return { from, fragments: [] };

  const plane = node.role === 'controlplane' ? node : cluster.nodes.find(({ role }) => role === 'controlplane');
  const args = patchedValues(plane ?? node).flatMap(({ keys, text }) =>
    keys.at(-2) === 'extraArgs' ? [[keys.at(-1), text]] : [],
  );
  const patched = node.patches
    .map((patch) => patchedValues({ patches: [patch] }).filter(({ keys }) => keys.at(-1) === 'podSubnets'))
    .findLast(({ length }) => length > 0);
  const masks = neededNodeMasks(patched?.map(({ text }) => text) ?? cluster.network.pods, Object.fromEntries(args));

  return { from, fragments: Object.keys(masks).length === 0 ? [] : [talosDocument('KubeNetworkConfig', masks)] };
}
