/** Checks that the GitOps tool can run in this cluster. Findings are only warnings, because a running tool may have been adapted in Git. */
import { byRule } from '../../reference/rules/rules.ts';
import { mapAt, valueAt } from '../../talos/effective/accessors.ts';
import type { Certainty, Finding } from '../finding.ts';
import { gitOpsOf } from '../gitops.ts';
import { controlPlanes, type NodeSpec } from '../model.ts';
import { appliedTaints } from './registration.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';
import { mayHaveUnknownWorkloads } from '../../catalog/manifest-urls.ts';
import type { EffectiveKubernetes } from '../../talos/effective/kubernetes.ts';
import { gitOpsRelease } from '../bootstrap/roles.ts';
import { clusterDnsOf, isInServiceRange, type ClusterDns } from '../cluster-dns.ts';

export const gitOpsClusterRule: ConfigRule = { name: 'the GitOps tool can work in this cluster', check };

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const wants = flux ?? argocd;
  if (wants === undefined) return [];
  const [key, tool] = flux === undefined ? ['argocd', 'Argo CD'] : ['flux', 'Flux'];
  const findings: Finding[] = [];
  const warn = (message: string, hint: string, certain?: Certainty | false): void =>
    void findings.push(
      findingAt(cluster, { ...byRule('gitops-cluster'), addon: 'gitops', message, hint, ...(certain && { certain }) }, [
        'gitops',
        key,
      ]),
    );
  const [plane] = controlPlanes(cluster);
  const kubernetes = plane && cluster.configOf(plane)?.kubernetes;
  const { domain } = kubernetes ?? cluster.network;
  const isPublished = wants.manifests === undefined && gitOpsRelease(cluster) === undefined;
  // Without a repository nothing is synced, so the install succeeds.
  const syncs = wants.repo !== undefined;
  if (flux !== undefined && isPublished && domain !== 'cluster.local')
    warn(
      `Flux's published manifest addresses its services under cluster.local, but this cluster's domain is ${domain}: no controller can fetch a source`,
      `Save the output of \`flux install --export --cluster-domain ${domain}\` to a file, and list it in \`gitops.flux.manifests\`.`,
      syncs && kubernetes?.coreDns === true && 'in-new-cluster',
    );
  if (/^(?:HEAD|refs\/.*|[0-9a-f]{40})$/.test(flux?.revision ?? ''))
    warn(
      `Flux treats \`revision\` as a branch name, but ${flux?.revision} is not a branch`,
      'Name a branch, such as main.',
      syncs && 'always',
    );
  // A plan renders the chain's releases, and looks for a DNS server in them.
  const hasReleases = (cluster.bootstrap?.releases.length ?? 0) > 0 || cluster.bootstrap?.unreadable !== undefined;
  const dns = clusterDnsOf(
    kubernetes,
    cluster.nodes.flatMap((node) => cluster.configOf(node)?.kubernetes ?? []),
  );
  if (kubernetes !== undefined && !hasReleases && lacksDns(kubernetes, dns))
    warn(
      `${kubernetes.coreDns ? `no Service has ${dns.addresses.join(', ')}, the kubelet's \`clusterDNS\`` : 'CoreDNS is switched off'}, and ${tool} needs the cluster's DNS before it can install anything from Git`,
      `${kubernetes.coreDns ? 'Remove `clusterDNS`' : 'Leave CoreDNS on'}, or add your own DNS chart to \`bootstrap.releases\`.`,
      syncs && isPublished && !mayBringDns(cluster, kubernetes) && 'without-dns',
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
      'in-new-cluster',
    );
  else if (redis['enabled'] === true && valueAt(redis, 'hardAntiAffinity') !== false && schedulableCount < replicas)
    warn(
      `\`redis-ha\` runs ${replicas} pods on separate nodes, but only ${schedulableCount} of the nodes can run them: the others stay Pending`,
      'Leave `redis-ha` off, or add nodes.',
    );
  return findings;
}

/** Matches the URL or the text of a manifest that runs a DNS server. */
const RUNS_DNS = /(^https?:\/\/|\bimage"?: *)\S*(coredns|kube-dns)/;

/** An inline manifest must have the Service at an address that pods ask. Only its name tells of a URL, or of a node-local cache. */
function lacksDns({ coreDns, manifests }: EffectiveKubernetes, dns: ClusterDns): boolean {
  const isOfService = dns.addresses.every((ip) => isInServiceRange(ip, dns));
  const serves = (text: string): boolean =>
    isOfService && !/^https?:\/\//.test(text)
      ? [...text.matchAll(/\bclusterIPs?"?:[\s["'-]*([\da-f.:]+)/g)].some(([, ip = '']) => dns.addresses.includes(ip))
      : RUNS_DNS.test(text);
  return !dns.isOfTalos && !(coreDns && !isOfService) && !manifests.some(serves);
}

/** True if something that is installed before GitOps could contain a DNS server. */
function mayBringDns({ network: { cni } }: ConfiguredCluster, kubernetes: EffectiveKubernetes): boolean {
  const product = cni.kind === 'none' ? cni.install?.product : undefined;
  if (kubernetes.cni.kind === 'custom' || product === 'manifests' || product === 'chart') return true;
  return kubernetes.manifests.some((text) => mayHaveUnknownWorkloads(text) || /coredns|kube-dns/.test(text));
}

function isSchedulable(cluster: ConfiguredCluster, node: NodeSpec): boolean {
  const isTainted = appliedTaints(cluster, node).some(({ effect }) => effect !== 'PreferNoSchedule');
  return !isTainted && (node.role === 'worker' || cluster.configOf(node)?.kubernetes.taintsControlPlane !== true);
}
