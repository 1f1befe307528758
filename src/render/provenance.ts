/**
 * Finds the source of a value in a machine config, by replay (docs/design/02): the layers are applied one after another, and the last one
 * that changed the value is its source. The merge itself does not track origins.
 */
import { isRecord } from '../base/record.ts';
import { IchorError, type SourcePosition } from '../base/errors.ts';
import type { Cluster, NodeSpec, Origin } from '../spec/model.ts';
import { plainDocuments, typedDocuments, type Document, type PlainValue } from '../talos/documents-text.ts';
import { createPatcher } from '../talos/patch/patch.ts';
import type { ConfigDocument } from '../talos/values/document.ts';
import { withAddressPin } from './address-pin.ts';
import { etcdFormForPatch, finalEtcdForm } from './etcd-form.ts';
import { renderFragments } from './fragments.ts';
import { layersOf, type RenderInput } from './layers.ts';
import { OlderPatches } from './older-patch.ts';
import { createPatchLocator, createValueLocator, leavesOf } from './patch-place.ts';
import { withPatchErrors } from './renderer.ts';
import { withoutRepeatedNames } from './certificate-names.ts';

export type ConfigLayer =
  /** The config that Talos generates for this version. */
  | { readonly kind: 'talos'; readonly talos: string }
  /** The setting rendered from a cluster file key. */
  | { readonly kind: 'spec'; readonly key: string; readonly origin?: Origin }
  | { readonly kind: 'patch'; readonly origin: Origin };

export interface TraceStep {
  readonly layer: ConfigLayer;
  /** The value after the layer, or undefined if the layer removed it. */
  readonly value: PlainValue | undefined;
}

export interface PathExplanation {
  readonly document: DocumentName;
  /** Keys and list positions in the document. */
  readonly path: readonly (string | number)[];
  readonly value: PlainValue | undefined;
  /** Each layer that set, changed or removed the value, in order. The last layer overrides the others. */
  readonly trace: readonly TraceStep[];
}

export interface DocumentName {
  /** The document's kind, or `v1alpha1` for the legacy document, which has no `kind` field. */
  readonly kind: string;
  readonly name?: string;
}

export interface Replay {
  readonly snapshots: readonly Snapshot[];
}

interface Snapshot {
  readonly layer: ConfigLayer;
  readonly documents: readonly Document[];
  /** The path in the cluster file that a setting is rendered from. */
  readonly from?: readonly string[];
  /** Finds a value's source position. Set only for patch layers. */
  readonly placeOf?: ReturnType<typeof createPatchLocator>;
  readonly findValue?: ReturnType<typeof createValueLocator>;
}

/**
 * Traces the value at a path such as `machine.install.image`, `HostnameConfig.hostname`, `UserVolumeConfig/data.provisioning.maxSize` or
 * `cluster.apiServer.certSANs[0]`.
 */
export function explainPath(input: RenderInput, path: string): PathExplanation {
  return explainIn(replay(input), path);
}

/** Traces a path through the replayed layers. Also accepts the bracket syntax that findings use: `machine.sysctls["vm.max_map_count"]`. */
function explainIn({ snapshots }: Replay, written: string): PathExplanation {
  const path = written.replaceAll(/\["([^"]*)"\]/g, '.$1');
  const all = snapshots.flatMap(({ documents }) => documents);
  const { document, rest } = documentAt(all, path);
  const keys = splitPathKeys(
    all.filter((candidate) => matchesDocumentName(candidate, document)).map(({ value }) => value),
    rest,
    path,
  );
  const trace = traceOf(snapshots, document, keys);

  return { document, path: keys, value: trace.at(-1)?.value, trace };
}

