/** Turns the bootstrap chain into add-ons, each of which follows the earlier ones. */
import type {
  Bootstrap,
  BootstrapChart,
  BootstrapNamespace,
  BootstrapSecrets,
  ReferencedSecret,
} from '../../spec/bootstrap/model.ts';
import { cniProductOf, cniRelease, gitOpsRelease, gitOpsToolOf, isInGit } from '../../spec/bootstrap/roles.ts';
import { gitOpsOf } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import { argoCdSync } from '../argocd.ts';
import { fluxRecipe } from '../flux.ts';
import type { ChartRole, FileSource, Recipe } from '../recipe.ts';
import { itemNameOf } from '../../spec/bootstrap/referenced-secret.ts';

const USUAL_NAMESPACES: Readonly<Partial<Record<ChartRole, string>>> = {
  cni: 'kube-system',
  flux: 'flux-system',
  argocd: 'argocd',
};

/** The add-ons that other keys of the file define, and that have a place in the chain. */
export interface PlatformRecipes {
  readonly cni: readonly Recipe[];
  readonly kept: readonly Recipe[];
  readonly gitops: readonly Recipe[];
}

export function chainRecipes(cluster: Cluster, bootstrap: Bootstrap, platform: PlatformRecipes): readonly Recipe[] {
  const tool = gitOpsRelease(cluster);
  const toolNamespace = tool?.namespace ?? USUAL_NAMESPACES[gitOpsToolOf(cluster) ?? 'other'] ?? 'default';
  const definitions = [
    ...(bootstrap.namespaces.length === 0 ? [] : [namespacesRecipe(bootstrap.namespaces)]),
    ...bootstrap.secrets.map((file) => secretsRecipe(file, toolNamespace)),
    ...bootstrap.referencedSecrets.map((secret) => referencedSecretRecipe(secret, toolNamespace)),
    ...platform.kept,
    ...bootstrap.crds.map(crdsRecipe),
  ];
  const chain = [
    ...definitions,
    ...(cniRelease(cluster) === undefined ? platform.cni : []),
    ...bootstrap.releases.flatMap((item) =>
      item.provides === 'cni' && platform.cni.length > 0 ? platform.cni : releaseRecipe(item),
    ),
    ...(tool === undefined ? platform.gitops : [syncRecipe(cluster, toolNamespace)]),
  ];
  const names = chain.map(({ name }) => name);
  const networkIndex = Math.max(names.indexOf('cni'), definitions.length);

  return chain.map((recipe, index) => ({
    ...recipe,
    follows: names.slice(0, index),
    ...(index < networkIndex && { needsNoNetwork: true }),
  }));
}

/** True for the name of an add-on that only `bootstrap` can define. */
export function isChainAddon(name: string): boolean {
  return /^(namespaces$|secrets-|crds-|release-)/.test(name);
}

function files(places: readonly string[], namespace: string): FileSource {
  return { kind: 'files', places, namespace };
}

function namespacesRecipe(namespaces: readonly BootstrapNamespace[]): Recipe {
  return {
    name: 'namespaces',
    product: 'namespaces',
    title: 'the list of namespaces',
    source: files([], 'default'),
    objects: namespaces.map(({ name, labels }) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name, ...(Object.keys(labels).length > 0 && { labels }) },
    })),
    item: { role: 'namespaces', path: ['bootstrap', 'namespaces'] },
  };
}

function secretsRecipe({ name, file, namespace, path }: BootstrapSecrets, toolNamespace: string): Recipe {
  return {
    name: `secrets-${name}`,
    product: `secrets-${name}`,
    title: `the Secret file ${file.split('/').at(-1)}`,
    source: files([file], namespace ?? toolNamespace),
    objects: [],
    item: { role: 'secrets', path },
  };
}

function referencedSecretRecipe(secret: ReferencedSecret, toolNamespace: string): Recipe {
  const { name, namespace = toolNamespace, references, path } = secret;
  const addon = `secrets-${itemNameOf(secret)}`;

  return {
    name: addon,
    product: addon,
    title: `the Secret ${name}`,
    source: files([], namespace),
    objects: [],
    secrets: [{ name, namespace, labels: {}, text: {}, references, passwords: [] }],
    item: { role: 'secrets', path },
  };
}

function crdsRecipe(item: BootstrapChart): Recipe {
  const name = `crds-${item.name}`;
  return { name, product: name, title: `the CRD bundle from ${item.name}`, ...chartFields(item, 'crds') };
}

function releaseRecipe(item: BootstrapChart): Recipe {
  const fields = { title: item.name, ...chartFields(item, item.provides ?? 'other') };
  if (item.provides === 'cni') return { name: 'cni', product: cniProductOf(item) ?? item.name, ...fields };
  return { name: `release-${item.name}`, product: item.name, ...fields };
}

function chartFields(item: BootstrapChart, role: ChartRole): Omit<Recipe, 'name' | 'product' | 'title'> {
  const { name, path, chart, repository, version, values = {}, manifests = [] } = item;
  const namespace = item.namespace ?? USUAL_NAMESPACES[role] ?? 'default';
  const inGit = { name, namespace: item.namespace, values: item.values };

  return {
    version,
    written: { ...(version !== undefined && { version }), values },
    source:
      chart === undefined
        ? files(manifests, namespace)
        : { kind: 'chart', chart, repository, release: name, namespace, values, role },
    objects: [],
    item: { role, path, helmfile: item.helmfile, inGit: isInGit(item) ? inGit : undefined },
  };
}

/** What is left of the GitOps add-on when a release brings the tool: the credentials and the first sync. */
function syncRecipe(cluster: Cluster, namespace: string): Recipe {
  const { flux = {}, argocd = {} } = gitOpsOf(cluster);
  const isFlux = gitOpsToolOf(cluster) === 'flux';
  const { objects, secrets = [] } = isFlux ? fluxRecipe(cluster, flux) : argoCdSync(cluster, argocd, namespace);

  return {
    name: 'gitops',
    product: isFlux ? 'flux' : 'argocd',
    title: `the sync of ${isFlux ? 'Flux' : 'Argo CD'}`,
    source: files([], namespace),
    objects: objects.map((object) => ({ ...object, metadata: { ...object.metadata, namespace } })),
    secrets: secrets.map((secret) => ({ ...secret, namespace })),
    onlySyncs: true,
  };
}
