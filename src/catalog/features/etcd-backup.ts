/** Scheduled snapshots of etcd from inside the cluster, by talos-backup. Bucket, keys and recipient are those of `backup` in the file. */
import { parseS3Address, resolveS3Store } from '../s3-address.ts';
import { isAtLeastMinor } from '../version.ts';
import { installWants, type FeatureAddon } from './addon.ts';
import { talosDocument } from './documents.ts';
import type { FeatureDefinition, FeatureDocument, FeatureFile, FeatureRemark, FeatureUse } from './feature.ts';
import { textOption } from './options.ts';

const NAME = 'talos-backup';
/** Talos writes the talosconfig of a ServiceAccount into a Secret of its name. */
const ACCOUNT = 'talos-backup-talosconfig';
const BUCKET_KEYS = 'talos-backup-s3';
/** It takes one recipient, and reads USE_PATH_STYLE the wrong way round. Later builds have mended both. */
const LAST_RELEASE = 'v0.1.0-beta.3';
const ROLE = 'os:etcd:backup';
const LABELS = { 'app.kubernetes.io/name': NAME };

export const ETCD_BACKUP: FeatureDefinition = {
  name: 'etcd-backup',
  title: 'Backups of etcd by a job in the cluster (talos-backup)',
  options: {
    namespace: { kind: 'text', brief: 'where the job runs; etcd-backup by default' },
    schedule: { kind: 'text', brief: 'when the installed job runs, as for cron; every hour by default' },
  },
  config: (use) => ({ documents: use.node.role === 'controlplane' ? [apiAccess(use)] : [] }),
  manifests: (use) => [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespaceOf(use) } }],
  lint,
  checks: (use) => [
    {
      kind: 'unseen',
      what: `that the job of namespace ${namespaceOf(use)} delivers: \`backup.maxAge\` watches the bucket, and \`ichor restore --rehearse\` proves a file`,
    },
  ],
  addon: ([use]) => addonOf(use),
  files: (uses) => uses.slice(0, 1).map(ciliumPolicy),
  inCluster: `the ServiceAccount talos.dev/v1alpha1 with the role ${ROLE}, and talos-backup’s CronJob with an age public key; the private key stays outside the cluster`,
  removal: ['The CronJob and the ServiceAccount first, then the feature; its CRD stays behind.'],
  notes: [
    'Its files hold the snapshot alone. Keep the cluster file and the secrets bundle elsewhere, or run `ichor backup` after each change of them.',
    'A CronJob stops, silently, when the cluster is sick: set `backup.maxAge`.',
  ],
  source: 'https://github.com/siderolabs/talos-backup',
};

function namespaceOf({ options }: FeatureUse): string {
  return textOption(options, 'namespace') ?? 'etcd-backup';
}

function apiAccess(use: FeatureUse): FeatureDocument {
  const access = { allowedRoles: [ROLE], allowedKubernetesNamespaces: [namespaceOf(use)] };
  return isAtLeastMinor(use.node.talos, '1.14')
    ? talosDocument('KubeTalosAPIAccessConfig', access)
    : { machine: { features: { kubernetesTalosAPIAccess: { enabled: true, ...access } } } };
}

function lint({ options, cluster: { backup } }: FeatureUse): readonly FeatureRemark[] {
  const schedule = textOption(options, 'schedule');
  if (installWants(options) === undefined) {
    const message = '`schedule` is that of the job which `install: true` installs';
    return schedule === undefined ? [] : [{ severity: 'warning', rule: 'no-effect', message, option: 'schedule' }];
  }
  const error = { severity: 'error', rule: 'feature-install', option: 'install' } as const;
  return [
    // Without a prefix it would choose one itself, where `ichor backup list` does not look.
    !parseS3Address(backup?.to ?? '')?.prefix && {
      ...error,
      message: 'talos-backup needs a bucket and a prefix to write to',
      hint: 'Write `backup: { to: s3://BUCKET/PREFIX }`.',
    },
    (backup?.recipients ?? []).length === 0 && {
      ...error,
      message: 'talos-backup needs an age recipient to encrypt for',
      hint: 'Write `backup: { recipients: [age1…] }`. It encrypts for the first one.',
    },
    !/^(?:@[a-z]+|\S+(?: +\S+){4})$/.test(schedule ?? '@hourly') && {
      ...error,
      option: 'schedule',
      message: '`schedule` is no cron schedule',
      hint: 'Write five fields in quotes, such as "0 */6 * * *".',
    },
  ].filter((remark) => remark !== false);
}