export function replay(input: RenderInput): Replay {
  const { node, cluster } = input;
  const layers = layersOf(input);
  const patcher = createPatcher(node.talos, { keepSelectors: true });
  let typed = typedDocuments(layers.base, patcher.context);
  const snapshots: Snapshot[] = [];
  const recordLayer = (
    layer: ConfigLayer,
    documents: readonly ConfigDocument[],
    locators: Pick<Snapshot, 'from' | 'placeOf' | 'findValue'> = {},
  ): void => {
    typed = documents;
    const plain = plainDocuments(finalEtcdForm(withoutRepeatedNames(documents), node), patcher.context);
    snapshots.push({ layer, documents: plain, ...locators });
  };
  recordLayer({ kind: 'talos', talos: node.talos }, typed);

  for (const setting of layers.settings) {
    const patch = patcher.load(renderFragments(setting.fragments));
    recordLayer(specLayer(cluster, node, setting.from), patcher.apply(typed, patch).documents, { from: setting.from });
  }

  const older = new OlderPatches(node.talos, patcher.context);
  const prepared = { role: node.role, patches: older.prepare(layers.patches) };

  for (const [index, patch] of layers.patches.entries()) {
    const { documents } = withPatchErrors(patch, node, () => {
      const text = older.adaptForNode(index, prepared, typed);
      return text === undefined
        ? { documents: typed }
        : patcher.apply(etcdFormForPatch(typed, text, node.talos), patcher.load(text));
    });
    recordLayer({ kind: 'patch', origin: patch.origin }, documents, {
      placeOf: createPatchLocator(patch, layers.minor),
      findValue: createValueLocator(patch, layers.minor),
    });
  }

  const { documents, pin } = withAddressPin(typed, node, patcher.context);
  const from = ['nodes', node.name, 'address'];
  if (pin !== undefined) recordLayer(specLayer(cluster, node, from), documents, { from });

  return { snapshots };
}

export interface FileSetting {
  /** `v1alpha1`, `Kind` or `Kind/name` */
  readonly document: string;
  readonly path: string;
  readonly value: string;
  readonly where: SourcePosition;
}

