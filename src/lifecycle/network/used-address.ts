/** Reports a node whose Kubernetes or etcd address differs from the file's, such as the DHCP lease of a second network card. */
import { configOf, unpinnedConfigOf } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { otherAddressProblem } from '../../spec/lint/second-address.ts';
import { mayHaveTailnet, tailnetProblem } from '../../spec/lint/tailnet-address.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { staticAddresses } from '../../spec/node-address.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { handoverOf } from '../../observe/facts/node-moves.ts';

/** Reports a node that uses an unexpected address, or will. Skips what `ichor check` reports already. */
export function usedAddressFindings(cluster: Cluster, node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  const onTailnet = unpinnedTailnetFindings(cluster, node, observed);

  return onTailnet.length > 0 ? onTailnet : otherAddressFindings(cluster, node, observed);
}

/** `ichor check` judges the config of a new node, which has the pin. A node that runs without it is still at risk. */
function unpinnedTailnetFindings(cluster: Cluster, node: NodeSpec, { facts }: NodeObservation): readonly Finding[] {
  const isAtRisk = valueOf(facts.config)?.isUnpinned === true && mayHaveTailnet(node);
  const unpinned = isAtRisk ? unpinnedConfigOf(cluster, node) : undefined;
  const problem = unpinned && tailnetProblem(cluster, node, unpinned);

  return problem === undefined ? [] : [findingAboutNode(node, problem)];
}

function otherAddressFindings(cluster: Cluster, node: NodeSpec, observed: NodeObservation): readonly Finding[] {
  const { facts } = observed;
  const own = wantedIp(node);
  const present = (valueOf(facts.addresses) ?? []).map(ipOf);
  if (own === undefined || !present.includes(own)) return [];

  const etcd = valueOf(facts.etcd);
  // A node that is moving uses its old address until it reboots.
  const leaving = handoverOf(observed)?.from;
  const others = (used: readonly string[]): readonly string[] =>
    used.filter((ip) => ip !== own && ip !== leaving && present.includes(ip));
  const byNode = others(valueOf(facts.kubernetesNode)?.internalIps.slice(0, 1) ?? []);
  const byEtcd = others(etcd?.kind === 'member' ? etcd.self.peerUrls.map(hostOfUrl) : []);

  // Call `configOf` only if needed, because it renders the node's config again.
  const config = byNode.length + byEtcd.length === 0 ? undefined : configOf(cluster, node);
  if (config === undefined) return [];

  const written = staticAddresses(config);
  if (otherAddressProblem(node, config, { kubelet: written, etcd: written }) !== undefined) return [];

  // A node that runs on another address does not get the pin.
  const unpinned = unpinnedConfigOf(cluster, node) ?? config;
  const problem = otherAddressProblem(node, unpinned, { kubelet: byNode, etcd: byEtcd });

  return problem === undefined ? [] : [findingAboutNode(node, problem)];
}
