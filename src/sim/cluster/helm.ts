/** Simulated Helm. It installs a stand-in for each chart, and stores the same release records as real Helm. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { parse, parseAllDocuments } from 'yaml';
import { listAt, numberAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import { clusterOf, type Turn } from '../machine/turn.ts';
import { servedKinds } from './custom-kinds.ts';
import type { ObjectPath } from './kinds.ts';
import { standInManifests } from './stand-ins.ts';
import { deleteObject, write, writtenObject } from './written-objects.ts';
import { ciliumAnnotations, ciliumChartError, customKinds } from './cilium.ts';
import { chainCrds, chainStandIn, customObjects } from './chain-stand-ins.ts';

/** A simulator-only API resource for running Helm. Applying an object of this kind runs Helm with its `args` and `values`. */
export const HELM_COMMANDS = { apiVersion: 'helm.simulated/v1', plural: 'commands' } as const;

/** A simulator-only flag with the chart's role in the bootstrap chain. */
export const ROLE_FLAG = 'simulated-role';

/** Matches Cilium's published chart. A local chart may have other templates and defaults. */
const CILIUM_CHART = /^(oci:.*\/)?cilium$/;

type Args = readonly string[];

function flag(args: Args, name: string): string | undefined {
  return args.find((word) => word.startsWith(`--${name}=`))?.slice(name.length + 3);
}

/** The output of `helm template` and `helm show chart`. */
export function helmOutput(args: Args, values: Tree): string {
  const [verb, release = '', chart = ''] = args;
  if (verb === 'show') return `version: ${flag(args, 'version') ?? '0.0.0'}\n`;

  const role = flag(args, ROLE_FLAG);
  const namespace = flag(args, 'namespace') ?? 'default';
  const manifest = [
    args.includes('--include-crds') ? chainCrds(role) : '',
    role === undefined
      ? standInManifests(release, namespace, values, flag(args, 'version')?.replaceAll(/[^\w.]/g, ''))
      : chainStandIn({ role, release, chart, namespace, values }),
    verb === 'template' && CILIUM_CHART.test(chart) ? customObjects(customKinds(values), release) : '',
  ].join('');

  return manifest.replaceAll(/^---\n/gm, `---\n# Source: ${release}/templates/stand-in.yaml\n`);
}

/** The Helm arguments of a pod, or undefined if the pod does not run Helm. */
export function helmArgsOf(pod: Tree): Args | undefined {
  const [program, ...args] = listAt(listAt(pod, 'spec', 'containers')[0], 'args').map(String);
  return pod['kind'] === 'Pod' && program === 'helm' ? args : undefined;
}

/** Runs a new Helm pod's command immediately. The pod fails unless a ClusterRoleBinding makes its service account an administrator. */
export function runHelmPod(turn: Turn, path: ObjectPath, pod: Tree): void {
  const args = helmArgsOf(pod);
  if (args === undefined || args[0] === 'template') return;

  const name = textAt(pod, 'metadata', 'name');
  const [secret, binding] = ['Secret', 'ClusterRoleBinding'].map((kind) => findObject(turn, kind, name));
  const values = treeAt(parse(Buffer.from(textAt(secret, 'data', 'values.yaml') ?? '', 'base64').toString()));
  const message = binding === undefined ? 'secrets is forbidden' : runHelm(turn, args, values);
  const body = JSON.stringify({ status: { phase: 'Failed', message } });
  if (message !== undefined) write(turn, path, { how: 'merge', manager: 'kubelet', body });
}

/** Runs `upgrade --install`, `rollback` or `uninstall`. Returns Helm's error, if there is one. */
export function runHelm(turn: Turn, args: Args, values: Tree): string | undefined {
  const [verb, name = '', subject = ''] = args;
  const namespace = flag(args, 'namespace') ?? 'default';
  const history = releaseHistory(turn, name, namespace);
  const latest = history.at(-1);
  if (verb === 'uninstall') return uninstall(turn, name, history);

  const version = (numberAt(latest, 'version') ?? 0) + 1;
  if (verb === 'rollback') {
    const target = history.find((record) => String(record['version']) === subject);
    return deploy(turn, { ...target, version }, { history, from: latest, description: `Rollback to ${subject}` });
  }

  if (textAt(latest, 'info', 'status')?.startsWith('pending') === true)
    return 'UPGRADE FAILED: another operation (install/upgrade/rollback) is in progress';

  const isCilium = CILIUM_CHART.test(subject);
  const chartError = isCilium ? ciliumChartError(turn, values) : undefined;
  if (chartError !== undefined) return `${version === 1 ? 'INSTALLATION' : 'UPGRADE'} FAILED: ${chartError}`;

  const from = history.findLast((record) => textAt(record, 'info', 'status') === 'deployed') ?? latest;
  const given = flag(args, 'labels')?.split(',') ?? [];
  const record = {
    name,
    namespace,
    version,
    labels: { ...treeAt(latest, 'labels'), ...Object.fromEntries(given.map((label) => label.split('='))) },
    chart: { metadata: { name: subject.split('/').at(-1), version: flag(args, 'version') ?? '0.0.0' } },
    config: values,
    ...(isCilium && { simulatedAgent: ciliumAnnotations(flag(args, 'version'), values) }),
    manifest: helmOutput(args, values),
  };
  const foreign = without(releaseObjects(record), releaseObjects(from)).find((object) => {
    const cluster = clusterOf(turn);
    const path = pathOf(turn, object);
    const live = cluster && path && writtenObject(cluster, path);
    return live !== undefined && textAt(live, 'metadata', 'annotations', 'meta.helm.sh/release-name') !== name;
  });
  if (foreign !== undefined) return `${keyOf(foreign)} exists and cannot be imported into the current release`;

  return deploy(turn, record, { history, from, description: version === 1 ? 'Install complete' : 'Upgrade complete' });
}