/** What the user's files have set in the final config, or deleted from it, each with its line. */
export function settingsOfFile(input: RenderInput): readonly FileSetting[] {
  const replayed = replay(input);
  const { snapshots } = replayed;
  const values = (snapshots.at(-1)?.documents ?? []).flatMap(({ kind = 'v1alpha1', name, value: whole }) =>
    settingLeaves(whole).flatMap(({ keys, value }) => {
      const document = { kind, name };
      const layer = findSourceLayer(replayed, document, keys);
      if (layer === undefined || layer.kind === 'talos') return [];

      const source = snapshots.findLast((_, index) => String(valueIn(snapshots[index - 1], document, keys)) !== value);
      const exact =
        layer.kind === 'patch' ? source?.findValue?.(document, keys, value) : ownKey(input, layer.key, [kind, ...keys]);
      const where = exact ?? layer.origin?.where;
      const path = keys
        .map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`))
        .join('')
        .slice(1);

      return where === undefined ? [] : { document: name === undefined ? kind : `${kind}/${name}`, path, value, where };
    }),
  );

  return [...values, ...deletedDocuments(replayed)];
}

/** The documents that Talos generates and a line of the user's files has deleted. */
function deletedDocuments(replayed: Replay): readonly FileSetting[] {
  const { snapshots } = replayed;
  return (snapshots[0]?.documents ?? []).flatMap(({ kind = 'v1alpha1', name }) => {
    const document = { kind, name };
    if (valueIn(snapshots.at(-1), document, []) !== undefined) return [];

    const layer = findSourceLayer(replayed, document, []);
    const where = layer?.kind === 'talos' ? undefined : layer?.origin?.where;

    return where === undefined
      ? []
      : { document: name === undefined ? kind : `${kind}/${name}`, path: '', value: '', where };
  });
}

/** A document's name counts only if it has nothing else, as for a kernel module. */
export function settingLeaves(document: PlainValue): ReturnType<typeof leavesOf> {
  const leaves = leavesOf(document).filter(({ keys: [key] }) => key !== 'apiVersion' && key !== 'kind');
  return leaves.length === 1 ? leaves : leaves.filter(({ keys: [key] }) => key !== 'name');
}

function valueIn(
  snapshot: Snapshot | undefined,
  document: DocumentName,
  path: readonly (string | number)[],
): PlainValue | undefined {
  return valueAt(snapshot?.documents.find((candidate) => matchesDocumentName(candidate, document))?.value, path);
}

/** One layer renders a node's links, and one its registration. These parts of them have keys of their own in the cluster file. */
const OWN_KEYS: Readonly<Record<string, string>> = {
  gateway: 'gateway',
  mtu: 'mtu',
  vip: 'vip',
  Layer2VIPConfig: 'vip',
  labels: 'labels',
  nodeLabels: 'labels',
  taints: 'taints',
  nodeTaints: 'taints',
  registerWithTaints: 'taints',
};

function ownKey(
  { cluster, node }: RenderInput,
  layerKey: string,
  path: readonly (string | number)[],
): SourcePosition | undefined {
  const [key] = layerKey.startsWith('nodes.') ? path.flatMap((step) => OWN_KEYS[step] ?? []) : [];
  if (key === undefined) return undefined;
  return cluster.originOf(['nodes', node.name, key])?.where ?? cluster.originOf(['network', key])?.where;
}

/** Finds the config layer that set the final value at a path. */
export function findSourceLayer(
  { snapshots }: Replay,
  document: DocumentName,
  path: readonly (string | number)[],
): ConfigLayer | undefined {
  return traceOf(snapshots, document, path).at(-1)?.layer;
}

function traceOf(
  snapshots: readonly Snapshot[],
  document: DocumentName,
  path: readonly (string | number)[],
): readonly TraceStep[] {
  const trace: TraceStep[] = [];
  let before: PlainValue | undefined;

  for (const { layer, documents, placeOf } of snapshots) {
    const found = valueAt(documents.find((candidate) => matchesDocumentName(candidate, document))?.value, path);
    // Talos may write or omit an empty field, so treat both as unset. A label needs no value.
    const isLabel = OWN_KEYS[path.at(-2) ?? ''] === 'labels';
    const value = isEmpty(found) && !isLabel ? undefined : found;
    if (!isSame(before, value)) trace.push({ layer: withSourcePosition(layer, placeOf?.(document, path)), value });
    before = value;
  }

  return trace;
}

function withSourcePosition(layer: ConfigLayer, where: SourcePosition | undefined): ConfigLayer {
  return layer.kind === 'patch' && where !== undefined ? { ...layer, origin: { ...layer.origin, where } } : layer;
}

/** Attributes a setting to the deepest key on its path that the file sets, preferring node keys to cluster keys. */
function specLayer(cluster: Cluster, node: NodeSpec, from: readonly string[]): ConfigLayer {
  const own = from[0] === 'nodes' ? from : ['nodes', node.name, ...from.slice(-1)];
  const places = [...prefixes(own).filter((path) => path.length > 2), ...prefixes(from)];
  const found = places.find((path) => cluster.originOf(path) !== undefined);
  const origin = found === undefined ? undefined : cluster.originOf(found);
  return { kind: 'spec', key: (found ?? from).join('.'), origin };
}

function prefixes(path: readonly string[]): readonly (readonly string[])[] {
  return path.map((_, index) => path.slice(0, path.length - index));
}

interface PathInDocument {
  readonly document: DocumentName;
  readonly rest: string;
}

/**
 * Splits a path into a document and the remainder. A leading capital marks a document kind. Document names may contain dots, so the longest
 * match wins.
 */
function documentAt(documents: readonly Document[], path: string): PathInDocument {
  const [, kind, tail = ''] = /^([A-Z][A-Za-z0-9]*)(.*)$/.exec(path) ?? [];
  if (kind === undefined) return { document: { kind: 'v1alpha1' }, rest: path };

  const there = documents.filter((document) => document.kind === kind);
  if (there.length === 0) {
    const kinds = [...new Set(documents.flatMap((document) => document.kind ?? []))].toSorted();
    throw new IchorError('not-found', `the config has no ${kind}`, { hint: `Its documents: ${kinds.join(', ')}.` });
  }

  const names = [...new Set(there.flatMap(({ name }) => name ?? []))].toSorted((a, b) => b.length - a.length);
  if (!tail.startsWith('/')) {
    const [only] = names;
    if (names.length > 1)
      throw new IchorError('invalid-input', `the config has several ${kind} documents`, {
        hint: `Name one: ${names.map((name) => `${kind}/${name}`).join(', ')}.`,
      });
    return { document: { kind, name: only }, rest: tail.replace(/^\./, '') };
  }

  const name = names.find((candidate) => tail === `/${candidate}` || tail.startsWith(`/${candidate}.`));
  if (name === undefined)
    throw new IchorError('not-found', `the config has no ${kind}${tail}`, {
      hint: `There are ${names.map((known) => `${kind}/${known}`).join(', ')}.`,
    });

  return { document: { kind, name }, rest: tail.slice(name.length + 1).replace(/^\./, '') };
}

/** Splits a path into keys. Label and sysctl keys may contain dots, so the longest key that exists in any layer wins. */
function splitPathKeys(values: readonly PlainValue[], rest: string, whole: string): readonly (string | number)[] {
  if (rest === '') return [];

  const index = /^\[(\d+)\]\.?(.*)$/.exec(rest);
  if (index !== null) {
    const at = Number(index[1]);
    const inner = values.flatMap((value) => (Array.isArray(value) && value[at] !== undefined ? [value[at]] : []));
    if (inner.length === 0) throw unknownPathError(values, rest, whole);
    return [at, ...splitPathKeys(inner, index[2] ?? '', whole)];
  }

  const keys = [...new Set(values.flatMap((value) => (isRecord(value) ? Object.keys(value) : [])))];
  const key = keys
    .toSorted((left, right) => right.length - left.length)
    .find((candidate) => rest === candidate || rest.startsWith(`${candidate}.`) || rest.startsWith(`${candidate}[`));
  if (key === undefined) throw unknownPathError(values, rest, whole);

  const inner = values.flatMap((value) => valueAt(value, [key]) ?? []);
  const lists = values.flatMap((value) => {
    const found = valueAt(value, [key]);
    return Array.isArray(found) ? [found] : [];
  });

  return [key, ...splitPathKeys(lists.length > 0 ? lists : inner, rest.slice(key.length).replace(/^\./, ''), whole)];
}

function unknownPathError(values: readonly PlainValue[], rest: string, whole: string): IchorError {
  const keys = [...new Set(values.flatMap((value) => (isRecord(value) ? Object.keys(value) : [])))];
  return new IchorError('not-found', `no layer of the config sets ${whole}`, {
    hint:
      keys.length === 0
        ? `There is nothing below ${whole.slice(0, whole.length - rest.length).replace(/\.$/, '')}.`
        : `The keys at that level are ${keys.slice(0, 30).join(', ')}.`,
  });
}

function matchesDocumentName(document: Document, { kind, name }: DocumentName): boolean {
  return (document.kind ?? 'v1alpha1') === kind && document.name === name;
}

function valueAt(value: PlainValue | undefined, path: readonly (string | number)[]): PlainValue | undefined {
  let current: PlainValue | undefined = value;
  for (const key of path) {
    if (typeof key === 'number') current = isList(current) ? current[key] : undefined;
    else current = isRecord(current) ? current[key] : undefined;
  }
  return current;
}

function isList(value: PlainValue | undefined): value is readonly PlainValue[] {
  return Array.isArray(value);
}

function isEmpty(value: PlainValue | undefined): boolean {
  return value === '' || value === null || ['[]', '{}'].includes(text(value) ?? '');
}

function isSame(left: PlainValue | undefined, right: PlainValue | undefined): boolean {
  return text(left) === text(right);
}

function text(value: PlainValue | undefined): string | undefined {
  return JSON.stringify(value, (_key, inner: unknown) => (typeof inner === 'bigint' ? `${inner}n` : inner));
}
