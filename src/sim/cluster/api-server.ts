/** The kube-apiserver of a simulated control plane: version, health, and reads and writes of objects. Both transports use it. */
import { definitionStatus, isCacheCold, servedKinds } from './custom-kinds.ts';
import { fillCalicoDefaults } from './calico.ts';
import { certificateUser } from './client-certificate.ts';
import { hasQuorum, acceptsWrites } from './etcd.ts';
import { restartKubeVip } from './kube-vip.ts';
import { restartKubeProxy } from './kube-proxy.ts';
import { editNode, nodePatch, removeNode } from './node-edit.ts';
import { withSyncStatus } from './gitops.ts';
import { leaseObjects, nodeObjects, timeText, type ClusterSnapshot, type KubernetesObject } from './objects.ts';
import type { Simulation } from '../simulation.ts';
import { versionOfImage } from '../machine/start-problem.ts';
import { listAt, textAt, treeAt } from '../machine/tree.ts';
import { eventObjects } from './event-objects.ts';
import { answerDiscovery, parseObjectPath, type ObjectKind, type ObjectPath } from './kinds.ts';
import { nodeMetrics } from './devices.ts';
import { pageOf } from './list-pages.ts';
import { jobObjects } from './jobs.ts';
import { longhornNodeRefusal, longhornNodes, reconcileLonghorn, storageClasses } from './longhorn.ts';
import { storedObjects } from './manifests.ts';
import { budgetObjects, deletePod, evictionRefusal } from './evictions.ts';
import { answerKubeletRequest } from './pod-logs.ts';
import { podObjects, systemWorkloads, orphanedPods } from './system-pods.ts';
import { runVolumePod } from './volume-backups.ts';
import { reconcilePods, storedWorkloads, workloadPods } from './workloads.ts';
import { parseBody, deleteObject, write, writtenObject, type ObjectWrite } from './written-objects.ts';
import { otherUserOf } from './other-users.ts';
import { denialText, isAuthorized } from './rbac.ts';
import { exceedsDataLimit, readsUndecryptableSecret } from './secret-objects.ts';
import { apiServices, endpointSlices } from './services.ts';
import { HELM_COMMANDS, runHelm, runHelmPod } from './helm.ts';

export interface ApiRequest {
  readonly method: string;
  /** The path, including the query string. */
  readonly path: string;
  /** The client's certificate as PEM, after the transport has verified its issuer. Absent for an anonymous client. */
  readonly clientCertificate?: string;
  /** The certificate that the client presented, whether or not it is valid. */
  readonly shownCertificate?: string;
  readonly headers?: Readonly<Record<string, unknown>>;
  readonly body?: string;
  /** For a PATCH, the content type selects the kind of patch. */
  readonly contentType?: string;
}

export interface ApiReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
  /** The value for the `Retry-After` header. */
  readonly retryAfterMs?: number;
}

export function answerKubernetes(simulation: Simulation, machine: string, request: ApiRequest): ApiReply {
  const { cluster } = simulation.view(machine);
  const url = new URL(request.path, 'https://kubernetes');
  if (cluster === undefined) return status(503, 'ServiceUnavailable', 'the server is starting');

  const health = answerHealth(url, hasQuorum(cluster.etcd));
  if (health !== undefined) return health;

  if (url.pathname === '/version') return json(200, versionOf(simulation, machine));

  const user =
    request.clientCertificate === undefined
      ? otherUserOf(simulation.view(machine), request)
      : certificateUser(request.clientCertificate);
  if (user === undefined) return status(401, 'Unauthorized', 'Unauthorized');
  if (!isAuthorized(cluster.kubernetes.written, user, request.method, url.pathname))
    return status(403, 'Forbidden', denialText(user, request.method, url.pathname));

  if (!hasQuorum(cluster.etcd))
    return status(504, 'Timeout', 'Timeout: request did not complete within the allotted timeout');
  if (readsUndecryptableSecret(simulation.view(machine), url.pathname))
    return status(
      500,
      'InternalError',
      'Internal error occurred: no matching key was found for the provided Secretbox transformer',
    );

  if (url.pathname.endsWith('/subjectaccessreviews')) return json(201, { status: { allowed: true } });
  if (!acceptsWrites(cluster.etcd) && needsEtcdSpace(request.method, url))
    return status(500, '', 'etcdserver: mvcc: database space exceeded');

  runControllers(simulation, machine, url.pathname);
  const snapshot = currentClusterView(simulation, machine);
  if (snapshot === undefined) return status(503, 'ServiceUnavailable', 'the server is starting');
  if (request.method === 'GET') return answerRead(snapshot, url);

  return webhookRefusal(snapshot, request, url) ?? answerWrite(simulation, machine, request, url);
}

