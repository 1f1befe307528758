/** The applications of the stories, as Flux gets them. Each has a namespace of its own. */
import { stringify } from 'yaml';
import { WORKLOAD_PATH } from '../controllers/workload.ts';

/** Flux syncs this folder every ten seconds, and prunes it. */
export const FAST_PATH = 'apps';

/** How long the writer of the HelmRelease needs to stop: four of Flux' intervals. */
const STOP_SECONDS = 40;

const IDLE = 'while :; do sleep 1; done';
const NOTE = '[ -e /data/note ] || echo saved >/data/note';
const SOURCE = { kind: 'GitRepository', name: 'flux-system', namespace: 'flux-system' };
const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

const RESTRICTED = {
  runAsNonRoot: true,
  runAsUser: 568,
  runAsGroup: 568,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

interface App {
  readonly script: string;
  /** Each is mounted at its name, unless `container` says otherwise. */
  readonly claims?: readonly string[];
  readonly pod?: object;
  readonly container?: object;
}

const on = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
const yamlOf = (...objects: readonly object[]): string => objects.map((object) => stringify(object)).join('---\n');

function namespaceOf(name: string, level = 'baseline'): object {
  return {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: { 'pod-security.kubernetes.io/enforce': level } },
  };
}

function claimOf(namespace: string, name: string): object {
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { namespace, name }, spec: CLAIM };
}

function templateOf({ script, claims = ['data'], pod, container }: App): object {
  const volumeMounts = claims.map((name) => ({ name, mountPath: `/${name}` }));

  return {
    metadata: { labels: { app: 'app' } },
    spec: {
      terminationGracePeriodSeconds: 1,
      tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
      containers: [{ name: 'app', image: 'busybox', command: ['sh', '-c', script], volumeMounts, ...container }],
      volumes: claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
      ...on('w-1'),
      ...pod,
    },
  };
}

/** The Deployment `app` with its PVCs. */
function deployed(namespace: string, app: App, spec: object = { replicas: 1 }): readonly object[] {
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace, name: 'app' },
    spec: {
      selector: { matchLabels: { app: 'app' } },
      strategy: { type: 'Recreate' },
      template: templateOf(app),
      ...spec,
    },
  };

  return [...(app.claims ?? ['data']).map((name) => claimOf(namespace, name)), deployment];
}

/** An application that writes `text` into an empty PVC. */
export function noteApp(namespace: string, claim: string, text: string, node = 'w-1'): string {
  const script = `[ -e /${claim}/note ] || echo ${text} >/${claim}/note; ${IDLE}`;

  return yamlOf(namespaceOf(namespace), ...deployed(namespace, { script, claims: [claim], pod: on(node) }));
}

function replicas(): string {
  const labelSelector = { matchLabels: { app: 'app' } };
  const spread = {
    maxSkew: 1,
    topologyKey: 'kubernetes.io/hostname',
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector,
  };
  const template = templateOf({
    script: `[ -e /data/note ] || hostname >/data/note; ${IDLE}`,
    pod: { volumes: [], nodeSelector: {}, topologySpreadConstraints: [spread] },
  });

  return yamlOf(namespaceOf('v1'), {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { namespace: 'v1', name: 'db' },
    spec: {
      replicas: 3,
      serviceName: 'db',
      podManagementPolicy: 'Parallel',
      selector: labelSelector,
      template,
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: CLAIM }],
    },
  });
}

/** It writes the time into both PVCs, and keeps the times that it found at its start. */
function twoClaims(): string {
  const script = `for d in db media; do cp /$d/time /$d/found; done
while :; do for d in db media; do date +%s >/$d/new && mv /$d/new /$d/time; done; sleep 1; done`;

  return yamlOf(namespaceOf('v2'), ...deployed('v2', { script, claims: ['db', 'media'] }));
}

function release(): Readonly<Record<string, string>> {
  const writer = {
    script: `${NOTE}; trap 'sleep ${STOP_SECONDS}; exit' TERM; ${IDLE}`,
    pod: { terminationGracePeriodSeconds: 2 * STOP_SECONDS },
  };

  return {
    'charts/writer/Chart.yaml': stringify({ apiVersion: 'v2', name: 'writer', version: '1.0.0' }),
    'charts/writer/templates/writer.yaml': yamlOf(...deployed('v3', writer)),
    [`${FAST_PATH}/v3.yaml`]: yamlOf(namespaceOf('v3'), {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { namespace: 'v3', name: 'writer' },
      spec: {
        interval: '10s',
        driftDetection: { mode: 'enabled' },
        install: { disableWait: true },
        chart: { spec: { chart: './charts/writer', sourceRef: SOURCE } },
      },
    }),
    [`${WORKLOAD_PATH}/apps.yaml`]: yamlOf({
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata: { namespace: 'flux-system', name: 'apps' },
      spec: { interval: '10s', path: `./${FAST_PATH}`, prune: true, sourceRef: SOURCE },
    }),
  };
}

function autoscaled(): string {
  return yamlOf(namespaceOf('v4-hpa'), ...deployed('v4-hpa', { script: `${NOTE}; ${IDLE}` }, {}), {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { namespace: 'v4-hpa', name: 'app' },
    spec: {
      minReplicas: 2,
      maxReplicas: 3,
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'app' },
    },
  });
}

function scheduled(): string {
  const template = templateOf({ script: `${NOTE}; sleep 35`, pod: { restartPolicy: 'Never' } });

  return yamlOf(namespaceOf('v5'), claimOf('v5', 'data'), {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { namespace: 'v5', name: 'tick' },
    spec: { schedule: '* * * * *', concurrencyPolicy: 'Forbid', jobTemplate: { spec: { template } } },
  });
}

function restricted(): string {
  const app = {
    script: `${NOTE}; ${IDLE}`,
    pod: { securityContext: { fsGroup: 568 } },
    container: { securityContext: RESTRICTED, volumeMounts: [{ name: 'data', mountPath: '/data', subPath: 'config' }] },
  };

  return yamlOf(namespaceOf('v6', 'restricted'), ...deployed('v6', app));
}

/** It sees all folders of w-1 as root. */
function inspector(): string {
  const volumes = [{ name: 'all', hostPath: { path: '/var/mnt/local-path-provisioner' } }];
  const container = { volumeMounts: [{ name: 'all', mountPath: '/all' }] };

  return yamlOf(
    namespaceOf('inspector', 'privileged'),
    ...deployed('inspector', { script: IDLE, claims: [], pod: { volumes }, container }),
  );
}

export function storyFiles(): Readonly<Record<string, string>> {
  const slow = {
    v1: replicas(),
    v2: twoClaims(),
    v4: noteApp('v4', 'data', 'saved'),
    'v4-hpa': autoscaled(),
    v5: scheduled(),
    v6: restricted(),
    v7: noteApp('v7', 'data', 'saved'),
    v8: noteApp('v8', 'data', 'fresh'),
    v10: noteApp('v10', 'data', 'saved'),
    namesake: noteApp('namesake', 'config', 'namesake'),
    inspector: inspector(),
  };

  return {
    ...Object.fromEntries(Object.entries(slow).map(([name, text]) => [`${WORKLOAD_PATH}/${name}.yaml`, text])),
    ...release(),
    [`${FAST_PATH}/v9.yaml`]: noteApp('v9', 'config', 'saved'),
  };
}
