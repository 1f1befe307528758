/** Writes to the simulated cluster by clients such as kubectl, Argo CD or Ichor: create, replace, patch and apply, with field ownership. */
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../base/record.ts';
import { parse } from 'yaml';
import { listAt, numberAt, textAt, treeAt, type Tree } from '../machine/tree.ts';
import { clusterOf, machineOf, updateCluster, type ClusterState, type Turn } from '../machine/turn.ts';
import { seededUuid } from '../seeded.ts';
import { isCniAgent } from './cni-agent.ts';
import { mergeFields } from './field-sets.ts';
import type { ObjectKind, ObjectPath } from './kinds.ts';
import { serverSideApply, recordUpdateOwnership, type Conflict } from './managed-fields.ts';
import { timeText } from './objects.ts';
import { withRetryState } from './fetch-retries.ts';

export interface ObjectWrite {
  readonly how: 'create' | 'replace' | 'merge' | 'apply' | 'json-patch';
  readonly manager: string;
  readonly force?: boolean;
  readonly body: string;
}

export type WriteAnswer =
  | { readonly kind: 'written'; readonly object: Tree }
  | { readonly kind: 'conflicts'; readonly conflicts: readonly Conflict[] }
  | { readonly kind: 'refused'; readonly why: string };

/** Works like `kubectl apply --server-side --force-conflicts`. Undefined if the body is not an object with a name. */
export function writeObject(turn: Turn, path: ObjectPath, body: string): Tree | undefined {
  const answer = write(turn, path, { how: 'apply', manager: 'kubectl', force: true, body });
  return answer.kind === 'written' ? answer.object : undefined;
}

/** Parses JSON or YAML. JSON is tried first because its parser is many times faster. */
export function parseBody(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return parse(body);
  }
}

export function write(turn: Turn, path: ObjectPath, { how, manager, force = false, body }: ObjectWrite): WriteAnswer {
  const cluster = clusterOf(turn);
  const sent = withoutStringData(parseBody(body));
  const name = path.name ?? textAt(sent, 'metadata', 'name');
  if (cluster === undefined || name === undefined || (!isRecord(sent) && !Array.isArray(sent)))
    return { kind: 'refused', why: 'the body is not an object with a name' };

  const namespace = path.kind.isNamespaced ? (path.namespace ?? 'default') : undefined;
  const key = keyOf(path.kind, namespace, name);
  const before = cluster.kubernetes.written[key];
  const writer = { manager, time: timeText(turn.now) };
  let after: Tree;

  if (Array.isArray(sent)) {
    const patched = before === undefined ? undefined : applyJsonPatch(before, sent);
    if (patched === undefined)
      return { kind: 'refused', why: 'the server rejected our request due to an error in our request' };
    after = recordUpdateOwnership(before, patched, writer);
  } else if (how === 'apply') {
    const outcome = serverSideApply(before, sent, writer, force);
    if ('conflicts' in outcome) return { kind: 'conflicts', conflicts: outcome.conflicts };
    after = outcome.object;
  } else {
    const merged = how === 'merge' ? mergeFields(before ?? {}, sent) : preserveManagedFields(before, sent);
    after = recordUpdateOwnership(before, isRecord(merged) ? withoutNulls(merged) : {}, writer);
  }

  const immutableError = before && immutableFieldError(path.kind.kind, before, after);
  if (immutableError !== undefined)
    return { kind: 'refused', why: `${path.kind.kind} "${name}" is invalid: ${immutableError}` };

  const object = withRetryState(before, withServerMetadata(turn, { path, name, namespace, before, after }), turn.now);
  const [writing] =
    path.kind.kind === 'Secret'
      ? (machineOf(turn).run?.following['kube-apiserver']?.secrets?.encryptionKeys ?? [])
      : [];
  const { secretKeys } = cluster.kubernetes;

  // An unchanged Secret is rewritten if it was encrypted with a different key.
  const isStale = writing !== undefined && secretKeys?.[key] !== writing;
  if (before !== undefined && !isStale && JSON.stringify(object) === JSON.stringify(before))
    return { kind: 'written', object: before };

  const resourceVersion = String(cluster.kubernetes.resourceVersion + 1);
  const stored = { ...object, metadata: { ...treeAt(object, 'metadata'), resourceVersion } };
  const keyed = isStale ? { ...cluster.kubernetes, secretKeys: { ...secretKeys, [key]: writing } } : cluster.kubernetes;
  store(turn, { ...cluster, kubernetes: keyed }, { ...keyed.written, [key]: stored });

  return { kind: 'written', object: stored };
}

function immutableFieldError(kind: string, before: Tree, after: Tree): string | undefined {
  const differs = (...keys: readonly string[]): boolean =>
    !isDeepStrictEqual(treeAt(before, ...keys), treeAt(after, ...keys));
  if (kind === 'StorageClass' && differs('parameters'))
    return 'parameters: Forbidden: updates to parameters are forbidden.';
  const hasSelector = ['DaemonSet', 'Deployment'].includes(kind);
  return hasSelector && differs('spec', 'selector') ? 'spec.selector: Invalid value: field is immutable' : undefined;
}

/** Folds a Secret's `stringData` into `data`, as the API server does. */
function withoutStringData(sent: unknown): unknown {
  if (!isRecord(sent) || sent['kind'] !== 'Secret' || !isRecord(sent['stringData'])) return sent;
  const { stringData, ...rest } = sent;
  const encoded = Object.entries(stringData).map(([key, text]) => [key, Buffer.from(String(text)).toString('base64')]);
  return { ...rest, data: { ...treeAt(sent, 'data'), ...Object.fromEntries(encoded) } };
}