/** A controller runs only when a request concerns its objects. */
function runControllers(simulation: Simulation, machine: string, path: string): void {
  const isOfPods = /\/(pods|deployments|statefulsets|poddisruptionbudgets|endpointslices)\b/.test(path);
  if (!isOfPods && !path.startsWith('/apis/longhorn.io/')) return;
  const snapshot = currentClusterView(simulation, machine);
  if (snapshot !== undefined) (isOfPods ? reconcilePods : reconcileLonghorn)(simulation, machine, snapshot);
}

function webhookRefusal(snapshot: ClusterSnapshot, { method, body = '' }: ApiRequest, url: URL): ApiReply | undefined {
  const name = /^\/apis\/longhorn\.io\/.*\/nodes\/([^/]+)$/.exec(url.pathname)?.[1];
  const why = name && longhornNodeRefusal(snapshot, name, method === 'DELETE' ? undefined : parseBody(body));
  return why ? status(422, 'Invalid', why) : undefined;
}

/** Whether etcd's NOSPACE alarm blocks the request. Reads and deletes still work, except that deleting a pod starts with a write. */
function needsEtcdSpace(method: string, url: URL): boolean {
  if (method === 'GET' || url.searchParams.has('dryRun')) return false;
  return method !== 'DELETE' || url.pathname.includes('/pods/');
}

function currentClusterView(simulation: Simulation, machine: string): ClusterSnapshot | undefined {
  const { cluster } = simulation.view(machine);
  const { clock, latencies } = simulation;
  return cluster === undefined ? undefined : { world: simulation.world(), cluster, now: clock.now(), latencies };
}

function answerHealth(url: URL, isEtcdUp: boolean): ApiReply | undefined {
  const path = url.pathname;
  if (!['/readyz', '/livez', '/healthz'].includes(path)) return undefined;

  const checks = [
    'ping',
    'log',
    ...(path === '/livez' ? [] : ['etcd', 'etcd-readiness']),
    'informer-sync',
    'poststarthook/start-apiserver-admission-initializer',
  ];
  const passes = (check: string): boolean => isEtcdUp || !check.startsWith('etcd');
  const isOk = checks.every(passes);
  if (isOk && !url.searchParams.has('verbose'))
    return { status: 200, contentType: 'text/plain; charset=utf-8', body: 'ok' };

  const lines = checks.map((check) => (passes(check) ? `[+]${check} ok` : `[-]${check} failed: reason withheld`));
  return {
    status: isOk ? 200 : 500,
    contentType: 'text/plain; charset=utf-8',
    body: `${lines.join('\n')}\n${path.slice(1)} check ${isOk ? 'passed' : 'failed'}\n`,
  };
}

function versionOf(simulation: Simulation, machine: string): Readonly<Record<string, string>> {
  const gitVersion = versionOfImage(simulation.view(machine).run?.following['kube-apiserver']?.image ?? '');
  const [major = '', minor = ''] = gitVersion.slice(1).split('.');

  return {
    major,
    minor,
    gitVersion,
    gitCommit: 'simulated',
    gitTreeState: 'clean',
    buildDate: '2026-01-01T00:00:00Z',
    goVersion: 'go1.26.8',
    compiler: 'gc',
    platform: 'linux/amd64',
  };
}

