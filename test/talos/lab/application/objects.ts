/** The objects of the witness application. All pods run BusyBox, also on control planes. */

export const NAMESPACE = 'witness';
export const NODE_PORT = 30_808;
/** The content of the Secret, which `web` serves, and of the pinned pod's file. */
export const GREETING = 'the witness is here';
export const FILE = '/data/kept';

/** `/cgi-bin/front` fetches the page from the Service by name, so one request from outside tests DNS, a Service and a replica. */
const WEB = `mkdir -p /tmp/www/cgi-bin && cd /tmp/www && ln -sf /page/index.html .
printf '#!/bin/sh\\necho\\nexec timeout 5 wget -qO- http://web:8080\\n' > cgi-bin/front
chmod +x cgi-bin/front && exec httpd -f -p 8080`;

/** Connects to the API's Service, and prints the pod's token. */
export const CALL_API = `timeout 10 nc -w 5 $KUBERNETES_SERVICE_HOST 443 < /dev/null > /dev/null &&
cat /var/run/secrets/kubernetes.io/serviceaccount/token`;

/** A new Service may take a minute to work, since the nodes share busy processors and CoreDNS caches a missing name for 30 s. */
const VISIT = `end=$((\`date +%s\` + 60))
until timeout 5 wget -qO- "http://$0:8080" > /tmp/answer 2>&1 && grep -q '${GREETING}' /tmp/answer; do
  [ \`date +%s\` -lt $end ] || { cat /tmp/answer; exit 1; }
  sleep 1
done`;

const IDLE = ['sleep', '2147483647'];
const POD = {
  terminationGracePeriodSeconds: 1,
  enableServiceLinks: false,
  tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
};
const CONTAINER = { name: 'main', image: 'busybox', imagePullPolicy: 'IfNotPresent' };
const WEB_PODS = { matchLabels: { app: 'web' } };

/** Everything but the pinned pod. */
export function applicationObjects(): readonly object[] {
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  const service = { type: 'NodePort', selector: WEB_PODS.matchLabels, ports: [{ port: 8080, nodePort: NODE_PORT }] };
  const budget = { selector: WEB_PODS, maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' };

  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } },
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'page' }, stringData: { 'index.html': GREETING } },
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: service },
    { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'web' }, spec: budget },
    web(),
    deployment('caller', 1, { containers: [{ ...CONTAINER, command: IDLE }] }),
  ];
}

/** The pod never writes its file, so a restart cannot hide a loss. */
export function keeper(node: string): object {
  return deployment('keeper', 1, {
    nodeSelector: { 'kubernetes.io/hostname': node },
    containers: [{ ...CONTAINER, command: IDLE, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: [{ name: 'data', hostPath: { path: '/var/lib/witness', type: 'DirectoryOrCreate' } }],
  });
}

/** A pod with a volume of a CSI driver that does not run. Kubernetes asks for the attachment, and the pod waits for it. */
export function volumeUser(name: string): readonly object[] {
  const size = { storage: '1Gi' };
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const volume = { ...common, capacity: size, csi: { driver: 'lab.test', volumeHandle: name } };
  const claim = { ...common, resources: { requests: size }, volumeName: name };

  return [
    deployment(name, 1, {
      containers: [{ ...CONTAINER, command: IDLE, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
    }),
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: claim },
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: volume },
  ];
}

/** A new Service for `web`, and a new pod on each node that succeeds when it gets the page by the Service's name. */
export function visit(name: string, nodes: readonly string[]): readonly object[] {
  const labels = { visit: name };
  const service = { selector: WEB_PODS.matchLabels, ports: [{ port: 8080 }] };
  const containers = [
    { ...CONTAINER, command: ['sh', '-c', VISIT, name], terminationMessagePolicy: 'FallbackToLogsOnError' },
  ];

  return [
    { apiVersion: 'v1', kind: 'Service', metadata: { name, labels }, spec: service },
    ...nodes.map((nodeName) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `${name}-${nodeName}`, labels },
      spec: { ...POD, nodeName, restartPolicy: 'Never', tolerations: [{ operator: 'Exists' }], containers },
    })),
  ];
}

function web(): object {
  const container = {
    ...CONTAINER,
    command: ['sh', '-c', WEB],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 3, timeoutSeconds: 10, failureThreshold: 10 },
    volumeMounts: [{ name: 'page', mountPath: '/page' }],
  };
  const spread = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'ScheduleAnyway' };

  return deployment('web', 2, {
    // As PID 1, httpd ignores SIGTERM. It serves for this long, while the proxies drop its address.
    terminationGracePeriodSeconds: 3,
    topologySpreadConstraints: [{ ...spread, labelSelector: WEB_PODS }],
    containers: [container],
    volumes: [{ name: 'page', secret: { secretName: 'page' } }],
  });
}

function deployment(name: string, replicas: number, pod: object): object {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { ...POD, ...pod } };
  const spec = { replicas, strategy: { type: 'Recreate' }, selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec };
}
