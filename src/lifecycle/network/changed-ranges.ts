/** Keeps a node from joining with different pod or Service ranges or DNS domain, since these cannot change in a running cluster. */
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { keysOfSetting } from '../../talos/settings/setting.ts';
import { POD_SUBNETS, SERVICE_SUBNETS, DNS_DOMAIN } from '../../talos/settings/rows/control-plane.ts';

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
        message: `${node.name} would join with ${keysOfSetting(change).at(-1)} settings that differ from the cluster's`,
        hint: 'Set the values of the running cluster in `network`: the plan shows them.',
      }),
    );
}

function changesSubnetsOrDomain(difference: ConfigDifference): boolean {
  return [POD_SUBNETS, SERVICE_SUBNETS, DNS_DOMAIN].some((setting) => setting.has(difference));
}