/** Listers for the kinds whose objects the cluster generates itself, in addition to stored ones. */
const DERIVED_OBJECT_LISTERS: Readonly<Record<string, (snapshot: ClusterSnapshot) => readonly KubernetesObject[]>> = {
  nodes: nodeObjects,
  pods: (snapshot) => [...podObjects(snapshot), ...orphanedPods(snapshot), ...workloadPods(snapshot)],
  customresourcedefinitions: (snapshot) =>
    storedObjects(snapshot, 'CustomResourceDefinition').map((definition) => ({
      ...definitionStatus(definition, snapshot.now),
      metadata: definition.metadata,
    })),
  daemonsets: (snapshot) => [...systemWorkloads(snapshot), ...storedWorkloads(snapshot, 'DaemonSet')],
  deployments: (snapshot) => storedWorkloads(snapshot, 'Deployment'),
  jobs: jobObjects,
  apiservices: apiServices,
  endpointslices: endpointSlices,
  poddisruptionbudgets: budgetObjects,
  storageclasses: storageClasses,
  statefulsets: (snapshot) => storedWorkloads(snapshot, 'StatefulSet'),
  leases: (snapshot) => [...leaseObjects(snapshot), ...storedObjects(snapshot, 'Lease')],
  events: eventObjects,
  namespaces: (snapshot) => [
    ...['default', 'kube-node-lease', 'kube-public', 'kube-system'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name, creationTimestamp: timeText(snapshot.cluster.kubernetes.manifestsAppliedAt ?? 0) },
      status: { phase: 'Active' },
    })),
    ...storedObjects(snapshot, 'Namespace'),
  ],
};

function answerRead(snapshot: ClusterSnapshot, url: URL): ApiReply {
  const kinds = servedKinds(snapshot.cluster, snapshot.now);
  const isAbsent = ({ apiVersion, plural }: ObjectKind): boolean =>
    apiVersion.startsWith('longhorn.io/') && plural === 'nodes' && longhornNodes(snapshot) === undefined;
  const discovery = answerDiscovery(
    url.pathname,
    kinds.filter((kind) => !isAbsent(kind)),
  );
  if (discovery !== undefined) return json(200, discovery);

  const log = answerKubeletRequest(snapshot, url.pathname);
  if (log !== undefined)
    return 'text' in log ? { status: 200, contentType: 'text/plain', body: log.text } : status(500, '', log.failure);

  const path = parseObjectPath(decodeURIComponent(url.pathname), kinds);
  const found = path === undefined ? undefined : listObjects(snapshot, path.kind);
  if (path === undefined || found === undefined)
    return status(404, 'NotFound', 'the server could not find the requested resource');

  const { kind, namespace, name } = path;
  const selector = parseSelector(url.searchParams.get('labelSelector') ?? '');
  const fields = parseFieldSelector(url.searchParams.get('fieldSelector') ?? '');
  const all = found.filter(
    (object) =>
      (namespace === undefined || object.metadata.namespace === namespace) &&
      selector(object.metadata.labels ?? {}) &&
      fields(object),
  );
  if (name === undefined) return answerList(snapshot, kind, all, url.searchParams);

  const object = all.find((candidate) => candidate.metadata.name === name);
  return object === undefined ? status(404, 'NotFound', `${kind.plural} "${name}" not found`) : json(200, object);
}

function answerList(
  snapshot: ClusterSnapshot,
  kind: ObjectKind,
  all: readonly KubernetesObject[],
  query: URLSearchParams,
): ApiReply {
  // While the cache is cold, a list is served from etcd only if it is cheap: it must have a limit and no selectors.
  const needsCache = !query.has('limit') || query.has('labelSelector') || query.has('fieldSelector');
  if (needsCache && isCacheCold(snapshot.cluster, kind, snapshot.now))
    return { ...status(429, 'TooManyRequests', 'storage is (re)initializing'), retryAfterMs: 1_000 };

  const page = pageOf(all, query, snapshot.now);
  if (page.kind === 'refused') return status(page.code, page.reason, page.message);

  const metadata = { resourceVersion: String(snapshot.cluster.kubernetes.resourceVersion), continue: page.next };
  return json(200, { kind: `${kind.kind}List`, apiVersion: kind.apiVersion, metadata, items: page.items });
}

