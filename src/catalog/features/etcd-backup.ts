/** Schedules in-cluster etcd snapshots with talos-backup. The bucket, keys and recipient come from `backup` in the cluster file. */
import { isCronSchedule } from './cron-schedule.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { parseS3Address, resolveS3Store } from '../s3-address.ts';
import { isAtLeastMinor } from '../version.ts';
import { addonInstallOptions, type FeatureAddon } from './addon.ts';
import { talosDocument } from './documents.ts';
import type {
  BackupSpec,
  FeatureDefinition,
  FeatureDocument,
  FeatureFile,
  FeatureRemark,
  FeatureUse,
} from './feature.ts';
import { textOption } from './options.ts';

const NAME = 'talos-backup';
/** Talos writes a ServiceAccount's talosconfig into a Secret of the same name. */
const ACCOUNT = 'talos-backup-talosconfig';
const BUCKET_KEYS = 'talos-backup-s3';
/** This talos-backup release accepts only one age recipient, and inverts USE_PATH_STYLE. Later builds fix both. */
const LAST_RELEASE = 'v0.1.0-beta.3';
/** This talos-backup build uses a different S3 client, which sends no trailing checksums. */
const LATER_BUILD = 'v0.1.0-beta.3-5-g07d09ec';
/** Stores that are reported to refuse the checksums of the release's AWS SDK (siderolabs/talos-backup#36, google/go-cloud#3535). */
const STORES_WITHOUT_CHECKSUMS = /\.(linodeobjects|your-objectstorage)\.com$/;
const STORE_CA = 'talos-backup-ca';
const CA_FOLDER = '/etc/s3-ca';
const ROLE = 'os:etcd:backup';
const LABELS = { 'app.kubernetes.io/name': NAME };

export const ETCD_BACKUP: FeatureDefinition = {
  name: 'etcd-backup',
  title: 'Backups of etcd by a job in the cluster (talos-backup)',
  options: {
    namespace: { kind: 'text', brief: 'where the job runs; etcd-backup by default' },
    schedule: { kind: 'text', brief: 'the cron schedule of the installed job; every hour by default' },
  },
  config: (use) => ({ documents: use.node.role === 'controlplane' ? [apiAccess(use)] : [] }),
  manifests: (use) => [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespaceOf(use) } }],
  lint: (use) => [...lint(use), ...lintStore(use)],
  checks: (use) => [
    {
      kind: 'unseen',
      what: `the job in namespace ${namespaceOf(use)} should upload backups. \`backup.maxAge\` watches the bucket, and \`ichor restore --rehearse\` verifies a backup`,
    },
  ],
  addon: ([use]) => addonOf(use),
  files: (uses) => uses.slice(0, 1).map(ciliumPolicy),
  inCluster: `the ServiceAccount talos.dev/v1alpha1 with the role ${ROLE}, and talos-backup’s CronJob with an age public key; the private key stays outside the cluster`,
  removal: ['Remove the CronJob and the ServiceAccount first, then the feature.'],
  stays: ['the CRD of Talos’s ServiceAccounts stays in the cluster, and the backups stay in their bucket'],
  notes: [
    'These backups contain only the etcd snapshot. Keep the cluster file and the secrets bundle elsewhere, or run `ichor backup` whenever they change.',
    `${LAST_RELEASE} cannot upload to some stores other than AWS (XAmzContentSHA256Mismatch): write \`install: { version: ${LATER_BUILD} }\` for them.`,
    'A CronJob stops silently when the cluster is unhealthy, so set `backup.maxAge`.',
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
  if (addonInstallOptions(options) === undefined) {
    const message = '`schedule` has no effect without `install: true`';
    return schedule === undefined ? [] : [{ ...byRule('no-effect'), message, option: 'schedule' }];
  }

  const error = { ...byRule('feature-install'), option: 'install' } as const;
  return [
    // Without a prefix, talos-backup picks its own, which `ichor backup list` does not search.
    !parseS3Address(backup?.to ?? '')?.prefix && {
      ...error,
      message: 'talos-backup needs a bucket and a prefix to write to',
      hint: 'Write `backup: { to: s3://BUCKET/PREFIX }`.',
    },
    recipientOf(backup, addonInstallOptions(options)?.version) === undefined && {
      ...error,
      message: 'talos-backup needs an age recipient to encrypt for',
      hint: 'Write `backup: { recipients: [age1…] }`. talos-backup uses the first X25519 key, and does not support post-quantum or plugin keys.',
    },
    schedule !== undefined &&
      !/^@[a-z]+$/.test(schedule) &&
      !isCronSchedule(schedule) && {
        ...error,
        option: 'schedule',
        message: '`schedule` is not a cron schedule',
        hint: 'Write five fields in quotes, such as "0 */6 * * *".',
      },
  ].filter((remark) => remark !== false);
}

