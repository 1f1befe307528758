/**
 * Finds drift between a Kubernetes Node and its machine config, usually from manual edits. Talos takes ownership of a label, annotation or taint
 * only if it is unset or already has the wanted value. Talos never changes or removes a key that it does not own.
 */
import type { FieldWriter, KubernetesNode } from '../../kubernetes/port.ts';
import { isRefusedToKubelets } from '../../spec/lint/registration.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { nodeAnnotationKind, nodeLabelKind, nodeTaintKind } from '../../talos-api/resources/kubernetes.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { RECORDS } from '../../kubernetes/records.ts';

type KeyKind = 'labels' | 'annotations' | 'taints';
type Keys = Readonly<Record<string, string>>;
export interface NodeKeys extends Readonly<Record<KeyKind, Keys>> {
  /**
   * The taints that the kubelet has set at registration, and that the wanted config lacks. Nothing manages
   * them once the Node exists.
   */
  readonly registered?: Keys;
}

export interface NodeDrift {
  /**
   * With `overruled`, the Node has another value, which Talos never changes. With `unwritten`, Talos should have
   * written the key but has not. With `by-hand`, a person set a key that no config has. With `not-brought`, Talos will
   * not apply the file's value, so `ichor apply` writes it.
   */
  readonly kind: 'overruled' | 'unwritten' | 'by-hand' | 'not-brought';
  readonly what: 'label' | 'annotation' | 'taint';
  readonly key: string;
  /** The values in the config and on the Node. It is omitted for annotations, which may hold anything. */
  readonly wanted?: string;
  readonly present?: string;
  readonly writer?: FieldWriter;
  /** Marks a taint that Ichor wrote to the Node and that the file no longer has. */
  readonly isOwn?: true;
}

/**
 * The annotation that lists, as JSON, the keys of the taints that Ichor wrote to a Node. Talos tracks its own
 * taints the same way.
 */
export const OWN_TAINTS = RECORDS.ownedTaints.name;

const WORDS = { labels: 'label', annotations: 'annotation', taints: 'taint' } as const;
const KINDS = ['labels', 'annotations', 'taints'] as const;

/** Returns the keys that the running machine wants to write to its Node: from its config, its role and its extensions. */
export async function readNodeKeys(
  session: Pick<TalosNodeSession, 'listResources' | 'getResource'>,
  options: CallOptions,
  wantedConfig?: string,
): Promise<NodeKeys> {
  const active = readActiveMachineConfig(session, options);
  const [config, labels, annotations, taints] = await Promise.all([
    active,
    readAll(session, nodeLabelKind, options),
    readAll(session, nodeAnnotationKind, options),
    active.then((found) => (mayHaveTaints(found?.text) ? readAll(session, nodeTaintKind, options) : [])),
  ]);

  return {
    labels: Object.fromEntries(labels.map(({ key, value }) => [key, value])),
    annotations: Object.fromEntries(annotations.map(({ key, value }) => [key, value])),
    taints: Object.fromEntries(taints.map((taint) => [taint.key, taintText(taint)])),
    registered: wantedConfig === undefined ? {} : droppedTaints(config?.text ?? '', wantedConfig),
  };
}

/**
 * Returns false if this config cannot give the Node any taint. Talos takes taints only from the config (k8s/node_taint_spec.go), and
 * taints a control plane by default.
 */
function mayHaveTaints(config = ''): boolean {
  return /taints/i.test(config) || !/^\s+type: worker$/m.test(config);
}

/** Returns the taints of a running config that the wanted one no longer has. */
function droppedTaints(running: string, wanted: string): Keys {
  if (running === wanted || !/taints/i.test(running)) return {};
  const [had = [], has = []] = [running, wanted].map(
    (config) => effectiveConfig(configValues(config) ?? []).kubernetes.taints,
  );
  const dropped = had.filter(({ key }) => !has.some((wantedTaint) => wantedTaint.key === key));
  return Object.fromEntries(dropped.map((taint) => [taint.key, taintText(taint)]));
}

/**
 * Returns a worker's taints that differ from the cluster file. Its kubelet sets them once, at registration, and may not
 * change them.
 */
function unappliedTaints({ taints }: NodeSpec, registered: Keys, node: KubernetesNode): readonly NodeDrift[] {
  const present = presentKeys(node, 'taints');
  const own = keysIn(node.annotations[OWN_TAINTS]);
  const wanted = taintsOf({ taints });
  const missing = Object.keys(wanted).filter((key) => present[key] !== wanted[key]);
  const left = Object.keys(present).filter(
    (key) => !(key in wanted) && (own.has(key) || present[key] === registered[key]),
  );

  return [...missing, ...left].map((key) => ({
    kind: 'not-brought',
    what: 'taint',
    key,
    wanted: wanted[key],
    present: present[key],
    isOwn: !(key in wanted) && own.has(key) ? true : undefined,
  }));
}

/** Maps each worker to its taints in the cluster file. */
export type WorkerTaints = Readonly<Record<string, Keys>>;

export function workerTaints({ nodes }: Cluster): WorkerTaints {
  return Object.fromEntries(nodes.filter(({ role }) => role === 'worker').map((node) => [node.name, taintsOf(node)]));
}

