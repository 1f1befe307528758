/** The objects of a probe. They meet the Pod Security level `restricted`, apart from the host's network for `portClientPod`, and Kubernetes deletes them if Ichor is killed. */
import { isIPv6 } from 'node:net';
import { expiringJob, testPod } from '../../kubernetes/addons/test-pod.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { RECORD_NAMESPACE, RECORDS } from '../../kubernetes/records.ts';

export interface ProbeSpec {
  /** The probe's name, unique within the cluster. */
  readonly name: string;
  readonly image: string;
}

export const LIFETIME_MS = 300_000;
const PORT = 8080;

export function ownerJob(probe: ProbeSpec): Manifest {
  const pod = testPod({ ...probe, script: 'true', spec: POD, container: CONTAINER });
  return expiringJob({ ...pod, metadata: { name: probe.name } }, LIFETIME_MS);
}

/** Keeps a default-deny policy of the namespace from looking like a broken network. */
export function openPolicy({ name }: ProbeSpec): Manifest {
  const podSelector = { matchLabels: { [RECORDS.probe.name]: name } };
  const spec = { podSelector, policyTypes: ['Ingress', 'Egress'], ingress: [{}], egress: [{}] };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name }, spec };
}

/** A new Service tests that each node's proxy still picks up changes. It targets a named port that only the server pods have. */
export function serverService({ name }: ProbeSpec): Manifest {
  const spec = { selector: { [RECORDS.probe.name]: name }, ports: [{ port: PORT, targetPort: 'probe' }] };
  return { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec };
}

export function serverPod({ name, image }: ProbeSpec, nodeName: string, index: number): Manifest {
  const container = { ...CONTAINER, ports: [{ name: 'probe', containerPort: PORT }] };
  return testPod({
    name: `${name}-server-${index}`,
    image,
    script: SERVER_SCRIPT,
    spec: { ...POD, nodeName, restartPolicy: 'Always' },
    container,
  });
}

export interface Targets {
  readonly peers: readonly { readonly node: string; readonly ip: string }[];
  /** Without it, only the peers are called. */
  readonly serviceIp: string | undefined;
  /** The nodes' name servers, which the pod asks directly. */
  readonly nameServers?: readonly string[];
  /** The pod is left to the scheduler, which may choose only its node. */
  readonly isScheduled?: boolean;
}

export function clientPod(
  { name, image }: ProbeSpec,
  nodeName: string,
  index: number,
  { peers, serviceIp, nameServers = [], isScheduled = false }: Targets,
): Manifest {
  const env = [
    { name: 'PEERS', value: peers.map(({ node, ip }) => `${node}=${urlOf(ip)}`).join(' ') },
    { name: 'SERVICE', value: serviceIp === undefined ? '' : urlOf(serviceIp) },
    { name: 'ADDRESS', value: serviceIp ?? '' },
    { name: 'NAME', value: `${name}.${RECORD_NAMESPACE}` },
    { name: 'NAME_SERVERS', value: nameServers.join(' ') },
  ];
  const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] }];
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };

  return testPod({
    name: `${name}-${isScheduled ? 'placed' : 'client'}-${index}`,
    image,
    script: CLIENT_SCRIPT,
    spec: { ...POD, ...(isScheduled ? { affinity } : { nodeName }) },
    container: { ...CONTAINER, env },
  });
}

/**
 * Makes the node ask the registry for an image that it already has. The reference has a digest, so no tag moves and no layer is fetched. The
 * command does not exist, so nothing of the image runs.
 */
export function pullPod({ name }: ProbeSpec, nodeName: string, index: number, image: string): Manifest {
  const container = { ...CONTAINER, imagePullPolicy: 'Always', command: ['/ichor-pull-test'] };
  return testPod({ name: `${name}-pull-${index}`, image, script: '', spec: { ...POD, nodeName }, container });
}