/** Lists the objects of a kind. Returns undefined if the kind does not exist in this cluster. */
function listObjects(snapshot: ClusterSnapshot, kind: ObjectKind): readonly KubernetesObject[] | undefined {
  if (kind.apiVersion.startsWith('longhorn.io/') && kind.plural === 'nodes') return longhornNodes(snapshot);
  if (kind.apiVersion.startsWith('metrics.k8s.io/')) return nodeMetrics(snapshot);
  return (
    DERIVED_OBJECT_LISTERS[kind.plural]?.(snapshot) ??
    storedObjects(snapshot, kind.kind).map((object) => withSyncStatus(object, snapshot))
  );
}

/** Parses a selector such as `involvedObject.kind=Node,reason=Pulling`. */
function parseFieldSelector(text: string): (object: KubernetesObject) => boolean {
  const terms = text.split(',').filter((term) => term.includes('='));
  return (object) =>
    terms.every((term) => {
      const [path = '', value = ''] = term.split(/==?/);
      return (textAt(object, ...path.split('.')) ?? '') === value;
    });
}

/** Parses a label selector: comma-separated equality, `in`, `notin` and existence terms. */
function parseSelector(text: string): (labels: Readonly<Record<string, string>>) => boolean {
  const terms =
    text
      .match(/[^,()]+(?:\([^)]*\))?/g)
      ?.map((term) => term.trim())
      .filter((term) => term !== '') ?? [];
  const tests = terms.map((term): ((labels: Readonly<Record<string, string>>) => boolean) => {
    const set = /^(\S+)\s+(in|notin)\s+\(([^)]*)\)$/.exec(term);
    if (set !== null) {
      const [, key = '', operator, values = ''] = set;
      const wanted = values.split(',').map((value) => value.trim());
      return (labels) => (operator === 'in') === (labels[key] !== undefined && wanted.includes(labels[key]));
    }

    const equal = /^([^=!\s]+)\s*(==|=|!=)\s*(\S*)$/.exec(term);
    if (equal !== null) {
      const [, key = '', operator, value = ''] = equal;
      return (labels) => (operator === '!=') !== (labels[key] === value);
    }

    return term.startsWith('!')
      ? (labels) => labels[term.slice(1)] === undefined
      : (labels) => labels[term] !== undefined;
  });

  return (labels) => tests.every((test) => test(labels));
}

