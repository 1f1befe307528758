/** Reports a node whose Kubernetes or etcd address differs from the file's, such as the DHCP lease of a second network card. */
import { configOf } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { otherAddressProblem, staticAddresses } from '../../spec/lint/second-address.ts';
import { wantedIp, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { ipOf } from '../../talos/effective/links.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { handoverOf } from '../../observe/facts/node-moves.ts';

/** Reports a node that uses an unexpected address. Skips static addresses from the cluster file, since `ichor check` reports those. */
export function usedAddressFindings(cluster: Cluster, node: NodeSpec, observed: NodeObservation): readonly Finding[] {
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

  const isUnwritten = (ip: string): boolean => !staticAddresses(config).includes(ip);
  const problem = otherAddressProblem(node, config, {
    kubelet: byNode.filter(isUnwritten),
    etcd: byEtcd.filter(isUnwritten),
  });

  return problem === undefined ? [] : [findingAboutNode(node, problem)];
}
