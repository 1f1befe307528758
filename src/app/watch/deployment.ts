/** The Kubernetes objects that run replicas of `ichor watch`. Pure. */
import type { Manifest } from '../../kubernetes/port.ts';
import { STORE_RIGHTS } from '../../store/kubernetes/rights.ts';

export interface DeploymentWish {
  readonly namespace: string;
  readonly image: string;
  readonly replicas: number;
  /** Of `ichor watch`. */
  readonly words: readonly string[];
  /** The cluster files come from the Secret `FILES_SECRET`, not from Git. */
  readonly mountsFiles: boolean;
  /** Git is reached over SSH, with the key in the Secret `SSH_SECRET`. */
  readonly mountsSshKey: boolean;
  readonly hasTls: boolean;
  /** A PersistentVolumeClaim for copies of etcd. */
  readonly volume: string | undefined;
}

/** Its keys become environment variables. */
export const ENVIRONMENT_SECRET = 'ichor';
export const FILES_SECRET = 'ichor-clusters';
export const SSH_SECRET = 'ichor-ssh';

const NAME = 'ichor';
const PORT = 9750;
/** `node`, in the Containerfile. */
const USER = 1000;
const [HOME, FILES, VOLUME, SSH] = ['/home/node', '/clusters', '/backups', '/ssh'];
const labels = { 'app.kubernetes.io/name': NAME };

/** The right to write Secrets cannot be limited to some names. In a namespace of its own it reaches neither the age key nor an account's token. */
function storeNamespaceOf(namespace: string): string {
  return `${namespace}-store`;
}

export function deploymentObjects(wish: DeploymentWish): readonly Manifest[] {
  const { namespace, replicas } = wish;
  const metadata = { name: NAME, namespace, labels };
  const selector = { matchLabels: labels };
  return [
    ...[namespace, storeNamespaceOf(namespace)].map((name) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: {
        name,
        labels: { 'pod-security.kubernetes.io/enforce': 'restricted', 'pod-security.kubernetes.io/warn': 'restricted' },
      },
    })),
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    ...rights(namespace),
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        replicas,
        selector,
        strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
        template: { metadata: { labels }, spec: podOf(wish) },
      },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata,
      // Never a budget that blocks: Ichor may be draining the node of its own pod.
      spec: { selector, maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...metadata, annotations: { 'prometheus.io/scrape': 'true', 'prometheus.io/port': String(PORT) } },
      // Each replica has the metrics of its own clusters, so each is scraped by itself.
      spec: { clusterIP: 'None', selector: labels, ports: [{ name: 'http', port: PORT, targetPort: 'http' }] },
    },
  ];
}

function rights(namespace: string): readonly Manifest[] {
  const apiGroup = 'rbac.authorization.k8s.io';
  const head = { apiVersion: `${apiGroup}/v1` };
  const metadata = { name: NAME, namespace: storeNamespaceOf(namespace), labels };
  return [
    { ...head, kind: 'Role', metadata, rules: STORE_RIGHTS },
    {
      ...head,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup, kind: 'Role', name: NAME },
      subjects: [{ kind: 'ServiceAccount', name: NAME, namespace }],
    },
  ];
}

function podOf(wish: DeploymentWish): object {
  const { mountsFiles, mountsSshKey, volume } = wish;
  // The files belong to root and the pod's group. ssh objects to that mode only in a key of its own user.
  const secret = (secretName: string): object => ({ secret: { secretName, defaultMode: 0o440 } });
  const volumes = [
    { name: 'home', mountPath: HOME, source: { emptyDir: {} } },
    { name: 'tmp', mountPath: '/tmp', source: { emptyDir: {} } },
    ...(mountsFiles ? [{ name: 'files', mountPath: FILES, source: secret(FILES_SECRET) }] : []),
    ...(mountsSshKey ? [{ name: 'ssh', mountPath: SSH, source: secret(SSH_SECRET) }] : []),
    ...(volume === undefined
      ? []
      : [{ name: 'backups', mountPath: VOLUME, source: { persistentVolumeClaim: { claimName: volume } } }]),
  ];
  return {
    serviceAccountName: NAME,
    // They would be variables that begin with ICHOR_.
    enableServiceLinks: false,
    // A run that is stopped puts back what it has changed for a while.
    terminationGracePeriodSeconds: 60,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: USER,
      runAsGroup: USER,
      fsGroup: USER,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
    // No zone: the scheduler does not spread over nodes that lack one of the labels, and most Talos nodes have no zone.
    topologySpreadConstraints: [
      {
        topologyKey: 'kubernetes.io/hostname',
        maxSkew: 1,
        whenUnsatisfiable: 'ScheduleAnyway',
        labelSelector: { matchLabels: labels },
      },
    ],
    containers: [{ ...containerOf(wish), volumeMounts: volumes.map(({ name, mountPath }) => ({ name, mountPath })) }],
    volumes: volumes.map(({ name, source }) => ({ name, ...source })),
  };
}

function containerOf(wish: DeploymentWish): object {
  const { namespace, image, words, mountsFiles, mountsSshKey, hasTls, volume } = wish;
  const env = {
    HOME,
    ICHOR_STORE: `kubernetes:${storeNamespaceOf(namespace)}`,
    ...(volume !== undefined && { ICHOR_VOLUME: VOLUME }),
    ...(mountsSshKey && { GIT_SSH_COMMAND: `ssh -i ${SSH}/identity -o UserKnownHostsFile=${SSH}/known_hosts` }),
  };
  const httpGet = { path: '/healthz', port: 'http', scheme: hasTls ? 'HTTPS' : 'HTTP' };
  const probe = { httpGet, periodSeconds: 10, timeoutSeconds: 5 };
  return {
    name: NAME,
    image,
    // The kubelet reads `$(NAME)` as a variable, and `$$` as `$`.
    args: ['watch', '--listen', `0.0.0.0:${PORT}`, ...words.map((word) => word.replaceAll('$', '$$$$'))],
    workingDir: mountsFiles ? FILES : HOME,
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    // Required: a pod that started before the Secret exists would run without its key.
    envFrom: [{ secretRef: { name: ENVIRONMENT_SECRET } }],
    ports: [{ name: 'http', containerPort: PORT }],
    // It listens once it has read the files, which may take a clone.
    startupProbe: { ...probe, periodSeconds: 5, failureThreshold: 72 },
    readinessProbe: probe,
    livenessProbe: { ...probe, failureThreshold: 12 },
    resources: { requests: { cpu: '100m', memory: '256Mi' } },
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
  };
}
