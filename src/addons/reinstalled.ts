/** Decides which installations of a running cluster would be reinstalled from the cluster file after a rebuild. */
import { posix } from 'node:path';
import { installationName, type Installation } from '../kubernetes/installations.ts';
import { gitOpsOf } from '../spec/gitops.ts';
import type { Cluster } from '../spec/model.ts';
import type { Recipe } from './recipe.ts';
import { recipesOf } from './recipes.ts';
import { gitOpsRelease } from '../spec/bootstrap/roles.ts';

/** The workload names that identify each product. */
const WORKLOADS: Readonly<Record<string, RegExp>> = {
  cilium: /^(cilium(-operator|-envoy|-node-init)?|hubble-(relay|ui|generate-certs)|clustermesh-apiserver)$/,
  calico: /^(calico-|tigera-operator$)/,
  flannel: /^kube-flannel/,
  flux: /^(source|kustomize|helm|notification|image-automation|image-reflector)-controller$/,
  argocd: /argo-?cd-((application|applicationset|notifications)-controller|(dex-|repo-)?server|redis.*)$/,
};

/** Lists the installations that are not reinstalled by Talos' `manifests`, an add-on, or the Git repository. */
export function notReinstalled(
  cluster: Cluster,
  manifests: readonly string[],
  installations: readonly Installation[],
): readonly string[] {
  const recipes = recipesOf(cluster);
  const reinstalled = installations.filter(
    (one) =>
      isInstalledByTalos(one, cluster, manifests) ||
      isSynced(one, cluster) ||
      recipes.some((recipe) => isInstalledByRecipe(one, recipe)),
  );
  const names = new Set(reinstalled.map(installationName));

  return [...new Set(installations.map(installationName))].filter((name) => !names.has(name)).toSorted();
}

/** Whether one of Talos' manifests runs an image of the product, or has it in its URL. A file of CRDs does not count. */
export function manifestsInstall(manifests: readonly string[], product: string): boolean {
  const name =
    product === 'argocd'
      ? 'argo-?cd'
      : product === 'flux'
        ? '\\bflux'
        : product === 'calico'
          ? '(calico|tigera)'
          : product;
  return manifests.some((text) => new RegExp(`^https?://(?!.*crd).*${name}|\\bimage"?: *\\S*${name}`).test(text));
}

function isInstalledByTalos(
  { object, owner }: Installation,
  { network }: Cluster,
  manifests: readonly string[],
): boolean {
  const { name, namespace } = object.metadata;
  const builtIn = [
    'coredns',
    ...(network.kubeProxy ? ['kube-proxy'] : []),
    ...(network.cni.kind === 'flannel' ? ['kube-flannel'] : []),
  ];
  if (owner.kind !== 'helm' && namespace === 'kube-system' && builtIn.includes(name)) return true;

  // The content behind a URL is unknown, so rely on Talos' ownership mark.
  const hasUrls = network.cni.kind === 'custom' || manifests.some((text) => /^https?:\/\//.test(text));
  const named = new RegExp(`\\bname"?: *["']?${name}(?![\\w.-])`);

  return (
    (hasUrls && owner.kind === 'talos') ||
    manifests.some((text) => text.includes(object.kind) && named.test(text)) ||
    Object.entries(WORKLOADS).some(([product, names]) => names.test(name) && manifestsInstall(manifests, product))
  );
}

function isSynced({ object, sync }: Installation, cluster: Cluster): boolean {
  const tool = object.kind === 'Application' ? 'argocd' : 'flux';
  const { repo, path = '.' } = gitOpsOf(cluster)[tool] ?? {};
  if (sync === undefined) return false;
  // Without `repo`, the values of the chain's releases name the repository.
  if (repo === undefined) return gitOpsRelease(cluster)?.provides === tool;
  return repositoryKey(repo) === repositoryKey(sync.repo) && posix.resolve('/', path) === posix.resolve('/', sync.path);
}

/** The SSH and HTTPS addresses of one repository have the same key. */
function repositoryKey(url: string): string {
  return url
    .toLowerCase()
    .replace(/^(\w+:\/\/)?([^/]*@)?/, '')
    .replace(/:(\d+\/)?/, '/')
    .replace(/(\.git)?\/*$/, '');
}

function isInstalledByRecipe({ object, owner, sync }: Installation, { name, product, source, item }: Recipe): boolean {
  if (owner.kind === 'ichor') return owner.addon === name;
  if (owner.kind === 'helm' && source.kind === 'chart' && owner.release === `${source.namespace}/${source.release}`)
    return true;
  if (owner.kind === 'helm' && item?.role !== 'crds' && owner.release.split('/')[1] === item?.inGit?.name) return true;
  if (sync !== undefined) return false;

  const known = WORKLOADS[product];
  if (known !== undefined) return known.test(object.metadata.name);
  if (item !== undefined) return object.metadata.name === product;

  // Longhorn and others make workloads in their own namespace, without an owner reference.
  const hasOwnNamespace = !['kube-system', 'default'].includes(source.namespace);
  return hasOwnNamespace ? object.metadata.namespace === source.namespace : object.metadata.name.startsWith(product);
}
