/** The Kubernetes objects that run replicas of `ichor watch`. Pure. */
import type { Manifest } from '../../kubernetes/port.ts';
import { STORE_RIGHTS } from '../../store/kubernetes/rights.ts';
import { WIND_DOWN_SECONDS } from './wind-down-time.ts';

export interface DeploymentOptions {
  readonly namespace: string;
  readonly image: string;
  readonly replicas: number;
  /** Arguments for `ichor watch`. */
  readonly words: readonly string[];
  /** The Secret with the cluster files or the client configs. Undefined if the files come from Git. */
  readonly filesSecret: string | undefined;
  /** Git is reached over SSH, with the key in the Secret `SSH_SECRET`. */
  readonly mountsSshKey: boolean;
  readonly hasTls: boolean;
  /** A PersistentVolumeClaim for copies of etcd. */
  readonly volume: string | undefined;
}

/** The Secret whose keys become environment variables. */
export const ENVIRONMENT_SECRET = 'ichor';
export const FILES_SECRET = 'ichor-clusters';
export const ACCESS_SECRET = 'ichor-access';
export const SSH_SECRET = 'ichor-ssh';

const NAME = 'ichor';
const PORT = 9750;
/** The uid of the Containerfile's `node` user. */
const USER = 1000;
const HOME = '/home/node';
const FILES = '/clusters';
const VOLUME = '/backups';
const SSH = '/ssh';
const labels = { 'app.kubernetes.io/name': NAME };

/**
 * The store has its own namespace, because RBAC cannot limit Secret creation by name. This keeps the age key and service account tokens out of
 * reach.
 */
function storeNamespaceOf(namespace: string): string {
  return `${namespace}-store`;
}

export function deploymentObjects(options: DeploymentOptions): readonly Manifest[] {
  const { namespace, replicas } = options;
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
    ...rbacObjects(namespace),
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        replicas,
        selector,
        strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
        template: { metadata: { labels }, spec: podOf(options) },
      },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata,
      // The PodDisruptionBudget must never block a drain, since Ichor may be draining the node of its own pod.
      spec: { selector, maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...metadata, annotations: { 'prometheus.io/scrape': 'true', 'prometheus.io/port': String(PORT) } },
      // Headless, so that each replica is scraped: a replica exports metrics only for its own clusters.
      spec: { clusterIP: 'None', selector: labels, ports: [{ name: 'http', port: PORT, targetPort: 'http' }] },
    },
  ];
}

function rbacObjects(namespace: string): readonly Manifest[] {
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

function podOf(options: DeploymentOptions): object {
  const { filesSecret, mountsSshKey, volume } = options;
  // The files are owned by root and the pod's group. ssh accepts a group-readable key if another user owns it.
  const secret = (secretName: string): object => ({ secret: { secretName, defaultMode: 0o440 } });
  const volumes = [
    { name: 'home', mountPath: HOME, source: { emptyDir: {} } },
    { name: 'tmp', mountPath: '/tmp', source: { emptyDir: {} } },
    ...(filesSecret === undefined ? [] : [{ name: 'files', mountPath: FILES, source: secret(filesSecret) }]),
    ...(mountsSshKey ? [{ name: 'ssh', mountPath: SSH, source: secret(SSH_SECRET) }] : []),
    ...(volume === undefined
      ? []
      : [{ name: 'backups', mountPath: VOLUME, source: { persistentVolumeClaim: { claimName: volume } } }]),
  ];

  return {
    serviceAccountName: NAME,
    // Service links would inject variables that start with ICHOR_.
    enableServiceLinks: false,
    // Gives a stopped run time to undo its temporary changes.
    terminationGracePeriodSeconds: WIND_DOWN_SECONDS,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: USER,
      runAsGroup: USER,
      fsGroup: USER,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
    // Do not spread by zone: the scheduler skips nodes that lack a topology label, and most Talos nodes have no zone.
    topologySpreadConstraints: [
      {
        topologyKey: 'kubernetes.io/hostname',
        maxSkew: 1,
        whenUnsatisfiable: 'ScheduleAnyway',
        labelSelector: { matchLabels: labels },
      },
    ],
    containers: [
      { ...containerOf(options), volumeMounts: volumes.map(({ name, mountPath }) => ({ name, mountPath })) },
    ],
    volumes: volumes.map(({ name, source }) => ({ name, ...source })),
  };
}

function containerOf(options: DeploymentOptions): object {
  const { namespace, image, words, filesSecret, mountsSshKey, hasTls, volume } = options;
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
    workingDir: filesSecret === undefined ? HOME : FILES,
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    // The Secret is not marked optional, or the pod could start before the Secret exists and run without its key.
    envFrom: [{ secretRef: { name: ENVIRONMENT_SECRET } }],
    ports: [{ name: 'http', containerPort: PORT }],
    // The server listens only after reading the files, which may require a Git clone.
    startupProbe: { ...probe, periodSeconds: 5, failureThreshold: 72 },
    readinessProbe: probe,
    livenessProbe: { ...probe, failureThreshold: 12 },
    resources: { requests: { cpu: '100m', memory: '256Mi' } },
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
  };
}
