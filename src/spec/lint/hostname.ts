/** Ichor finds a node's Kubernetes Node and etcd member by its name, so the rendered host name must agree with the file. */
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { keyAt } from './overridden-keys.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const hostnameRule: ConfigRule = {
  name: 'the host name is the name of the node',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const { name, registersWithDomain } = cluster.configOf(node)?.host ?? {};
  if (name === undefined || name === node.name) return [];

  const registered = (registersWithDomain === true ? name : name.replace(/\..*/, '')).toLowerCase();
  if (registered === node.name) return [];

  const duplicate = cluster.nodes.find((other) => other !== node && cluster.configOf(other)?.host.name === name);
  if (node.hasUnmanagedHostname === true && duplicate === undefined) return [];

  const key = keyAt(`nodes.${node.name}`, node.origin.where);
  const clash =
    duplicate === undefined ? `the node's name in ${key} is its host name` : `\`${duplicate.name}\` has it too`;
  const problem = {
    ...byRule('hostname-in-patch'),
    message: `a patch of \`${node.name}\` sets the host name ${JSON.stringify(name)}, but ${clash}`,
    hint: 'Remove the host name from the patch, or rename the node.',
    node: node.name,
  } as const;
  const config = [['machine', 'network', 'hostname'], ['hostname']];

  return [findingIn(cluster, problem, { node, config, spec: [['nodes', node.name]] })];
}
