/** Says which release of the bootstrap chain is the CNI, and which brings the GitOps tool. */
import type { Cluster, Cni, CniWants } from '../model.ts';
import type { BootstrapChart } from './model.ts';

/** The product that each well-known chart installs. */
const CNI_CHARTS: ReadonlyMap<string, string> = new Map([
  ['cilium', 'cilium'],
  ['calico', 'calico'],
  ['tigera-operator', 'calico'],
  ['flannel', 'flannel'],
  ['antrea', 'antrea'],
  ['kube-ovn', 'kube-ovn'],
  ['kube-router', 'kube-router'],
]);

/** `flux-operator` is absent: without a FluxInstance it runs no Flux. */
const GITOPS_CHARTS: ReadonlyMap<string, 'flux' | 'argocd'> = new Map([
  ['flux', 'flux'],
  ['flux2', 'flux'],
  ['flux-instance', 'flux'],
  ['argocd', 'argocd'],
  ['argo-cd', 'argocd'],
]);

type Named = Pick<BootstrapChart, 'name' | 'chart'>;

/** What a release provides, judged by its name and that of its chart. */
export function recognisedRole(release: Named, cni: Cni): BootstrapChart['provides'] {
  if (cniProductOf(release) !== undefined || release.name === cniWants(cni)?.chart?.release) return 'cni';
  return lookUp(GITOPS_CHARTS, release);
}

export function cniProductOf(release: Named): string | undefined {
  return lookUp(CNI_CHARTS, release);
}

function lookUp<T>(table: ReadonlyMap<string, T>, { name, chart = '' }: Named): T | undefined {
  return table.get(chart.split('/').at(-1) ?? '') ?? table.get(name);
}

export function cniWants(cni: Cni): CniWants | undefined {
  return cni.kind === 'none' ? cni.install : undefined;
}

export function cniRelease({ bootstrap }: Pick<Cluster, 'bootstrap'>): BootstrapChart | undefined {
  return bootstrap?.releases.find(({ provides }) => provides === 'cni');
}

/** The well-known CNI that the file names, under `network.cni` or in the chain. */
export function namedCniProduct(cluster: Pick<Cluster, 'bootstrap' | 'network'>): string | undefined {
  const { product = '', chart } = cniWants(cluster.network.cni) ?? {};
  const release = chart === undefined ? cniRelease(cluster) : { name: chart.release, chart: chart.name };
  return CNI_CHARTS.get(product) ?? (release && cniProductOf(release));
}

export function gitOpsRelease({ bootstrap }: Pick<Cluster, 'bootstrap'>): BootstrapChart | undefined {
  return bootstrap?.releases.find(({ provides }) => provides === 'flux' || provides === 'argocd');
}

/** True if neither Talos nor Ichor installs a CNI. */
export function leavesCniToUser(cluster: Pick<Cluster, 'bootstrap' | 'network'>): boolean {
  const { cni } = cluster.network;
  return cni.kind === 'none' && cni.install === undefined && cniRelease(cluster) === undefined;
}

/** The GitOps tool that `gitops` names or the chain brings. */
export function gitOpsToolOf(cluster: Pick<Cluster, 'bootstrap' | 'gitops'>): 'flux' | 'argocd' | undefined {
  const brought = gitOpsRelease(cluster)?.provides;
  return (['flux', 'argocd'] as const).find((tool) => tool === brought || cluster.gitops?.[tool] !== undefined);
}

/** True if the chain installs something before the CNI that may have CRDs. Only rendering it shows which. */
export function mayBringCrdsBeforeCni({ bootstrap }: Pick<Cluster, 'bootstrap'>): boolean {
  const { crds = [], releases = [] } = bootstrap ?? {};
  return crds.length > 0 || releases.findIndex(({ provides }) => provides === 'cni') > 0;
}

export function isInGit({ chart, manifests }: BootstrapChart): boolean {
  return chart === undefined && manifests === undefined;
}

export function bootstrapCharts({ bootstrap }: Pick<Cluster, 'bootstrap'>): readonly BootstrapChart[] {
  return bootstrap === undefined ? [] : [...bootstrap.crds, ...bootstrap.releases];
}