function lintStore({ options, cluster: { backup } }: FeatureUse): readonly FeatureRemark[] {
  const install = addonInstallOptions(options);
  const endpoint = backup?.s3.endpoint;
  if (install === undefined || endpoint === undefined) return [];

  const { hostname } = new URL(endpoint);
  const warning = { ...byRule('backup-job-store'), option: 'install' } as const;

  return [
    /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname) && {
      ...warning,
      message: `talos-backup cannot reach the S3 server at ${hostname}, because inside a pod that address is the pod itself`,
      hint: 'Set `backup.s3.endpoint` to an address that pods can reach too.',
    },
    (install.version ?? LAST_RELEASE) === LAST_RELEASE &&
      STORES_WITHOUT_CHECKSUMS.test(hostname) && {
        ...warning,
        message: `${hostname} may refuse the uploads of talos-backup ${LAST_RELEASE} with XAmzContentSHA256Mismatch`,
        hint: `Write \`install: { version: ${LATER_BUILD} }\`, which uses a different S3 client.`,
      },
  ].filter((remark) => remark !== false);
}

/** Picks the age recipient. `LAST_RELEASE` parses only X25519 keys. Other key types contain a second `1` separator, as in `age1pq1…`. */
function recipientOf(backup: BackupSpec | undefined, version = LAST_RELEASE): string | undefined {
  const recipients = backup?.recipients ?? [];
  return recipients.find((key) => /^age1[^1]+$/.test(key)) ?? (version === LAST_RELEASE ? undefined : recipients[0]);
}

function addonOf(use: FeatureUse): FeatureAddon {
  const namespace = namespaceOf(use);
  const version = addonInstallOptions(use.options)?.version ?? LAST_RELEASE;
  const { ca, accessKeyId, secretAccessKey } = use.cluster.backup?.s3 ?? {};
  const pod = { metadata: { labels: LABELS }, spec: backupPodSpec(use, version) };

  return {
    version,
    namespace,
    secrets: [
      {
        name: BUCKET_KEYS,
        data: { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey },
        fromEnvironment: (env) => storeVariables(resolveS3Store(use.cluster.backup?.s3, env), version),
      },
      ...(ca === undefined ? [] : [{ name: STORE_CA, data: { 'ca.crt': { file: ca } } }]),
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
          // Set a deadline, because a hung job would block all later jobs.
          jobTemplate: { spec: { backoffLimit: 2, activeDeadlineSeconds: 1800, template: pod } },
        },
      },
    ],
    proof: { what: 'talos-backup uploads a snapshot', namespace, pod },
  };
}

function storeVariables(
  { endpoint, region }: { readonly endpoint?: string; readonly region?: string },
  version: string,
): Readonly<Record<string, string>> {
  return {
    ...(region !== undefined && { AWS_REGION: region }),
    ...(endpoint !== undefined && {
      CUSTOM_S3_ENDPOINT: endpoint,
      USE_PATH_STYLE: String(![LAST_RELEASE, 'v0.1.0-beta.2'].includes(version)),
    }),
  };
}

/** The pod meets the Pod Security level `restricted`. */
function backupPodSpec({ cluster: { name, backup } }: FeatureUse, version: string): FeatureDocument {
  const { bucket, prefix } = parseS3Address(backup?.to ?? '') ?? {};
  const hasCa = backup?.s3.ca !== undefined;
  const isRelease = version === LAST_RELEASE;
  const env = {
    CLUSTER_NAME: name,
    BUCKET: bucket,
    S3_PREFIX: prefix,
    // Settings that come from the environment instead of the cluster file are in the Secret.
    ...storeVariables(backup?.s3 ?? {}, version),
    AGE_X25519_PUBLIC_KEY: recipientOf(backup, version),
    AGE_RECIPIENT_PUBLIC_KEY: isRelease ? undefined : recipientOf(backup, version),
    // Go itself reads this variable, so it works with both of talos-backup's S3 clients.
    SSL_CERT_FILE: hasCa ? `${CA_FOLDER}/ca.crt` : undefined,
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
      ...(hasCa ? [{ name: 'ca', mountPath: CA_FOLDER, readOnly: true }] : []),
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
      ...(hasCa ? [{ name: 'ca', secret: { secretName: STORE_CA } }] : []),
    ],
  };
}

/** A policy that lets the backup job reach the Talos API. The usual CIDR rule would not work, because Cilium never matches CIDRs against nodes. */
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
