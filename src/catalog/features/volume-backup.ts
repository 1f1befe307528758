/** Backs up local-path's PVCs with restic, by one CronJob for each node. The bucket and its keys come from `backup` in the cluster file. */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { byRule } from '../../reference/rules/rules.ts';
import { parseS3Address, resolveS3Store } from '../s3-address.ts';
import { addonInstallOptions, type FeatureAddon } from './addon.ts';
import type { FeatureDefinition, FeatureDocument, FeatureRemark, FeatureUse } from './feature.ts';
import { localPathFolder } from './local-path.ts';
import { excludedPatterns, lintVolumeBackupOptions, retentionFlags, scheduleOf } from './volume-backup-options.ts';
import { volumeTaskCommand } from './volume-backup-script.ts';

const NAME = 'volume-backup';
const RESTIC_VERSION = '0.20.0';
const STORE_CA = 'volume-backup-ca';
const CA_FOLDER = '/etc/s3-ca';
/** The pod mounts the folder above the volume, so that it starts, and says so, if the volume is missing. */
const USER_VOLUMES = '/var/mnt';

/** Where the feature keeps its objects and its password. */
export const VOLUME_BACKUP_PLACES = {
  namespace: NAME,
  secret: NAME,
  secretKey: 'RESTIC_PASSWORD',
  /** The label of a CronJob and its pods. Its value is the name of the CronJob. */
  jobLabel: 'app.kubernetes.io/component',
  /** Beside the cluster file. */
  passwordFile: 'volume-backup.sops.yaml',
  passwordKey: 'password',
} as const;

export const VOLUME_BACKUP: FeatureDefinition = {
  name: NAME,
  title: 'Nightly backups of local-path PVCs (restic)',
  options: {
    schedule: { kind: 'text', brief: 'the cron schedule, in UTC; every night at 03:00 by default' },
    retention: {
      kind: 'map',
      brief: 'how many hourly, daily, weekly, monthly and yearly backups of each PVC are kept',
    },
    exclude: { kind: 'texts', brief: 'the PVCs to leave out, as NAMESPACE/NAME or NAMESPACE; a * stands for any text' },
  },
  lint: (use) => [...lintPrerequisites(use), ...lintVolumeBackupOptions(use.options)],
  isJudgedByRules: true,
  addon: addonOf,
  inCluster: 'a CronJob for each node, which runs restic on the directories of local-path',
  removal: ['Its CronJobs are deleted, so no further backup is taken.'],
  stays: [`the backups stay in their bucket, and need the password in ${VOLUME_BACKUP_PLACES.passwordFile}`],
  notes: [
    'A copy of a running database may be inconsistent. Let the database write a dump into its PVC before the backup.',
    'Longhorn and Ceph have their own backup tools, and Ichor knows nothing of their backups.',
  ],
  source: 'https://restic.readthedocs.io',
};

/** The restic repository of a cluster, as an address below `backup.to`. Empty and `.` segments are dropped, as restic does. */
export function volumeRepositoryOf(cluster: string, backupTo: string): string {
  return `s3://${posix.join(backupTo.replace('s3://', ''), 'volumes', cluster)}`;
}

