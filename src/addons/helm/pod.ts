/** Runs Helm in a short-lived pod on a control plane. The pod needs no pod network, and has permissions only while it changes the cluster. */
import { gunzipSync } from 'node:zlib';
import { renderDuration } from '../../base/duration.ts';
import { monotonic, sleep, withDeadline, type Clock } from '../../base/system.ts';
import { runProof, type Round } from '../../kubernetes/addons/proof.ts';
import { expiringJob, testPod } from '../../kubernetes/addons/test-pod.ts';
import { getKind } from '../../kubernetes/kinds/kind.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import type { KubernetesSession, Manifest, ObjectAddress, ObjectServer } from '../../kubernetes/port.ts';
import { RECORD_NAMESPACE, RECORDS } from '../../kubernetes/records.ts';
import { kubernetesYaml } from '../../kubernetes/yaml.ts';
import {
  changesCluster,
  HELM_DEADLINE_MS,
  helmFailure,
  kubeconfigText,
  CLIENT_SIDE_APPLY_SCRIPT,
  type Helm,
  type HelmCommand,
} from './port.ts';
import { FETCH_INDEX_SCRIPT } from './login.ts';

/** Reads a file through the Talos API. `node` is the Kubernetes Node name. */
export type ReadNodeFile = (node: string, path: string) => Promise<string>;

/** The control planes' proxy and private CAs for a host. Talos passes neither to pods. */
export type FindEgress = (host: string) => PodEgress;

interface PodEgress {
  readonly proxyVariables: Readonly<Record<string, string>>;
  readonly certificates: readonly string[];
}

export interface PodHelmOptions {
  readonly clock: Clock;
  readonly image: string;
  readonly readNodeFile?: ReadNodeFile;
  readonly egressTo?: FindEgress;
}

const NAME = RECORDS.helm.name;
const PLACE = { namespace: RECORD_NAMESPACE, name: NAME } as const;
const RBAC = 'rbac.authorization.k8s.io';
const ACCOUNT_FILES = '/var/run/secrets/kubernetes.io/serviceaccount';
const CA_FILE = 'site-ca.pem';
const CA_FOLDER = '/site-ca';
const PAUSE_MS = 1_000;
const REMOVAL_TIMEOUT_MS = 10_000;

/** The Helm pod and its supporting objects, in removal order: permissions first. */
const HELM_POD_OBJECTS: readonly ObjectAddress[] = [
  { apiVersion: `${RBAC}/v1`, plural: 'clusterrolebindings', name: NAME },
  ...['serviceaccounts', 'secrets', 'pods'].map((plural) => ({ apiVersion: 'v1', plural, ...PLACE })),
  { apiVersion: 'batch/v1', plural: 'jobs', ...PLACE },
];

export function createPodHelm({ clock, image, readNodeFile, egressTo }: PodHelmOptions): Helm {
  return async (command, session, signal) => {
    let log = '';
    const egress = egressTo?.(chartHost(command)) ?? { proxyVariables: {}, certificates: [] };
    const pod = helmPodManifest(command, image, egress);
    const proof = {
      name: 'helm',
      rounds: creationRounds(command, pod, session.target.port, egress),
      async beforeRemoval() {
        if (!changesCluster(command)) log = await readLog(session, readNodeFile, signal);
      },
    };
    const deadline = monotonic(clock) + HELM_DEADLINE_MS;

    try {
      for (;;) {
        const outcome = await runProof(session.objects, proof, signal);
        if (outcome.kind === 'proved')
          return changesCluster(command) ? '' : gunzipSync(Buffer.from(log, 'base64')).toString();
        if (outcome.kind === 'failed') throw helmFailure(command, outcome.why);
        if (monotonic(clock) >= deadline)
          throw helmFailure(command, `Ichor waited ${renderDuration(HELM_DEADLINE_MS)} for ${outcome.waitingFor}`);

        await sleep(clock, PAUSE_MS, signal);
      }
    } finally {
      // The cleanup also runs after an interruption. If the cleanup fails, the objects are removed when the Job expires.
      using limit = withDeadline(clock, REMOVAL_TIMEOUT_MS);
      await removeHelmPod(session.objects, limit.signal).catch(() => undefined);
    }
  };
}

/** Removes the pod, its permissions and its values. */
export async function removeHelmPod(server: ObjectServer, signal: AbortSignal): Promise<void> {
  for (const address of HELM_POD_OBJECTS) {
    const live = await server.get(address, { signal });
    if (live !== undefined) await server.remove(address, live.metadata.uid, { signal });
  }
}

function chartHost({ source }: HelmCommand): string {
  const address = source?.repository ?? source?.chart ?? '';
  return URL.canParse(address) ? new URL(address).host : '';
}

