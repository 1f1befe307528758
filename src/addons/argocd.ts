/**
 * Installs Argo CD from its chart or manifests. Adds the first Application, the repository's credentials, and a cluster Secret whose labels
 * ApplicationSets can select.
 */
import type { Manifest } from '../kubernetes/port.ts';
import { isPath, locateChart } from '../spec/chart-mirror.ts';
import type { ArgoCdWants, PullSecret } from '../spec/gitops.ts';
import type { Cluster } from '../spec/model.ts';
import { merge } from '../base/merge.ts';
import { fieldsOf, textField, type Fields } from '../base/record.ts';
import type { ChartSource, Recipe, SecretRecipe } from './recipe.ts';

const NAMESPACE = 'argocd';
/** The chart of a first install, with Argo CD 3.6.1. */
const CHART = '10.17.1';
/** A mirror may have only the version that Ichor used to ask for. */
const MIRRORED_CHART = '10.1.1';
const LOCAL_CLUSTER = 'https://kubernetes.default.svc';
const DEFAULT_RELEASE = 'argocd';
/** Set unless the file names the release. With a name, the chart must name the workloads as it does for that release in Git. */
const DEFAULT_NAMES = { fullnameOverride: 'argocd' };

/** `running` is the name of the Helm release in the cluster, if there is one. */
export function argoCdRecipe(cluster: Cluster, wants: ArgoCdWants, running?: string): Recipe {
  const { version, release, values = {}, repo, manifests, mirror, pullSecrets = [] } = wants;
  const imagePullSecrets = pullSecrets.map(({ name }) => ({ name }));
  const hasPullSecrets = pullSecrets.length > 0;
  const chart = (name: string | undefined): ChartSource => ({
    kind: 'chart',
    ...locateChart({ chart: 'argo-cd', repository: 'https://argoproj.github.io/argo-helm' }, mirror),
    release: name ?? DEFAULT_RELEASE,
    namespace: NAMESPACE,
    values: merge(
      {
        ...(name === undefined && DEFAULT_NAMES),
        ...chartValues(wants),
        ...(hasPullSecrets && { global: { imagePullSecrets } }),
      },
      values,
    ),
  });
  const server = serverName(chart(release && (running ?? release)));

  return {
    name: 'gitops',
    product: 'argocd',
    title: 'Argo CD',
    version,
    ...(manifests === undefined && !isPath(mirror?.chart ?? '')
      ? { latest: mirror === undefined ? CHART : MIRRORED_CHART }
      : {}),
    // The name counts only for a first install, so a new one must not look like an update.
    ...(release !== undefined && { digestedSource: chart(undefined), keptValues: DEFAULT_NAMES }),
    source:
      manifests === undefined
        ? chart(release)
        : {
            kind: 'files',
            places: manifests,
            namespace: NAMESPACE,
            changes: [
              PARAMETERS,
              ...(hasPullSecrets ? ACCOUNTS.map((account) => ({ ...account, imagePullSecrets })) : []),
            ],
          },
    objects: [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
      clusterSecret(cluster, wants),
      ...(repo === undefined ? [] : [application({ ...wants, repo })]),
    ],
    secrets: [
      // The chart would create this Secret in a hook, which only Helm itself runs.
      { namespace: NAMESPACE, name: 'argocd-redis', labels: {}, text: {}, references: {}, passwords: ['auth'] },
      ...(repo === undefined ? [] : [repositorySecret({ ...wants, repo })]),
      ...pullSecrets.map(pullSecret),
    ],
    next: `\`kubectl port-forward -n ${NAMESPACE} service/${server} 8443:443\` serves the Argo CD UI at https://localhost:8443. Log in as admin, and get the initial password with \`kubectl get secret -n ${NAMESPACE} argocd-initial-admin-secret -o jsonpath='{.data.password}' | base64 -d\``,
  };
}

/** The name that the chart gives to the Service of the UI. */
function serverName({ release, values }: ChartSource): string {
  const name = textField(values, 'nameOverride') ?? 'argocd';
  const prefix = textField(values, 'fullnameOverride') || (release.includes(name) ? release : `${release}-${name}`);
  return `${prefix}-${textField(fieldsOf(values['server']), 'name') ?? 'server'}`.slice(0, 63).replace(/-$/, '');
}