/** restic reads the repository as a URL, and the kubelet expands `$(NAME)` and `$$` before that. */
export function resticPathOf(repository: string): string {
  return repository.replace('s3://', '').replaceAll(/[%#?]|\$(?=[($])/g, encodeURIComponent);
}

/** A CronJob's name has at most 52 characters. */
export function backupJobName(node: string): string {
  const name = `backup-${node}`;

  return name.length <= 52 ? name : `backup-${createHash('sha256').update(node).digest('hex').slice(0, 16)}`;
}

function lintPrerequisites({ options, cluster }: FeatureUse): readonly FeatureRemark[] {
  const error = { ...byRule('feature-install'), option: 'install' } as const;
  if (addonInstallOptions(options) === undefined) {
    const message = '`volume-backup` backs up nothing without `install: true`';
    return [{ ...byRule('no-effect'), message, hint: 'Write `volume-backup: { install: true }`.' }];
  }

  const { to, s3 } = cluster.backup ?? {};
  const hostname = s3?.endpoint === undefined ? undefined : new URL(s3.endpoint).hostname;

  return [
    parseS3Address(to ?? '') === undefined && {
      ...error,
      message:
        to === undefined
          ? '`volume-backup` needs a bucket to write to'
          : '`volume-backup` cannot write to `backup.to`, which is a directory on this computer',
      hint: 'Write `backup: { to: s3://BUCKET/PREFIX }`, with an S3 store outside the cluster.',
    },
    hostname !== undefined &&
      cluster.isOwnHost?.(hostname) === true && {
        ...error,
        message: `\`volume-backup\` cannot use the S3 server at ${hostname}. For a pod, that address is inside the cluster, so the backups would be lost with it`,
        hint: 'Set `backup.s3.endpoint` to a store outside the cluster, such as a NAS, by an address that pods can reach.',
      },
    cluster.sharesNodeWith?.('local-path') !== true && {
      ...error,
      message: '`volume-backup` saves the PVCs of local-path, and none of its nodes has that feature',
      hint: 'Add `local-path: { install: true }` under `features`. Longhorn and Ceph have their own backup tools.',
    },
  ].filter((remark) => remark !== false);
}

function addonOf(uses: readonly [FeatureUse, ...FeatureUse[]]): FeatureAddon {
  const { namespace, secret, secretKey, passwordFile, passwordKey } = VOLUME_BACKUP_PLACES;
  const [{ cluster, options }] = uses;
  const version = addonInstallOptions(options)?.version ?? RESTIC_VERSION;
  const served = uses.filter(({ node }) => node.optionsOf?.('local-path') !== undefined);
  const [first = uses[0]] = served;
  const retention = retentionFlags(uses.map((use) => use.options));
  const nodes = served.map(({ node }) => node.name);
  const podOf = (use: FeatureUse, task: PodWork['task']): FeatureDocument =>
    podSpecOf(use, { version, task, retention, nodes, isFirst: use === first });
  const { ca, accessKeyId, secretAccessKey } = cluster.backup?.s3 ?? {};

  const keys = {
    name: secret,
    data: {
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      [secretKey]: { sops: `${passwordFile}#${passwordKey}` },
    },
    fromEnvironment(env: Readonly<Record<string, string | undefined>>) {
      const { endpoint, region } = resolveS3Store(cluster.backup?.s3, env);
      return { S3_ENDPOINT: endpoint ?? `https://s3.${region}.amazonaws.com`, AWS_DEFAULT_REGION: region };
    },
  };

  return {
    version,
    namespace,
    isPrivileged: true,
    nodes,
    secrets: [keys, ...(ca === undefined ? [] : [{ name: STORE_CA, data: { 'ca.crt': { file: ca } } }])],
    objects: served.map((use) => cronJobOf(use, podOf(use, 'nightly'))),
    proof: {
      what: 'restic saves and restores a file',
      namespace,
      pods: served.map((use) => ({ node: use.node.kubernetesName, spec: podOf(use, 'prove') })),
    },
  };
}

function cronJobOf({ node, options }: FeatureUse, spec: FeatureDocument): FeatureDocument {
  const { namespace, jobLabel } = VOLUME_BACKUP_PLACES;
  const name = backupJobName(node.name);
  const labels = { [jobLabel]: name };

  return {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name, namespace, labels },
    spec: {
      schedule: scheduleOf(options),
      timeZone: 'Etc/UTC',
      concurrencyPolicy: 'Forbid',
      successfulJobsHistoryLimit: 1,
      failedJobsHistoryLimit: 1,
      // There is no deadline, since a first backup over a slow line may take days. restic ends a request that makes no progress.
      jobTemplate: {
        spec: { backoffLimit: 2, template: { metadata: { labels }, spec } },
      },
    },
  };
}

/** How long a task waits for a failing store, in seconds, and eight times for a lock. Somebody waits for every task but the nightly one. */
export const WAITS = {
  unattended: { PATIENCE: '300', LOCK_WAIT: '5m' },
  attended: { PATIENCE: '20', LOCK_WAIT: '15s' },
} as const;

/** Go knows nothing of the container's limit, and restic's memory grows with the processors that it uses. */
export const JOB_MEMORY = { limitMiB: 1_024, variables: { GOMEMLIMIT: '768MiB', GOMAXPROCS: '4' } } as const;

interface PodWork {
  readonly version: string;
  readonly task: 'nightly' | 'prove';
  readonly retention: string;
  /** In the order in which the check of the repository falls to them. */
  readonly nodes: readonly string[];
  /** The first node creates the repository. */
  readonly isFirst: boolean;
}

function podSpecOf(use: FeatureUse, work: PodWork): FeatureDocument {
  const hasCa = use.cluster.backup?.s3.ca !== undefined;
  const container = {
    name: 'restic',
    image: `docker.io/restic/restic:${work.version}`,
    command: volumeTaskCommand(work.task),
    env: Object.entries(variablesOf(use, work)).map(([name, value]) => ({ name, value })),
    envFrom: [{ secretRef: { name: VOLUME_BACKUP_PLACES.secret } }],
    // With a request, this critical pod would push an application off a full node.
    resources: { requests: { cpu: '0', memory: '0' }, limits: { memory: `${JOB_MEMORY.limitMiB / 1_024}Gi` } },
    securityContext: {
      runAsUser: 0,
      allowPrivilegeEscalation: false,
      // It reads files of any owner, and restores owners, modes and device files.
      capabilities: { drop: ['ALL'], add: ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'MKNOD'] },
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumeMounts: [
      // With propagation, a running job does not keep Talos from unmounting another volume.
      { name: 'volumes', mountPath: USER_VOLUMES, mountPropagation: 'HostToContainer' },
      { name: 'scratch', mountPath: '/tmp' },
      ...(hasCa ? [{ name: 'ca', mountPath: CA_FOLDER, readOnly: true }] : []),
    ],
  };

  return {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // Under DiskPressure the kubelet admits only critical pods.
    priorityClassName: 'system-node-critical',
    nodeSelector: { 'kubernetes.io/hostname': use.node.kubernetesName },
    tolerations: [{ operator: 'Exists' }],
    containers: [container],
    volumes: [
      { name: 'volumes', hostPath: { path: USER_VOLUMES } },
      { name: 'scratch', emptyDir: {} },
      ...(hasCa ? [{ name: 'ca', secret: { secretName: STORE_CA } }] : []),
    ],
  };
}

function variablesOf(
  { cluster, node, options }: FeatureUse,
  { task, retention, nodes, isFirst }: PodWork,
): Record<string, string> {
  const { to = '', s3 } = cluster.backup ?? {};

  return {
    NODE: node.name,
    NODES: nodes.join(' '),
    VOLUME: localPathFolder(node.optionsOf?.('local-path') ?? {}),
    REPORT: '/dev/termination-log',
    S3_PATH: resticPathOf(volumeRepositoryOf(cluster.name, to)),
    // Settings that come from the environment instead of the cluster file are in the Secret.
    ...(s3?.endpoint !== undefined && { S3_ENDPOINT: s3.endpoint }),
    ...(s3?.region !== undefined && { AWS_DEFAULT_REGION: s3.region }),
    ...(s3?.ca !== undefined && { RESTIC_CACERT: `${CA_FOLDER}/ca.crt` }),
    MAY_CREATE: isFirst ? 'yes' : '',
    EXCLUDE: excludedPatterns(options).join(' '),
    RETENTION: retention,
    ...WAITS[task === 'nightly' ? 'unattended' : 'attended'],
    RESTIC_CACHE_DIR: '/tmp/cache',
    ...JOB_MEMORY.variables,
  };
}
