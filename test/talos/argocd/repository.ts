/**
 * The repository that Argo CD syncs. It has five levels: Ichor's root, the ApplicationSet `addons`, its Application, an ApplicationSet for
 * each add-on, and that one's Application. Every set selects the cluster by the file's label, and reads the file's annotation.
 */
import { stringify } from 'yaml';
import { SITE } from '../cluster/site.ts';
import { CHART_VERSIONS, CHARTS_URL } from './programs.ts';

export type Files = Readonly<Record<string, string>>;

export const RELEASE = 'argo-cd';
export const FAULTS_NAMESPACE = 'faults';

/** Only the nodes resolve the server's name, and Ichor tries the login before a rebuild. */
const REPO = `${SITE.git.replace(SITE.registry.name, SITE.registry.address)}/addons`;
const LABELS = { cluster_role: 'hub' };
/** Argo CD must keep running while the worker is drained, or nothing would restore the budget. */
const VALUES = { global: { nodeSelector: { 'kubernetes.io/hostname': 'cp-1' } } };

/** `gitops.argocd` of the cluster file. */
export const SETTINGS: object = {
  repository: CHARTS_URL,
  version: CHART_VERSIONS.inFile,
  values: VALUES,
  repo: REPO,
  path: 'bootstrap',
  credentials: { username: 'git', password: { file: 'git.token' } },
  labels: LABELS,
  annotations: { addons_repo: REPO },
};

/** A web server whose budget allows no eviction. Git does not manage Argo CD yet. */
export function firstFiles(): Files {
  const metadata = { name: 'greeter' };
  const selector = { app: 'greeter' };
  const budget = { minAvailable: 1, selector: { matchLabels: selector } };

  return {
    'bootstrap/addons.yaml': applicationSet('addons', 'argocd', { sources: [folderSource('sets')] }),
    ...addOn('greeter', 'default', [
      deployment('greeter', 'busybox'),
      { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector, ports: [{ protocol: 'TCP', port: 8080 }] } },
      { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec: budget },
    ]),
  };
}

/** Git also installs Argo CD. */
export function selfManagedFiles(): Files {
  const helm = { releaseName: RELEASE, valuesObject: { ...VALUES, redisSecretInit: { enabled: false } } };
  const sources = [{ repoURL: CHARTS_URL, chart: 'argo-cd', targetRevision: CHART_VERSIONS.inGit, helm }];
  return { ...firstFiles(), 'sets/argocd.yaml': applicationSet('argocd', 'argocd', { sources }) };
}

/** Five independent faults. A valid number of `replicas` corrects the first. */
export function faultyFiles(replicas: number): Files {
  const monitor = { apiVersion: 'monitoring.coreos.com/v1', kind: 'ServiceMonitor', metadata: { name: 'metrics' } };
  return {
    ...selfManagedFiles(),
    ...addOn('refused', FAULTS_NAMESPACE, [deployment('counter', 'busybox', { replicas })]),
    ...addOn('no-crd', FAULTS_NAMESPACE, [monitor]),
    ...addOn('no-image', FAULTS_NAMESPACE, [deployment('gallery', 'busybox:absent', { progressDeadlineSeconds: 10 })]),
    'sets/no-annotation.yaml': applicationSet('no-annotation', FAULTS_NAMESPACE, {
      sources: [folderSource('{{.metadata.annotations.media_path}}')],
    }),
    'sets/no-project.yaml': applicationSet('no-project', FAULTS_NAMESPACE, {
      project: 'platform',
      sources: [folderSource('addons/greeter')],
    }),
  };
}

function addOn(name: string, namespace: string, objects: readonly object[]): Files {
  return {
    [`sets/${name}.yaml`]: applicationSet(name, namespace, { sources: [folderSource(`addons/${name}`)] }),
    [`addons/${name}/objects.yaml`]: objects.map((object) => stringify(object)).join('---\n'),
  };
}

function folderSource(path: string): object {
  return { repoURL: '{{.metadata.annotations.addons_repo}}', targetRevision: 'main', path };
}

/** Its Application is called NAME-lab. */
function applicationSet(name: string, namespace: string, spec: object): string {
  return stringify({
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'ApplicationSet',
    metadata: { name, namespace: 'argocd' },
    spec: {
      goTemplate: true,
      goTemplateOptions: ['missingkey=error'],
      // Otherwise the Application gets a finalizer, which waits for the end of an endless retry.
      syncPolicy: { preserveResourcesOnDeletion: true },
      generators: [{ clusters: { selector: { matchLabels: LABELS } } }],
      template: {
        metadata: { name: `${name}-{{.name}}` },
        spec: { project: 'default', destination: { name: '{{.name}}', namespace }, syncPolicy: syncPolicy(), ...spec },
      },
    },
  });
}

function syncPolicy(): object {
  return {
    automated: { selfHeal: true, prune: true },
    syncOptions: ['ServerSideApply=true', 'CreateNamespace=true', 'PrunePropagationPolicy=background'],
    retry: { limit: -1, backoff: { duration: '1s', factor: 2, maxDuration: '10s' } },
  };
}

function deployment(name: string, image: string, spec: object = {}): object {
  const labels = { app: name };
  const preference = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['w-1'] }] };
  const container = {
    name: 'web',
    image,
    command: ['sh', '-c', 'printf hello >/tmp/index.html && exec httpd -f -p 8080 -h /tmp'],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2 },
  };
  const pod = {
    terminationGracePeriodSeconds: 1,
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
    containers: [container],
  };

  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod }, ...spec },
  };
}
