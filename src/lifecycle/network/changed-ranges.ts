/** Keeps a node from joining with different pod or Service ranges or DNS domain, since these cannot change in a running cluster. */
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

export function rangeFindings(cluster: Cluster, observation: Observation): readonly Finding[] {
  if (observation.kubernetes.kind === 'unread') return [];
  const changes = controlPlanes(cluster).flatMap(({ name }) => {
    const seen = nodeIn(observation, name);
    const config = seen && valueOf(seen.facts.config);
    return config === undefined ? [] : [config.differences.find(changesSubnetsOrDomain)];
  });
  const [change] = changes;
  if (change === undefined || changes.includes(undefined)) return [];
  return cluster.nodes
    .filter(({ name }) => nodeIn(observation, name)?.reached.kind === 'maintenance')
    .map((node) =>
      findingAboutNode(node, {
        ...byRule('ranges-differ'),
        message: `${node.name} would join with ${change.path.replace(/^cluster\.network\.|\[\d+\]$/g, '')} settings that differ from the cluster's`,
        hint: 'Set the values of the running cluster in `network`: the plan shows them.',
      }),
    );
}

function changesSubnetsOrDomain({ document, path }: ConfigDifference): boolean {
  const prefix = document === 'v1alpha1' ? 'cluster.network.' : document === 'KubeNetworkConfig' ? '' : undefined;
  return (
    prefix !== undefined && ['podSubnets', 'serviceSubnets', 'dnsDomain'].some((key) => path.startsWith(prefix + key))
  );
}
