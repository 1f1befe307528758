/** The objects that a control plane derives from its secrets: the bootstrap token's Secret and the CA ConfigMaps. */
import { textAt, treeAt, type Tree } from '../machine/tree.ts';
import { clusterOf, runOf, startJob, updateRun, type ClusterState, type Turn } from '../machine/turn.ts';
import { KINDS, type ObjectPath } from './kinds.ts';
import { parseBody, write, writtenObject } from './written-objects.ts';
import type { MachineView } from '../machine/view.ts';
import type { KubernetesCluster } from './kubernetes.ts';

const ROOT_CA = 'kube-root-ca.crt';
const EXTENSION_TRUST = 'extension-apiserver-authentication';

function pathOf(kindName: string, name: string, namespace = 'kube-system'): ObjectPath {
  const kind = KINDS.find((known) => known.kind === kindName);
  if (kind === undefined) throw new Error(`the simulator serves no ${kindName}`);
  return { kind, name, namespace };
}

function tokenPath(token: string): ObjectPath {
  return pathOf('Secret', `bootstrap-token-${token.slice(0, 6)}`);
}

export function isBootstrapToken(cluster: ClusterState, token = ''): boolean {
  const secret = textAt(writtenObject(cluster, tokenPath(token)), 'data', 'token-secret');
  return secret === Buffer.from(token.slice(7)).toString('base64');
}

/** Talos creates the token's Secret once, and never changes or removes it. The CA lists in `extension-apiserver-authentication` only grow. */
export function publishSecrets(turn: Turn): void {
  const cluster = clusterOf(turn);
  const run = runOf(turn);
  const secrets = run.following['kube-apiserver']?.secrets;
  if (cluster === undefined || secrets === undefined) return;

  const put = (path: ObjectPath, fields: Tree): void => {
    const object = {
      apiVersion: 'v1',
      kind: path.kind.kind,
      metadata: { name: path.name, namespace: path.namespace },
      ...fields,
    };
    write(turn, path, { how: 'merge', manager: 'kube-apiserver', body: JSON.stringify(object) });
  };
  const { bootstrapToken: token, ca } = secrets;
  const authConfigMapPath = pathOf('ConfigMap', EXTENSION_TRUST);
  const before = writtenObject(cluster, authConfigMapPath);

  if (
    token !== undefined &&
    writtenObject(cluster, tokenPath(token)) === undefined &&
    (run.publishedToken !== token || before === undefined)
  )
    put(tokenPath(token), {
      type: 'bootstrap.kubernetes.io/token',
      stringData: { 'token-id': token.slice(0, 6), 'token-secret': token.slice(7) },
    });

  if (run.publishedToken !== token && token !== undefined) updateRun(turn, { publishedToken: token });
  for (const [key, own] of [
    ['client-ca-file', secrets.acceptedCas],
    ['requestheader-client-ca-file', secrets.aggregatorCas],
  ] as const) {
    const known = textAt(before, 'data', key) ?? '';
    const missing = own.filter((pem) => !known.includes(pem));
    if (missing.length > 0) put(authConfigMapPath, { data: { [key]: known + missing.join('') } });
  }

  // The controller-manager leader publishes its issuing CA. In the simulator, the leader is the control plane whose name sorts first.
  const isLeader = Object.keys(cluster.kubernetes.apiServers).toSorted()[0] === turn.name;
  if (isLeader && ca !== undefined && publishedCa(cluster) !== ca.crt && !publishesRestoredCa(turn))
    put(pathOf('ConfigMap', ROOT_CA), { data: { 'ca.crt': ca.crt } });
}

function publishedCa(cluster: ClusterState): string | undefined {
  return textAt(writtenObject(cluster, pathOf('ConfigMap', ROOT_CA)), 'data', 'ca.crt');
}

/** A backup's CA stays published until the controller manager gets its Lease. Here that comes after the kubelets, the worse outcome of a real race. */
export function holdRestoredCa(turn: Turn): void {
  const cluster = clusterOf(turn);
  const published = cluster && publishedCa(cluster);
  if (published !== undefined && published !== runOf(turn).config?.facts.kubernetesCa?.crt)
    startJob(turn, 'restored-lease', 4 * 60_000);
}

/** True while a pod that starts would read a CA that has been replaced. */
export function publishesRestoredCa({ world }: Turn): boolean {
  return Object.values(world.machines).some(({ jobs }) => 'restored-lease' in jobs);
}

/** The CAs of `extension-apiserver-authentication`, as one text. */
export function extensionCas({ written }: KubernetesCluster): string {
  return Object.values(treeAt(written[`v1 configmaps kube-system ${EXTENSION_TRUST}`], 'data')).join('');
}

/** The values of a Secret or ConfigMap may total at most 1 MiB. */
export function exceedsDataLimit({ kind: { kind } }: ObjectPath, body: string): boolean {
  const maxBytes = 1024 * 1024;
  if ((kind !== 'Secret' && kind !== 'ConfigMap') || Buffer.byteLength(body) <= maxBytes) return false;
  const values = Object.values(treeAt(parseBody(body), 'data'));
  const encoding = kind === 'Secret' ? 'base64' : 'utf8';
  return values.reduce<number>((sum, value) => sum + Buffer.byteLength(String(value), encoding), 0) > maxBytes;
}

/** Whether a request for this path reads a Secret that the API server cannot decrypt. */
export function readsUndecryptableSecret({ run, cluster }: MachineView, pathname: string): boolean {
  const [isSecrets, namespace, name] =
    /^\/api\/v1\/(?:namespaces\/([^/]+)\/)?secrets(?:\/([^/]+))?$/.exec(pathname) ?? [];
  const keys = run?.following['kube-apiserver']?.secrets?.encryptionKeys;
  if (isSecrets === undefined || keys === undefined || cluster === undefined) return false;

  return Object.entries(cluster.kubernetes.secretKeys ?? {}).some(([place, key]) => {
    const [, , itsNamespace, itsName] = place.split(' ');
    const isRequested = (namespace ?? itsNamespace) === itsNamespace && (name ?? itsName) === itsName;
    return isRequested && place in cluster.kubernetes.written && !keys.includes(key);
  });
}