/** Keeps the old `managedFields` when an object is replaced as a whole. */
function preserveManagedFields(before: Tree | undefined, sent: Tree): Tree {
  const managedFields = listAt(before, 'metadata', 'managedFields');
  return { ...sent, metadata: { ...treeAt(sent, 'metadata'), managedFields } };
}

interface ObjectChange {
  readonly path: ObjectPath;
  readonly name: string;
  readonly namespace: string | undefined;
  readonly before: Tree | undefined;
  readonly after: Tree;
}

/** Adds the server-assigned metadata, including a generation that counts changes to the spec. */
function withServerMetadata(turn: Turn, { path, name, namespace, before, after }: ObjectChange): Tree {
  const old = treeAt(before, 'metadata');
  const place = [path.kind.plural, namespace ?? '', name].join('/');
  const generation = numberAt(old, 'generation') ?? 0;
  const isChanged = before === undefined || JSON.stringify(before['spec']) !== JSON.stringify(after['spec']);

  return {
    ...after,
    apiVersion: path.kind.apiVersion,
    kind: path.kind.kind,
    metadata: {
      ...treeAt(after, 'metadata'),
      name,
      ...(namespace === undefined ? {} : { namespace }),
      uid: old['uid'] ?? seededUuid(turn.world.seed, `${place}/${turn.now}`),
      creationTimestamp: old['creationTimestamp'] ?? timeText(turn.now),
      generation: generation + (isChanged ? 1 : 0),
      resourceVersion: old['resourceVersion'],
    },
  };
}

/** Applies the JSON Patch (RFC 6902) operations that clients use: `test`, `add`, `replace` and `remove`. Undefined if a `test` fails. */
function applyJsonPatch(object: Tree, operations: readonly unknown[]): Tree | undefined {
  let current: Tree | undefined = object;
  for (const operation of operations) {
    const path = (textAt(operation, 'path') ?? '').split('/').slice(1);
    const keys = path.map((part) => part.replaceAll('~1', '/').replaceAll('~0', '~'));
    const value = isRecord(operation) ? operation['value'] : undefined;
    if (current === undefined) return undefined;

    if (textAt(operation, 'op') === 'test') {
      if (
        JSON.stringify(
          keys.reduce<unknown>((at, key) => (Array.isArray(at) ? at[Number(key)] : treeAt(at)[key]), current),
        ) !== JSON.stringify(value)
      )
        return undefined;
    } else current = withValue(current, keys, textAt(operation, 'op') === 'remove' ? undefined : value);
  }

  return current;
}

function withValue(tree: Tree, [key = '', ...rest]: readonly string[], value: unknown): Tree {
  const list = tree[key];
  if (Array.isArray(list) && rest.length > 0) return { ...tree, [key]: withItem(list, rest, value) };
  if (rest.length > 0) return { ...tree, [key]: withValue(treeAt(tree, key), rest, value) };
  const { [key]: _, ...others } = tree;
  return value === undefined ? others : { ...tree, [key]: value };
}

/** Sets or removes a list item for a JSON Patch. The index `-` appends; any other index replaces, since inserting is not supported. */
function withItem(
  list: readonly unknown[],
  [key = '', ...rest]: readonly string[],
  value: unknown,
): readonly unknown[] {
  const index = key === '-' ? list.length : Number(key);
  const item = rest.length === 0 ? value : withValue(treeAt(list[index]), rest, value);
  return list.toSpliced(index, 1, ...(item === undefined ? [] : [item]));
}

/** In a merge patch, null deletes a key. */
function withoutNulls(tree: Tree): Tree {
  return Object.fromEntries(
    Object.entries(tree).flatMap(([key, value]) =>
      value === null ? [] : [[key, isRecord(value) ? withoutNulls(value) : value] as const],
    ),
  );
}

/** Looks up a stored object. Returns undefined if no client has written it. */
export function writtenObject(
  { kubernetes }: ClusterState,
  { kind, namespace, name = '' }: ObjectPath,
): Tree | undefined {
  return kubernetes.written[keyOf(kind, kind.isNamespaced ? namespace : undefined, name)];
}

/** Deletes an object, and returns whether it existed. */
export function deleteObject(turn: Turn, { kind, namespace, name = '' }: ObjectPath): boolean {
  const cluster = clusterOf(turn);
  const key = keyOf(kind, kind.isNamespaced ? namespace : undefined, name);
  const { [key]: found, ...others } = cluster?.kubernetes.written ?? {};
  if (cluster === undefined || found === undefined) return false;
  store(turn, cluster, others);
  return true;
}

function store(turn: Turn, cluster: ClusterState, written: ClusterState['kubernetes']['written']): void {
  const { kubernetes } = cluster;
  // A CNI written by a client brings up the pod network, just like one from Talos' manifests.
  const isCni = kubernetes.cniInstalledAt === undefined && Object.values(written).some(isCniAgent);
  updateCluster(turn, {
    ...cluster,
    kubernetes: {
      ...kubernetes,
      written,
      resourceVersion: kubernetes.resourceVersion + 1,
      ...(isCni ? { cniInstalledAt: turn.now } : {}),
    },
  });
}

function keyOf({ apiVersion, plural }: ObjectKind, namespace: string | undefined, name: string): string {
  return [apiVersion, plural, namespace ?? '', name].join(' ');
}
