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
import type { Fields } from '../../base/record.ts';

export const gitOpsClusterRule: ConfigRule = { name: 'the GitOps tool can work in this cluster', check };

/** Describes the GitOps tool that the cluster file asks for. */
interface Tool {
  readonly title: 'Flux' | 'Argo CD';
  /** True if the tool is installed from its published manifests, whose content this rule knows. */
  readonly isPublished: boolean;
  /** Without a repository nothing is synced, so the install succeeds in spite of most problems. */
  readonly syncs: boolean;
}

interface Problem {
  readonly message: string;
  readonly hint: string;
  readonly certain?: Certainty;
}

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const wants = flux ?? argocd;
  if (wants === undefined) return [];

  const tool: Tool = {
    title: flux === undefined ? 'Argo CD' : 'Flux',
    isPublished: wants.manifests === undefined && gitOpsRelease(cluster) === undefined,
    syncs: wants.repo !== undefined,
  };
  const problems = [
    fluxDomainProblem(cluster, tool),
    fluxRevisionProblem(flux?.revision, tool),
    dnsProblem(cluster, tool),
    schedulingProblem(cluster, tool, argocd?.values),
  ];
  const path = ['gitops', flux === undefined ? 'argocd' : 'flux'];

  return problems
    .filter((problem) => problem !== undefined)
    .map((problem) => findingAt(cluster, { ...byRule('gitops-cluster'), addon: 'gitops', ...problem }, path));
}

function fluxDomainProblem(cluster: ConfiguredCluster, { title, isPublished, syncs }: Tool): Problem | undefined {
  const kubernetes = controlPlaneKubernetes(cluster);
  const { domain } = kubernetes ?? cluster.network;
  if (title !== 'Flux' || !isPublished || domain === 'cluster.local') return undefined;

  return {
    message: `Flux's published manifest addresses its services under cluster.local, but this cluster's domain is ${domain}, so no controller can fetch a source`,
    hint: `Save the output of \`flux install --export --cluster-domain ${domain}\` to a file, and list it in \`gitops.flux.manifests\`.`,
    certain: syncs && kubernetes?.coreDns === true ? 'in-new-cluster' : undefined,
  };
}

function fluxRevisionProblem(revision: string | undefined, { syncs }: Tool): Problem | undefined {
  if (!/^(?:HEAD|refs\/.*|[0-9a-f]{40})$/.test(revision ?? '')) return undefined;

  return {
    message: `Flux treats \`revision\` as a branch name, but ${revision} is not a branch`,
    hint: 'Specify a branch, such as main.',
    certain: syncs ? 'always' : undefined,
  };
}

function dnsProblem(cluster: ConfiguredCluster, { title, isPublished, syncs }: Tool): Problem | undefined {
  const kubernetes = controlPlaneKubernetes(cluster);
  // If there are bootstrap releases, the plan renders them and looks for a DNS server in them.
  const hasReleases = (cluster.bootstrap?.releases.length ?? 0) > 0 || cluster.bootstrap?.unreadable !== undefined;
  if (kubernetes === undefined || hasReleases) return undefined;

  const dns = clusterDnsOf(
    kubernetes,
    cluster.nodes.flatMap((node) => cluster.configOf(node)?.kubernetes ?? []),
  );
  if (!lacksDns(kubernetes, dns)) return undefined;

  const { cause, remedy } = kubernetes.coreDns
    ? {
        cause: `no Service has ${dns.addresses.join(', ')}, the kubelet's \`clusterDNS\``,
        remedy: 'Remove `clusterDNS`',
      }
    : { cause: 'CoreDNS is switched off', remedy: 'Leave CoreDNS on' };

  return {
    message: `${cause}, and ${title} needs the cluster's DNS before it can install anything from Git`,
    hint: `${remedy}, or add your own DNS chart to \`bootstrap.releases\`.`,
    certain: syncs && isPublished && !mayBringDns(cluster, kubernetes) ? 'without-dns' : undefined,
  };
}

function schedulingProblem(cluster: ConfiguredCluster, tool: Tool, values: Fields = {}): Problem | undefined {
  if (!tool.isPublished || JSON.stringify(values).includes('"tolerations"')) return undefined;

  const schedulableCount = cluster.nodes.filter((node) => isSchedulable(cluster, node)).length;
  if (schedulableCount === 0)
    return {
      message: `every node has a taint, and the pods of ${tool.title} tolerate none, so they stay Pending`,
      hint: 'Add a worker without taints, or write `scheduling: true`.',
      certain: 'in-new-cluster',
    };

  const redis = mapAt(values, 'redis-ha');
  const replicas = Number(redis['replicas'] ?? 3);
  if (redis['enabled'] === true && valueAt(redis, 'hardAntiAffinity') !== false && schedulableCount < replicas)
    return {
      message: `\`redis-ha\` runs ${replicas} pods on separate nodes, but only ${schedulableCount} of the nodes can run them, so the others stay Pending`,
      hint: 'Leave `redis-ha` off, or add nodes.',
    };

  return undefined;
}

function controlPlaneKubernetes(cluster: ConfiguredCluster): EffectiveKubernetes | undefined {
  const [plane] = controlPlanes(cluster);
  return plane && cluster.configOf(plane)?.kubernetes;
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

/** Returns true if something that is installed before GitOps could contain a DNS server. */
function mayBringDns({ network: { cni } }: ConfiguredCluster, kubernetes: EffectiveKubernetes): boolean {
  const product = cni.kind === 'none' ? cni.install?.product : undefined;
  if (kubernetes.cni.kind === 'custom' || product === 'manifests' || product === 'chart') return true;
  return kubernetes.manifests.some((text) => mayHaveUnknownWorkloads(text) || /coredns|kube-dns/.test(text));
}

function isSchedulable(cluster: ConfiguredCluster, node: NodeSpec): boolean {
  const isTainted = appliedTaints(cluster, node).some(({ effect }) => effect !== 'PreferNoSchedule');
  return !isTainted && (node.role === 'worker' || cluster.configOf(node)?.kubernetes.taintsControlPlane !== true);
}
