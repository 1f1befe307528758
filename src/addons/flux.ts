/** Installs Flux from its published manifest, with a first GitRepository and Kustomization named as by `flux bootstrap`. */
import { isAtLeastMinor } from '../catalog/version.ts';
import type { Manifest } from '../kubernetes/port.ts';
import { DEFAULT_FLUX, type FluxWants } from '../spec/gitops.ts';
import type { Cluster } from '../spec/model.ts';
import type { Recipe, SecretRecipe } from './recipe.ts';

const NAMESPACE = 'flux-system';

export function fluxRecipe(cluster: Cluster, wants: FluxWants): Recipe {
  const { version, repo, manifests } = wants;
  return {
    name: 'gitops',
    product: 'flux',
    title: 'Flux',
    ...(version === undefined ? {} : { version: version.replace(/^v/, '') }),
    ...(isAtLeastMinor(cluster.kubernetes, DEFAULT_FLUX.kubernetes) ? { latest: DEFAULT_FLUX.version } : {}),
    source: {
      kind: 'files',
      places: manifests ?? ['https://github.com/fluxcd/flux2/releases/download/vVERSION/install.yaml'],
      namespace: NAMESPACE,
    },
    objects: repo === undefined ? [] : syncObjects({ ...wants, repo }),
    secrets: secretsOf(wants),
    next: '`kubectl get kustomizations,helmreleases -A` shows the Flux sync status',
  };
}

function syncObjects({
  repo,
  path = '.',
  revision = 'main',
  credentials,
  ageKey,
}: FluxWants & { readonly repo: string }): readonly Manifest[] {
  const metadata = { name: NAMESPACE, namespace: NAMESPACE };
  const decryption = { provider: 'sops', secretRef: { name: 'sops-age' } };

  return [
    {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'GitRepository',
      metadata,
      spec: {
        interval: '1m0s',
        url: repo,
        ref: { branch: revision },
        ...(credentials === undefined ? {} : { secretRef: { name: NAMESPACE } }),
      },
    },
    {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata,
      spec: {
        interval: '10m0s',
        path: path.startsWith('./') ? path : `./${path}`,
        // The first sync must not remove anything.
        prune: false,
        sourceRef: { kind: 'GitRepository', name: NAMESPACE },
        ...(ageKey === undefined ? {} : { decryption }),
      },
    },
  ];
}

function secretsOf({ credentials, ageKey }: FluxWants): readonly SecretRecipe[] {
  const { username, password, sshKey, knownHosts } = credentials ?? {};
  const secret = { namespace: NAMESPACE, labels: {}, passwords: [] };

  return [
    ...(credentials === undefined
      ? []
      : [
          {
            ...secret,
            name: NAMESPACE,
            text: {
              ...(username === undefined ? {} : { username }),
              ...(knownHosts === undefined ? {} : { known_hosts: knownHosts }),
            },
            references: {
              ...(password === undefined ? {} : { password }),
              ...(sshKey === undefined ? {} : { identity: sshKey }),
            },
          },
        ]),
    ...(ageKey === undefined ? [] : [{ ...secret, name: 'sops-age', text: {}, references: { 'age.agekey': ageKey } }]),
  ];
}