/** An expiring Job owns the account, the values and the pod, so Kubernetes removes them after a run that was killed. */
function creationRounds(command: HelmCommand, pod: Manifest, port: number, egress: PodEgress): readonly Round[] {
  const kubeconfig = kubeconfigText(
    { server: `https://localhost:${port}`, 'certificate-authority': `${ACCOUNT_FILES}/ca.crt` },
    { tokenFile: `${ACCOUNT_FILES}/token` },
  );
  const files = {
    'values.yaml': kubernetesYaml(command.source?.values ?? {}),
    kubeconfig,
    ...(command.login && { login: command.login.text }),
    ...(egress.certificates.length > 0 && { [CA_FILE]: egress.certificates.join('\n') }),
    ...egress.proxyVariables,
  };
  const data = Object.fromEntries(
    Object.entries(files).map(([name, content]) => [name, Buffer.from(content).toString('base64')]),
  );
  const binding = {
    apiVersion: `${RBAC}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name: NAME },
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', ...PLACE }],
  };
  const owned: Round = ([job]) => {
    const metadata = {
      ...PLACE,
      ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name: NAME, uid: job?.metadata.uid }],
    };
    return [
      { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
      { apiVersion: 'v1', kind: 'Secret', metadata, data },
      ...(changesCluster(command) ? [binding] : []),
      { ...pod, metadata },
    ];
  };

  return [() => [expiringJob(pod, HELM_DEADLINE_MS)], owned];
}

function helmPodManifest(command: HelmCommand, image: string, egress: PodEgress): Manifest {
  const hasCa = egress.certificates.length > 0;
  const variables = {
    HOME: '/tmp',
    VALUES: '/input/values.yaml',
    ...(changesCluster(command) && { KUBECONFIG: '/input/kubeconfig' }),
    ...(command.login && { [command.login.variable]: '/input/login', HELM_REPOSITORY_CACHE: '/tmp/charts' }),
    // Go reads these folders in addition to the image's bundle of public CAs.
    ...(hasCa && { SSL_CERT_DIR: `/etc/ssl/certs:${CA_FOLDER}` }),
  };

  // A proxy's password stays out of the pod's spec. Go uses no proxy for localhost, so the API server needs no exception.
  const proxies = Object.keys(egress.proxyVariables).map((name) => ({
    name,
    valueFrom: { secretKeyRef: { name: NAME, key: name } },
  }));
  const caVolume = { name: 'ca', secret: { secretName: NAME, items: [{ key: CA_FILE, path: CA_FILE }] } };

  return testPod({
    name: NAME,
    image,
    script: POD_SCRIPT,
    spec: {
      // Without a pod network there is neither cluster DNS nor a Service for the API.
      hostNetwork: true,
      dnsPolicy: 'Default',
      nodeSelector: { 'node-role.kubernetes.io/control-plane': '' },
      serviceAccountName: NAME,
      automountServiceAccountToken: changesCluster(command),
      activeDeadlineSeconds: HELM_DEADLINE_MS / 1_000,
      volumes: [{ name: 'input', secret: { secretName: NAME } }, ...(hasCa ? [caVolume] : [])],
    },
    container: {
      args: ['helm', ...command.args],
      env: [...Object.entries(variables).map(([name, value]) => ({ name, value })), ...proxies],
      volumeMounts: [
        { name: 'input', mountPath: '/input', readOnly: true },
        ...(hasCa ? [{ name: 'ca', mountPath: CA_FOLDER, readOnly: true }] : []),
      ],
    },
  });
}

/** On success, only `helm template` prints output. Secret data is stripped, and the rest is compressed to fit a large chart into one log file. */
export const POD_SCRIPT = `cd "$(mktemp -d)"
${CLIENT_SIDE_APPLY_SCRIPT}
${FETCH_INDEX_SCRIPT}
helm "$@" < "$VALUES" > output 2> errors || { tail -c 1500 errors; exit 1; }
[ "$1" = template ] || exit 0
awk 'function flush() { printf "%s", secret ? bare : whole; whole = bare = ""; secret = hidden = 0 }
/^---/ { flush() }
/^kind: .?Secret.?[ ]*$/ { secret = 1 }
/^[a-z]/ { hidden = /^(data|stringData):/ }
{ whole = whole $0 "\\n"; if (!hidden) bare = bare $0 "\\n" }
/^kind: / && !secret { plain = 1 }
/^---/ { plain = 0 }
plain { printf "%s", whole; whole = bare = "" }
END { flush() }' output | gzip -c | base64`;

/**
 * A kubelet with `rotate-server-certificates` serves no logs until its certificate is approved, and the approver needs the pod network that this
 * chart may bring. Talos can read the same log from the node's disk.
 */
async function readLog(
  session: KubernetesSession,
  readNodeFile: ReadNodeFile | undefined,
  signal: AbortSignal,
): Promise<string> {
  try {
    return await session.podLog(PLACE, { signal, timeoutMs: 60_000 });
  } catch (reason) {
    const pod = await getKind(session.objects, PODS, PLACE, { signal });
    const node = pod?.spec.nodeName;
    if (pod === undefined || node === undefined || readNodeFile === undefined) throw reason;
    return parseCriStdout(
      await readNodeFile(node, `/var/log/pods/${PLACE.namespace}_${NAME}_${pod.metadata.uid}/test/0.log`),
    );
  }
}

/** Each line of a CRI log is `TIME STREAM TAG TEXT`. A long line comes in parts with the tag P, and ends with the tag F. */
function parseCriStdout(log: string): string {
  const parts = [...log.matchAll(/^\S+ stdout ([PF]) (.*)$/gm)];
  return parts.map(([, tag, part = '']) => (tag === 'F' ? `${part}\n` : part)).join('');
}