function taintsOf({ taints }: Pick<NodeSpec, 'taints'>): Keys {
  return Object.fromEntries(Object.entries(taints).map(([key, taint]) => [key, taintText(taint)]));
}

/** Updates the drift for an offline plan. `seen` is the observed drift, and `before` holds the worker's taints in the file at that time. */
export function driftAfterEdit(seen: readonly NodeDrift[], before: Keys, spec: NodeSpec): readonly NodeDrift[] {
  const now = taintsOf(spec);
  const edited = Object.keys({ ...now, ...before }).filter((key) => now[key] !== before[key]);
  const outdated = seen.filter(({ what, key }) => what === 'taint' && edited.includes(key));
  const fresh = edited.flatMap((key): readonly NodeDrift[] => {
    const wanted = now[key];
    const known = outdated.find((drift) => drift.key === key);
    const present = known === undefined ? before[key] : known.present;
    if (wanted === present) return [];
    const values = { wanted, present };
    return [{ kind: 'not-brought', what: 'taint', key, ...values, isOwn: wanted === undefined ? true : undefined }];
  });

  return [...seen.filter((drift) => !outdated.includes(drift)), ...fresh];
}

export function compareNodeKeys(spec: NodeSpec, wanted: NodeKeys, node: KubernetesNode): readonly NodeDrift[] {
  return KINDS.flatMap((kind) => {
    const present = presentKeys(node, kind);
    if (kind === 'taints' && spec.role === 'worker') {
      const own = unappliedTaints(spec, wanted.registered ?? {}, node);
      const isOwn = (key: string): boolean => key in spec.taints || own.some((drift) => drift.key === key);
      return [...own, ...compareKeys(kind, present).filter(({ key }) => !isOwn(key))];
    }

    // Talos removes a control plane's own taints itself, but not those of its kubelet.
    const dropped = Object.entries(kind === 'taints' ? (wanted.registered ?? {}) : {})
      .filter(([key, value]) => present[key] === value && wanted.taints[key] === undefined)
      .map(([key, value]): NodeDrift => ({ kind: 'not-brought', what: 'taint', key, present: value }));
    return [...dropped, ...compareKeys(kind, present).filter(({ key }) => !dropped.some((taint) => taint.key === key))];
  });

  function compareKeys(kind: KeyKind, present: Keys): readonly NodeDrift[] {
    const owned = keysIn(node.annotations[`talos.dev/owned-${kind}`]);
    const writerOf = (key: string): FieldWriter | undefined =>
      node.writers[kind === 'taints' ? kind : `${kind}/${key}`];
    const drift = (is: NodeDrift['kind'], key: string): NodeDrift => {
      const writer = writerOf(key);
      const shown = kind === 'annotations' ? {} : { wanted: wanted[kind][key], present: present[key] };
      return { kind: is, what: WORDS[kind], key, ...shown, writer };
    };
    const differing = Object.entries(wanted[kind]).flatMap(([key, value]) => {
      if (present[key] === value) return [];
      if (present[key] === undefined || owned.has(key)) return [drift('unwritten', key)];
      const isOfFile = kind !== 'taints' && spec[kind][key] === value && isByHand(writerOf(key));
      return [drift(isOfFile ? 'not-brought' : 'overruled', key)];
    });
    const strange = Object.keys(present).filter(
      (key) =>
        wanted[kind][key] === undefined &&
        !owned.has(key) &&
        !(key in spec[kind]) &&
        isByHand(writerOf(key)) &&
        isConfigurableKey(spec, kind, key),
    );

    return [...differing, ...strange.map((key) => drift('by-hand', key))];
  }
}

/** Matches interactive tools. Keys written by kubelets, operators and cloud controllers are not drift. */
function isByHand(writer: FieldWriter | undefined): boolean {
  return writer !== undefined && /^(kubectl|k9s|lens|headlamp|mozilla)\b/i.test(writer.manager);
}

/** Returns whether the key could be set in the config. Excludes labels forbidden to a worker, condition taints, and kubectl's annotations. */
function isConfigurableKey({ role }: NodeSpec, kind: KeyKind, key: string): boolean {
  if (kind === 'annotations') return !key.startsWith('kubectl.kubernetes.io/');
  if (kind === 'taints') return !key.startsWith('node.kubernetes.io/');
  return role === 'controlplane' || !isRefusedToKubelets(key);
}

function presentKeys(node: KubernetesNode, kind: KeyKind): Keys {
  if (kind !== 'taints') return node[kind];
  return Object.fromEntries(node.taints.map((taint) => [taint.key, taintText(taint)]));
}

/** Parses an annotation that holds a JSON list of keys. */
export function keysIn(annotation = '[]'): ReadonlySet<unknown> {
  try {
    const owned: unknown = JSON.parse(annotation);
    return new Set(Array.isArray(owned) ? owned : []);
  } catch {
    // The annotation is malformed, so Talos cannot read it either.
    return new Set();
  }
}

function taintText({ value = '', effect }: { readonly value?: string; readonly effect: string }): string {
  return value === '' ? effect : `${value}:${effect}`;
}