export interface Port {
  /** What a failed test is called. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** The port of a server pod. */
export function podPort(ip: string): Port {
  return { name: 'pod', host: ip, port: PORT };
}

/** With `hostNetwork` it connects from the node's own network, as the node's services do. */
export function portClientPod(
  { name, image }: ProbeSpec,
  place: { readonly nodeName: string; readonly hostNetwork: boolean },
  index: number,
  ports: readonly Port[],
): Manifest {
  const env = [{ name: 'PORTS', value: ports.map((one) => `${one.name},${one.host},${one.port}`).join(' ') }];
  return testPod({
    name: `${name}-client-${index}`,
    image,
    script: PORTS_SCRIPT,
    spec: { ...POD, ...place },
    container: { ...CONTAINER, env },
  });
}

function urlOf(ip: string): string {
  return `http://${isIPv6(ip) ? `[${ip}]` : ip}:${PORT}`;
}

const POD = {
  activeDeadlineSeconds: LIFETIME_MS / 1_000,
  enableServiceLinks: false,
  securityContext: { runAsNonRoot: true, runAsUser: 65_534, seccompProfile: { type: 'RuntimeDefault' } },
  volumes: [{ name: 'files', emptyDir: {} }],
};

/** The container requests no resources, so that a full node still admits it. */
const CONTAINER = {
  imagePullPolicy: 'IfNotPresent',
  workingDir: '/tmp',
  volumeMounts: [{ name: 'files', mountPath: '/tmp' }],
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
};

export const SERVER_SCRIPT: string = `echo ok > small && head -c 65536 /dev/zero > large && exec httpd -f -p ${PORT}`;

/** A client runs all tests in parallel, each up to four times. */
const SCRIPT_START = `set -f
for tool in timeout wget nc nslookup; do command -v $tool > /dev/null || { echo "the image has no $tool"; exit 2; }; done
try() {
  name=$1; shift
  for pause in 0 1 2 3; do sleep $pause; "$@" > /dev/null 2>&1 < /dev/null && return; done
  echo "failed $name" >> failures; return 1
}`;

/** It prints the failed tests and exits with 1, so the kubelet copies them into the pod's status. */
const SCRIPT_END = `wait
[ ! -e failures ] || { cat failures; exit 1; }`;

/**
 * To test the upstream resolver it looks up a nonexistent name; any answer passes.
 *
 * `rightly` tries the search domains before the Service's full name, as an application's resolver does, and demands that the first answer has
 * the Service's address. A wildcard record in a search domain fails that. The script never connects to such an address.
 *
 * `outside` shows that a pod's own packets leave the cluster and are answered. Ordinary lookups do not, since the node's resolver forwards
 * them. Any answer of any name server passes. A cluster may forbid this traffic, so the test gives up sooner than the others.
 */
export const CLIENT_SCRIPT: string = `${SCRIPT_START}
get() { timeout 4 wget -q -Y off -O /dev/null "$1"; }
resolves() { timeout 6 nslookup "$1" | grep -q "$2"; }
zone=\`grep -o ' svc\\.[^ ]*' /etc/resolv.conf | head -n 1 | tr -d ' '\`
full=$NAME.\${zone%.}
rightly() {
  for domain in \`grep '^search' /etc/resolv.conf | cut -c 8-\` ''; do
    query=$full.\${domain%.}
    timeout 2 nslookup "\${query%.}." | grep -A 1 '^Name:' > answer || continue
    grep -qwF "$ADDRESS" answer
    return
  done
  return 0
}
outside() {
  for server in $NAME_SERVERS $NAME_SERVERS; do
    timeout 2 nslookup "$HOSTNAME.invalid." "$server" 2>&1 | grep -q "can't find\\|^Name:" && return
  done
  echo "failed outside" >> failures
}
[ -z "$NAME_SERVERS" ] || outside &
for peer in $PEERS; do
  { try "pod:\${peer%%=*}" get "\${peer#*=}/small" && try "large:\${peer%%=*}" get "\${peer#*=}/large"; } &
done
if [ -n "$SERVICE" ]; then
  try service get "$SERVICE/small" &
  try api timeout 6 nc -w 3 "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" &
  try dns resolves "$full." '^Name:' && {
    try upstream resolves "$HOSTNAME.invalid." 'NXDOMAIN\\|^Name:' &
    try address rightly
    wait
  } &
fi
${SCRIPT_END}`;

export const PORTS_SCRIPT: string = `${SCRIPT_START}
for one in $PORTS; do
  address=\${one#*,}
  try "\${one%%,*}" timeout 6 nc -w 3 "\${address%,*}" "\${address#*,}" &
done
${SCRIPT_END}`;