/** The values for a release that Ichor owns. One that was installed under a name keeps its workloads' names when the file loses the key. */
export function withRunningNames(
  values: Fields,
  { written }: Recipe,
  running: { readonly name: string; readonly values: Fields },
): Fields {
  const isOverridden = [running.values, written?.values ?? {}].some((one) => 'fullnameOverride' in one);
  const { fullnameOverride: _, ...others } = values;
  return isOverridden || running.name === DEFAULT_RELEASE ? values : others;
}

/** The objects and Secrets for an Argo CD that the user's own chart installs. It has none that the file does not ask for, which could shadow the user's. */
export function argoCdSync(
  cluster: Cluster,
  wants: ArgoCdWants,
  namespace: string,
): Pick<Recipe, 'objects' | 'secrets'> {
  const { repo, credentials, labels, annotations } = wants;
  return {
    objects: [
      ...((labels ?? annotations) === undefined ? [] : [clusterSecret(cluster, wants)]),
      ...(repo === undefined ? [] : [application({ ...wants, repo }, namespace)]),
    ],
    secrets: repo === undefined || credentials === undefined ? [] : [repositorySecret({ ...wants, repo })],
  };
}

/** Argo CD's built-in schema lacks fields of newer Kubernetes versions. Without server-side diff, such fields make the sync status Unknown. */
const SERVER_SIDE_DIFF = { 'controller.diff.server.side': 'true' };

function chartValues({ credentials: { knownHosts } = {} }: ArgoCdWants): Readonly<Record<string, unknown>> {
  return {
    redisSecretInit: { enabled: false },
    // `extraHosts` adds to the public host keys that the chart ships.
    configs: { params: SERVER_SIDE_DIFF, ...(knownHosts !== undefined && { ssh: { extraHosts: knownHosts } }) },
  };
}

const PARAMETERS: Manifest = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'argocd-cmd-params-cm' },
  data: SERVER_SIDE_DIFF,
};

/** The service accounts of Argo CD's own install.yaml. */
const ACCOUNTS: readonly Manifest[] = [
  'application-controller',
  'applicationset-controller',
  'dex-server',
  'notifications-controller',
  'redis',
  'repo-server',
  'server',
].map((name) => ({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: `argocd-${name}` } }));

function pullSecret({ name, registry, username, password }: PullSecret): SecretRecipe {
  return {
    namespace: NAMESPACE,
    name,
    registry,
    labels: {},
    text: { username },
    references: { password },
    passwords: [],
  };
}

type WithRepository = ArgoCdWants & { readonly repo: string };

function application(
  { repo, path = '.', revision = 'HEAD', recurse = false }: WithRepository,
  namespace = NAMESPACE,
): Manifest {
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name: 'cluster', namespace },
    spec: {
      project: 'default',
      // Set `directory` only for `recurse`: if the field is present, Argo CD no longer detects a kustomization or a chart.
      source: { repoURL: repo, path, targetRevision: revision, ...(recurse && { directory: { recurse } }) },
      destination: { server: LOCAL_CLUSTER, namespace },
      syncPolicy: {
        automated: { selfHeal: true },
        syncOptions: ['ServerSideApply=true', 'CreateNamespace=true'],
        // Without a retry limit, a broken first sync would never be reported as failed.
        retry: { limit: 5, backoff: { duration: '10s', factor: 2, maxDuration: '3m' } },
      },
    },
  };
}

function repositorySecret({ repo, credentials = {} }: WithRepository): SecretRecipe {
  const { username, password, sshKey } = credentials;
  return {
    namespace: NAMESPACE,
    name: 'repository',
    labels: { 'argocd.argoproj.io/secret-type': 'repository' },
    text: { type: 'git', url: repo, ...(username === undefined ? {} : { username }) },
    references: {
      ...(password === undefined ? {} : { password }),
      ...(sshKey === undefined ? {} : { sshPrivateKey: sshKey }),
    },
    passwords: [],
  };
}

/** Registers the local cluster with Argo CD. ApplicationSet generators read a cluster's labels from this Secret. */
function clusterSecret({ name }: Cluster, { labels, annotations }: ArgoCdWants): Manifest {
  const data = { name, server: LOCAL_CLUSTER, config: '{"tlsClientConfig":{"insecure":false}}' };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: 'in-cluster',
      namespace: NAMESPACE,
      labels: { ...labels, 'argocd.argoproj.io/secret-type': 'cluster' },
      ...(annotations && { annotations }),
    },
    data: Object.fromEntries(Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString('base64')])),
  };
}
