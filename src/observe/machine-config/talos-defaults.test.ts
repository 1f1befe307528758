import { expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { bundle } from '../../../test/support/talhelper-import.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { renderAll } from './render-nodes.ts';
import { settingDifferences } from './diff.ts';
import { defaultsOf } from './talos-defaults.ts';

/** The differences between a node and its wanted config that come from Talos' defaults, not from the cluster file. */
function defaultsAmong(cluster: Cluster, node: NodeSpec, edit: (config: string) => string): readonly string[] {
  const wanted = renderAll(cluster, { bundle, features: [] }).get(node.name)?.config ?? '';
  const isDefault = defaultsOf(node)(wanted);
  return settingDifferences(edit(wanted), wanted)
    .filter(({ place, change }) => change !== 'removed' && isDefault(place))
    .map(({ path, change }) => `${change} ${path}`);
}

test.each(['v1.11.6', 'v1.13.9'])("the defaults of Talos %s are distinguished from the file's settings", (talos) => {
  const cluster = smallCluster({ controlPlanes: 1, nodes: { 'cp-1': { talos } } });
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error('there is a node');

  const edit = (config: string): string =>
    config
      .replace('10.244.0.0/16', '10.42.0.0/16')
      .replace('defaultRuntimeSeccompProfileEnabled: true', 'defaultRuntimeSeccompProfileEnabled: false')
      .replace(/kubelet:v[\d.]+/, 'kubelet:v1.30.0')
      .replace(`clusterName: ${cluster.name}`, 'clusterName: other');

  expect(defaultsAmong(cluster, node, edit)).toEqual([
    'changed machine.kubelet.defaultRuntimeSeccompProfileEnabled',
    'added cluster.network.podSubnets[0]',
  ]);
});

test.each([
  ['its own values, even if they are defaults', '{ defaultRuntimeSeccompProfileEnabled: true }', []],
  ['no other default', '{ extraArgs: { v: "2" } }', ['changed machine.kubelet.defaultRuntimeSeccompProfileEnabled']],
])('a patch asks for %s', (_, kubelet, defaults) => {
  const cluster = smallCluster({ controlPlanes: 1 });
  const [first] = cluster.nodes;
  if (first === undefined) throw new Error('there is a node');

  const text = `machine: { kubelet: ${kubelet} }`;
  const node = { ...first, patches: [{ text, origin: { layer: { kind: 'cluster' } } }] } as const;
  const edit = (config: string): string =>
    config.replace('defaultRuntimeSeccompProfileEnabled: true', 'defaultRuntimeSeccompProfileEnabled: false');

  expect(defaultsAmong(cluster, node, edit)).toEqual(defaults);
});