interface Deployment {
  readonly history: readonly Tree[];
  readonly from: Tree | undefined;
  readonly description: string;
}

function deploy(turn: Turn, record: Tree, { history, from, description }: Deployment): string | undefined {
  const objects = releaseObjects(record);
  const ownershipAnnotations = {
    'meta.helm.sh/release-name': record['name'],
    'meta.helm.sh/release-namespace': record['namespace'],
  };
  const [failure] = objects.flatMap((object) => {
    const metadata = treeAt(object, 'metadata');
    const labels = { ...treeAt(metadata, 'labels'), 'app.kubernetes.io/managed-by': 'Helm' };
    const annotations = {
      ...ownershipAnnotations,
      ...(object['kind'] === 'DaemonSet' && treeAt(record, 'simulatedAgent')),
    };

    return put(turn, { ...object, metadata: { ...metadata, labels, annotations } }) ?? [];
  });
  put(turn, releaseSecret({ ...record, info: { status: failure === undefined ? 'deployed' : 'failed', description } }));
  if (failure !== undefined) return `UPGRADE FAILED: ${failure}`;

  for (const object of without(releaseObjects(from), objects)) if (!isKept(turn, object)) remove(turn, object);
  for (const old of history.filter((other) => textAt(other, 'info', 'status') === 'deployed'))
    put(turn, releaseSecret({ ...old, info: { status: 'superseded' } }));
  return undefined;
}

/** An upgrade reads the policy from the live object, not from the old manifest (helm pkg/kube/client.go). */
function isKept(turn: Turn, object: Tree): boolean {
  const live = findObject(turn, textAt(object, 'kind') ?? '', textAt(object, 'metadata', 'name'));
  return textAt(live, 'metadata', 'annotations', 'helm.sh/resource-policy') === 'keep';
}

/** Uninstalls a release. Longhorn's pre-delete hook fails unless the deletion was confirmed (longhorn-manager app/uninstall.go). */
function uninstall(turn: Turn, name: string, history: readonly Tree[]): string | undefined {
  if (name === 'longhorn' && textAt(findObject(turn, 'Setting', 'deleting-confirmation-flag'), 'value') !== 'true')
    return 'job longhorn-uninstall failed: BackoffLimitExceeded';
  for (const object of [...releaseObjects(history.at(-1)), ...history.map(releaseSecret)]) remove(turn, object);
  return undefined;
}

function releaseHistory(turn: Turn, name: string, namespace: string): readonly Tree[] {
  return Object.entries(clusterOf(turn)?.kubernetes.written ?? {})
    .filter(([key]) => key.startsWith(`v1 secrets ${namespace} sh.helm.release.v1.${name}.v`))
    .map(([, secret]): Tree => {
      const packed = Buffer.from(Buffer.from(textAt(secret, 'data', 'release') ?? '', 'base64').toString(), 'base64');
      return { ...treeAt(JSON.parse(gunzipSync(packed).toString())), labels: treeAt(secret, 'metadata', 'labels') };
    })
    .toSorted((one, other) => Number(one['version']) - Number(other['version']));
}

function releaseSecret({ labels, ...record }: Tree): Tree {
  const name = textAt(record, 'name');
  const version = String(numberAt(record, 'version'));

  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: `sh.helm.release.v1.${name}.v${version}`,
      namespace: record['namespace'],
      labels: { ...treeAt(labels), name, owner: 'helm', status: textAt(record, 'info', 'status'), version },
    },
    type: 'helm.sh/release.v1',
    data: { release: Buffer.from(gzipSync(JSON.stringify(record)).toString('base64')).toString('base64') },
  };
}

function releaseObjects(record: Tree | undefined): readonly Tree[] {
  return parseAllDocuments(textAt(record, 'manifest') ?? '').map((document) => treeAt(document.toJS()));
}

function keyOf(object: Tree): string {
  return `${textAt(object, 'kind')} "${textAt(object, 'metadata', 'name')}"`;
}

function without(objects: readonly Tree[], others: readonly Tree[]): readonly Tree[] {
  return objects.filter((object) => !others.some((other) => keyOf(other) === keyOf(object)));
}

function findObject(turn: Turn, kind: string, name: string | undefined): Tree | undefined {
  return Object.values(clusterOf(turn)?.kubernetes.written ?? {}).find(
    (object) => keyOf(object) === `${kind} "${name}"`,
  );
}

function pathOf(turn: Turn, object: Tree): ObjectPath | undefined {
  const cluster = clusterOf(turn);
  const kind = cluster && servedKinds(cluster, turn.now).find((one) => one.kind === object['kind']);
  const [name = '', namespace = 'default'] = ['name', 'namespace'].map((key) => textAt(object, 'metadata', key));
  return kind && { kind, name, namespace };
}

function put(turn: Turn, object: Tree): string | undefined {
  const path = pathOf(turn, object);
  const answer =
    path && write(turn, path, { how: 'apply', manager: 'helm', force: true, body: JSON.stringify(object) });
  return answer?.kind === 'refused' ? answer.why : undefined;
}

function remove(turn: Turn, object: Tree): void {
  const path = pathOf(turn, object);
  if (path !== undefined) deleteObject(turn, path);
}
