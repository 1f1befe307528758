/**
 * Says when a control plane cannot find etcd. Talos looks for the members among those that discovery lists, at the endpoint's address, and among
 * those that the Kubernetes API at the endpoint names (internal/pkg/etcd/endpoints.go).
 */
import { knownIpsIn } from '../../observe/facts/known-ips.ts';
import { isVoter } from '../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { controlPlaneAtEndpoint } from '../../spec/etcd-starter.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

type Input = Pick<PlanInput, 'cluster' | 'observation' | 'rendered'>;

/**
 * The one control plane through which a node with this config can find etcd. Undefined if there may be another way, such as discovery, or a load
 * balancer on another port of that machine.
 */
export function onlyWayToEtcd({ cluster, observation }: Input, config: string): NodeSpec | undefined {
  const atEndpoint = controlPlaneAtEndpoint(cluster, knownIpsIn(observation));
  if (atEndpoint === undefined) return undefined;

  const { discovery, kubernetes } = effectiveConfig(configValues(config) ?? []);
  const isDirect = kubernetes.endpoint === cluster.endpoint.url && kubernetes.apiPort === cluster.endpoint.port;

  return isDirect && !discovery ? atEndpoint : undefined;
}

export function moveEndpointHint(member: string): string {
  return `Set \`endpoint\` to the address of ${member} until all have joined, and run \`ichor apply\`.`;
}

/** Errors for the control planes that can never join: etcd runs, but not on the only machine where they look for it. */
export function emptyEndpointFindings(input: Input): readonly Finding[] {
  const { cluster, observation, rendered } = input;
  const voter = observation.nodes.find(isVoter);
  if (voter === undefined) return [];

  const lacksEtcd = ({ name }: NodeSpec): boolean => isWithoutEtcd(nodeIn(observation, name));

  return controlPlanes(cluster)
    .filter(lacksEtcd)
    .flatMap((node) => {
      const way = onlyWayToEtcd(input, rendered.get(node.name)?.config ?? '');
      if (way === undefined || !lacksEtcd(way)) return [];

      const place = way === node ? 'its own address' : `${way.name} and has no etcd`;
      return findingAboutNode(node, {
        ...byRule('endpoint-without-etcd'),
        message: `${node.name} cannot join etcd. Without discovery, it looks for the members only at the endpoint ${cluster.endpoint.host}, which is ${place}`,
        hint: moveEndpointHint(voter.node),
      });
    });
}

/** False if in doubt: a silent machine may be a member, and one whose config differs from the file may still find the others. */
function isWithoutEtcd(seen: NodeObservation | undefined): boolean {
  if (seen === undefined) return false;

  const { reached, facts } = seen;
  if (reached.kind === 'unreachable') return valueOf(facts.virtualMachine)?.kind === 'absent';
  if (valueOf(facts.etcd)?.kind !== 'none') return false;

  return reached.kind === 'maintenance' || valueOf(facts.config)?.differences.length === 0;
}
