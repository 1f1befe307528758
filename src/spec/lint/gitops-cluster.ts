/** Checks that the GitOps tool can run in this cluster. Findings are only warnings, because a running tool may have been adapted in Git. */
import { byRule } from '../../reference/rules/rules.ts';
import { mapAt, valueAt } from '../../talos/effective/accessors.ts';
import type { Finding } from '../finding.ts';
import { gitOpsOf } from '../gitops.ts';
import { controlPlanes, type NodeSpec } from '../model.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const gitOpsClusterRule: ConfigRule = { name: 'the GitOps tool can work in this cluster', check };

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const wants = flux ?? argocd;
  if (wants === undefined) return [];
  const [key, tool] = flux === undefined ? ['argocd', 'Argo CD'] : ['flux', 'Flux'];
  const findings: Finding[] = [];
  const warn = (message: string, hint: string): void =>
    void findings.push(findingAt(cluster, { ...byRule('gitops-cluster'), message, hint }, ['gitops', key]));
  const [plane] = controlPlanes(cluster);
  const kubernetes = plane && cluster.configOf(plane)?.kubernetes;
  const { domain } = kubernetes ?? cluster.network;
  const isPublished = wants.manifests === undefined;
  if (flux !== undefined && isPublished && domain !== 'cluster.local')
    warn(
      `Flux's published manifest addresses its services under cluster.local, but this cluster's domain is ${domain}: no controller can fetch a source`,
      `Save the output of \`flux install --export --cluster-domain ${domain}\` to a file, and list it in \`gitops.flux.manifests\`.`,
    );
  if (/^(?:HEAD|refs\/.*|[0-9a-f]{40})$/.test(flux?.revision ?? ''))
    warn(
      `Flux treats \`revision\` as a branch name, but ${flux?.revision} is not a branch`,
      'Name a branch, such as main.',
    );
  if (kubernetes?.coreDns === false)
    warn(
      `CoreDNS is switched off, and ${tool} needs the cluster's DNS before it can install anything from Git`,
      'Leave CoreDNS on, or install your own DNS with an inline manifest.',
    );
  const values = argocd?.values ?? {};
  if (!isPublished || JSON.stringify(values).includes('"tolerations"')) return findings;
  const schedulableCount = cluster.nodes.filter((node) => isSchedulable(cluster, node)).length;
  const redis = mapAt(values, 'redis-ha');
  const replicas = Number(redis['replicas'] ?? 3);
  if (schedulableCount === 0)
    warn(
      `every node has a taint, and the pods of ${tool} tolerate none: they stay Pending`,
      'Add a worker without taints, or write `scheduling: true`.',
    );
  else if (redis['enabled'] === true && valueAt(redis, 'hardAntiAffinity') !== false && schedulableCount < replicas)
    warn(
      `\`redis-ha\` runs ${replicas} pods on separate nodes, but only ${schedulableCount} of the nodes can run them: the others stay Pending`,
      'Leave `redis-ha` off, or add nodes.',
    );
  return findings;
}

function isSchedulable(cluster: ConfiguredCluster, node: NodeSpec): boolean {
  const isTainted = Object.values(node.taints).some(({ effect }) => effect !== 'PreferNoSchedule');
  return !isTainted && (node.role === 'worker' || cluster.configOf(node)?.kubernetes.taintsControlPlane !== true);
}