function addonOf(use: FeatureUse): FeatureAddon {
  const namespace = namespaceOf(use);
  const version = installWants(use.options)?.version ?? LAST_RELEASE;
  const { accessKeyId = { env: 'AWS_ACCESS_KEY_ID' }, secretAccessKey = { env: 'AWS_SECRET_ACCESS_KEY' } } =
    use.cluster.backup?.s3 ?? {};
  const pod = { metadata: { labels: LABELS }, spec: podOf(use, version) };
  return {
    version,
    namespace,
    secrets: [
      {
        name: BUCKET_KEYS,
        data: { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey },
        fromEnvironment: (env) => storeVariables(resolveS3Store(use.cluster.backup?.s3, env), version),
      },
    ],
    objects: [
      {
        apiVersion: 'talos.dev/v1alpha1',
        kind: 'ServiceAccount',
        metadata: { name: ACCOUNT, namespace },
        spec: { roles: [ROLE] },
      },
      {
        apiVersion: 'batch/v1',
        kind: 'CronJob',
        metadata: { name: NAME, namespace },
        spec: {
          schedule: textOption(use.options, 'schedule') ?? '0 * * * *',
          concurrencyPolicy: 'Forbid',
          // A job that hangs would keep all later ones from starting.
          jobTemplate: { spec: { backoffLimit: 2, activeDeadlineSeconds: 1800, template: pod } },
        },
      },
    ],
    proof: { what: 'talos-backup uploads a snapshot', namespace, pod },
  };
}

function storeVariables(
  { endpoint, region }: { readonly endpoint?: string | undefined; readonly region?: string | undefined },
  version: string,
): Readonly<Record<string, string>> {
  return {
    ...(region !== undefined && { AWS_REGION: region }),
    ...(endpoint !== undefined && { CUSTOM_S3_ENDPOINT: endpoint, USE_PATH_STYLE: String(version !== LAST_RELEASE) }),
  };
}

/** It fits the Pod Security level `restricted`. */
function podOf({ cluster: { name, backup } }: FeatureUse, version: string): FeatureDocument {
  const { bucket, prefix } = parseS3Address(backup?.to ?? '') ?? {};
  const isRelease = version === LAST_RELEASE;
  const env = {
    CLUSTER_NAME: name,
    BUCKET: bucket,
    S3_PREFIX: prefix,
    // The Secret supplies what the file leaves to the environment.
    ...storeVariables(backup?.s3 ?? {}, version),
    AGE_X25519_PUBLIC_KEY: backup?.recipients[0],
    AGE_RECIPIENT_PUBLIC_KEY: isRelease ? undefined : backup?.recipients[0],
  };
  const container = {
    name: NAME,
    image: `ghcr.io/siderolabs/talos-backup:${version}`,
    command: ['/talos-backup'],
    workingDir: '/tmp',
    env: Object.entries(env).flatMap(([key, value]) => (value === undefined ? [] : { name: key, value })),
    envFrom: [{ secretRef: { name: BUCKET_KEYS } }],
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    volumeMounts: [
      { name: 'scratch', mountPath: '/tmp' },
      { name: 'talosconfig', mountPath: '/var/run/secrets/talos.dev', readOnly: true },
    ],
  };
  return {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists', effect: 'NoSchedule' }],
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 1000,
      runAsGroup: 1000,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: [container],
    volumes: [
      { name: 'scratch', emptyDir: {} },
      { name: 'talosconfig', secret: { secretName: ACCOUNT } },
    ],
  };
}

/** Cilium never matches a CIDR rule against a node, so the usual rule for the Talos API lets nothing through. */
function ciliumPolicy(use: FeatureUse): FeatureFile {
  return {
    name: 'cilium-network-policy.yaml',
    use: 'lets the job reach the Talos API where Cilium denies egress by default; DNS and the bucket need rules of your own',
    document: {
      apiVersion: 'cilium.io/v2',
      kind: 'CiliumNetworkPolicy',
      metadata: { name: NAME, namespace: namespaceOf(use) },
      spec: {
        endpointSelector: { matchLabels: LABELS },
        enableDefaultDeny: { egress: false },
        egress: [
          {
            toEntities: ['host', 'remote-node', 'kube-apiserver'],
            toPorts: [{ ports: [{ port: '50000', protocol: 'TCP' }] }],
          },
        ],
      },
    },
  };
}