/** Handles writes. Nodes can only be patched and deleted; other objects can also be created, replaced and applied. */
function answerWrite(simulation: Simulation, machine: string, request: ApiRequest, url: URL): ApiReply {
  const { method, body = '' } = request;
  const { cluster } = simulation.view(machine);
  const kinds = cluster === undefined ? [] : servedKinds(cluster, simulation.clock.now());
  const pathname = decodeURIComponent(url.pathname);
  if (pathname.endsWith('/eviction')) return evict(simulation, machine, pathname, body);
  if (pathname.startsWith(`/apis/${HELM_COMMANDS.apiVersion}/`)) return answerHelm(simulation, machine, body);

  const path = parseObjectPath(pathname.replace(/\/status$/, ''), kinds);
  if (path === undefined) return status(404, 'NotFound', 'the server could not find the requested resource');
  if (path.kind.kind === 'Node' && path.kind.apiVersion === 'v1') return writeNode(simulation, machine, request, url);

  const conflict = checkPreconditions(simulation, machine, { method, path, body });
  if (conflict !== undefined) return conflict;
  if (method === 'DELETE' && path.kind.kind === 'Pod') {
    const { namespace = 'default', name = '' } = path;
    const snapshot = currentClusterView(simulation, machine);
    const pod = (snapshot === undefined ? [] : [...podObjects(snapshot), ...workloadPods(snapshot)]).find(
      ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
    );
    simulation.act(machine, (turn) => {
      deletePod(turn, namespace, name);
      if (pod !== undefined) restartKubeVip(turn, pod);
      if (pod !== undefined) restartKubeProxy(turn, pod);
    });

    return json(200, { kind: 'Status', apiVersion: 'v1', status: 'Success' });
  }

  if (method === 'DELETE')
    return simulation.act(machine, (turn) => deleteObject(turn, path))
      ? json(200, { kind: 'Status', apiVersion: 'v1', status: 'Success' })
      : status(404, 'NotFound', `${path.kind.plural} "${path.name ?? ''}" not found`);

  const how = writeMode(request);
  if (how === undefined) return status(415, 'UnsupportedMediaType', 'the body of the request was in an unknown format');
  if (exceedsDataLimit(path, body)) return status(422, 'Invalid', 'data: Too long: may not be more than 1048576 bytes');

  const isDryRun = url.searchParams.get('dryRun') === 'All';
  const answer = simulation.act(machine, (turn) => {
    const before = turn.world;
    const written = write(turn, path, {
      how,
      manager: url.searchParams.get('fieldManager') ?? 'unknown',
      force: url.searchParams.get('force') === 'true',
      body,
    });
    if (written.kind === 'written') fillCalicoDefaults(turn, path, written.object);
    if (written.kind === 'written') runHelmPod(turn, path, written.object);
    if (isDryRun) turn.world = before;

    return written;
  });
  if (answer.kind === 'written' && how !== 'merge' && !isDryRun) runVolumePod(simulation, machine, path, answer.object);
  if (answer.kind === 'refused')
    return status(how === 'json-patch' || answer.why.includes(' is invalid: ') ? 422 : 400, 'Invalid', answer.why);
  if (answer.kind === 'written') return json(method === 'POST' ? 201 : 200, answer.object);

  const causes = answer.conflicts.map(({ field, manager }) => ({
    reason: 'FieldManagerConflict',
    message: `conflict with "${manager}"`,
    field,
  }));
  const message = `Apply failed with ${causes.length} conflict${causes.length === 1 ? '' : 's'}`;

  return json(409, { kind: 'Status', status: 'Failure', reason: 'Conflict', code: 409, message, details: { causes } });
}

function answerHelm(simulation: Simulation, machine: string, body: string): ApiReply {
  const command = parseBody(body);
  const failure = simulation.act(machine, (turn) =>
    runHelm(turn, listAt(command, 'args').map(String), treeAt(command, 'values')),
  );
  return failure === undefined ? json(200, command) : status(422, 'Invalid', failure);
}

function evict(simulation: Simulation, machine: string, pathname: string, body: string): ApiReply {
  const [, namespace = '', name = ''] = /\/namespaces\/([^/]+)\/pods\/([^/]+)\/eviction$/.exec(pathname) ?? [];
  const snapshot = currentClusterView(simulation, machine);
  const pods = snapshot === undefined ? [] : [...podObjects(snapshot), ...workloadPods(snapshot)];
  const pod = pods.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
  if (snapshot === undefined || pod === undefined) return status(404, 'NotFound', `pods "${name}" not found`);

  const uid = textAt(parseBody(body), 'deleteOptions', 'preconditions', 'uid');
  if (uid !== undefined && uid !== pod.metadata['uid'])
    return status(409, 'Conflict', `pods "${name}": the UID in the precondition does not match the UID in record`);

  const refusal = evictionRefusal(snapshot, pod);
  if (refusal === undefined) {
    simulation.act(machine, (turn) => deletePod(turn, namespace, name));
    return json(201, { kind: 'Status', apiVersion: 'v1', status: 'Success', code: 201 });
  }

  const { code, reason, message, cause } = refusal;
  const details = cause === undefined ? {} : { details: { causes: [{ reason: 'DisruptionBudget', message: cause }] } };
  return json(code, { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason, code, message, ...details });
}

function writeMode({ method, contentType = '' }: ApiRequest): ObjectWrite['how'] | undefined {
  if (method === 'POST') return 'create';
  if (method === 'PUT') return 'replace';

  switch (contentType.split(';')[0]) {
    case 'application/apply-patch+yaml':
      return 'apply';
    case 'application/json-patch+json':
      return 'json-patch';
    case 'application/merge-patch+json':
    case 'application/strategic-merge-patch+json':
      return 'merge';
    default:
      return undefined;
  }
}

interface WriteRequest {
  readonly method: string;
  readonly path: ObjectPath;
  readonly body: string;
}

/** Checks preconditions: a POST needs an unused name, and a resourceVersion in a PUT, PATCH or DELETE must match. */
function checkPreconditions(simulation: Simulation, machine: string, writeRequest: WriteRequest): ApiReply | undefined {
  const { method, path, body } = writeRequest;
  const { cluster } = simulation.view(machine);
  const sent = body === '' ? undefined : parseBody(body);
  const hasResourceVersion = textAt(sent, 'metadata', 'resourceVersion') !== undefined;
  if (cluster === undefined || (method === 'PATCH' && !hasResourceVersion)) return undefined;

  const name = path.name ?? textAt(sent, 'metadata', 'name') ?? '';
  const present = writtenObject(cluster, { ...path, name });
  const what = `${path.kind.plural} "${name}"`;
  if (method === 'POST')
    return present === undefined ? undefined : status(409, 'AlreadyExists', `${what} already exists`);

  const place = method === 'DELETE' ? 'preconditions' : 'metadata';
  const wanted = textAt(sent, place, 'resourceVersion');
  const uid = method === 'DELETE' ? textAt(sent, place, 'uid') : undefined;
  if (present !== undefined && uid !== undefined && uid !== textAt(present, 'metadata', 'uid'))
    return status(409, 'Conflict', `${what}: the UID in the precondition does not match the UID in record`);
  if (present === undefined || wanted === undefined || wanted === textAt(present, 'metadata', 'resourceVersion'))
    return present === undefined && wanted !== undefined ? status(404, 'NotFound', `${what} not found`) : undefined;

  return status(409, 'Conflict', `Operation cannot be fulfilled on ${what}: the object has been modified`);
}

function writeNode(simulation: Simulation, machine: string, { method, body = '' }: ApiRequest, url: URL): ApiReply {
  if (method === 'PATCH') return patchNode(simulation, machine, url, body);
  if (method !== 'DELETE') return status(405, 'MethodNotAllowed', 'the simulated API server does not write this');

  const name = url.pathname.slice(url.pathname.lastIndexOf('/') + 1);
  const answer = simulation.act(machine, (turn) =>
    removeNode(turn, name, textAt(parseBody(body), 'preconditions', 'uid')),
  );
  if (answer === 'removed') return json(200, { kind: 'Status', apiVersion: 'v1', status: 'Success' });

  return answer === 'absent'
    ? status(404, 'NotFound', `nodes "${name}" not found`)
    : status(409, 'Conflict', `nodes "${name}": the UID in the precondition does not match the UID in record`);
}

/** Patches a Node's labels, annotations, taints or cordon, as sent by `kubectl label`, `annotate`, `taint`, `edit` and `cordon`. */
function patchNode(simulation: Simulation, machine: string, url: URL, body: string): ApiReply {
  const name = /^\/api\/v1\/nodes\/([^/]+)$/.exec(url.pathname)?.[1] ?? '';
  const patch = nodePatch.safeParse(JSON.parse(body));
  if (!patch.success) return status(422, 'Invalid', 'the simulated API server does not write this');

  const manager = url.searchParams.get('fieldManager') ?? 'unknown';
  if (!editNode(simulation, name, patch.data, manager)) return status(404, 'NotFound', `nodes "${name}" not found`);

  const { cluster } = simulation.view(machine);
  if (cluster === undefined) return status(503, 'ServiceUnavailable', 'the server is starting');

  const snapshot = { world: simulation.world(), now: simulation.clock.now(), latencies: simulation.latencies };
  return json(
    200,
    nodeObjects({ ...snapshot, cluster }).find((node) => node.metadata.name === name),
  );
}

function json(code: number, value: unknown): ApiReply {
  return { status: code, contentType: 'application/json', body: JSON.stringify(value) };
}

function status(code: number, reason: string, message: string): ApiReply {
  return json(code, { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, reason, code });
}
