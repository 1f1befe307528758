/**
 * A Node's labels, annotations and taints, with the writer of each. Talos adopts a key that is unset or already has the wanted value, and
 * changes or removes only keys that it owns (siderolabs/talos k8s/node_apply.go).
 */
import type { KubernetesNode } from './kubernetes.ts';

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
}

/** The labels, annotations and taints that a machine config sets on a Node. */
export interface NodeKeys {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
}

/** The last writer of each key: `labels/tier` → `kubectl-label`. Taints are one list with one writer. */
export type Writers = Readonly<Record<string, { readonly manager: string; readonly at: number }>>;

/** The keys that Talos counts as its own. */
export interface OwnedKeys {
  readonly labels: readonly string[];
  readonly annotations: readonly string[];
  readonly taints: readonly string[];
}

export const NOTHING_OWNED: OwnedKeys = { labels: [], annotations: [], taints: [] };

/** Talos' field manager name. client-go defaults it to the program's name. */
const TALOS_FIELD_MANAGER = 'machined';

/** Applies the config's labels, annotations and taints to the Node. Returns the same object if nothing changes. */
export function applyNodeKeys(node: KubernetesNode, wanted: NodeKeys, now: number): KubernetesNode {
  if (isSettled(node, wanted)) return node;

  const labels = merge(node.labels, node.owned.labels, wanted.labels);
  const annotations = merge(node.annotations, node.owned.annotations, wanted.annotations);
  const taints = merge(byKey(node.taints), node.owned.taints, byKey(wanted.taints));
  const owned = { labels: labels.owned, annotations: annotations.owned, taints: taints.owned };
  if ([labels, annotations, taints].every(({ isChanged }) => !isChanged)) return node;

  const next = {
    ...node,
    labels: labels.keys,
    annotations: annotations.keys,
    taints: Object.values(taints.keys),
    owned,
  };

  return { ...next, writers: updateWriters(node, next, TALOS_FIELD_MANAGER, now) };
}

/** Fast check for the usual no-change case, since this runs after every change to the cluster. */
function isSettled({ labels, annotations, taints, owned }: KubernetesNode, wanted: NodeKeys): boolean {
  return (
    owned.labels.length === Object.keys(wanted.labels).length &&
    owned.annotations.length === Object.keys(wanted.annotations).length &&
    owned.taints.length === wanted.taints.length &&
    owned.labels.every((key) => labels[key] === wanted.labels[key]) &&
    owned.annotations.every((key) => annotations[key] === wanted.annotations[key]) &&
    wanted.taints.every((taint) =>
      taints.some(({ key, value, effect }) => key === taint.key && value === taint.value && effect === taint.effect),
    )
  );
}

/** The change to a Node that a client sends: `null` removes a key. */
export interface NodePatch {
  readonly labels?: Readonly<Record<string, string | null>>;
  readonly annotations?: Readonly<Record<string, string | null>>;
  readonly taints?: readonly Taint[];
  readonly unschedulable?: boolean;
}

export function patchNodeKeys(node: KubernetesNode, patch: NodePatch, manager: string, now: number): KubernetesNode {
  const next = {
    ...node,
    labels: applyMapPatch(node.labels, patch.labels),
    annotations: applyMapPatch(node.annotations, patch.annotations),
    taints: patch.taints ?? node.taints,
    unschedulable: patch.unschedulable ?? node.unschedulable,
  };
  return { ...next, writers: updateWriters(node, next, manager, now) };
}

interface MergeResult<T> {
  readonly keys: Readonly<Record<string, T>>;
  readonly owned: readonly string[];
  readonly isChanged: boolean;
}

function merge<T>(
  present: Readonly<Record<string, T>>,
  ownedBefore: readonly string[],
  wanted: Readonly<Record<string, T>>,
): MergeResult<T> {
  const kept = Object.entries(present).filter(([key]) => wanted[key] !== undefined || !ownedBefore.includes(key));
  const keys = new Map(kept);
  const owned = new Set(ownedBefore.filter((key) => wanted[key] !== undefined));

  for (const [key, value] of Object.entries(wanted)) {
    const isForeign = keys.has(key) && !isSame(keys.get(key), value) && !owned.has(key);
    if (isForeign) continue;
    keys.set(key, value);
    owned.add(key);
  }

  const merged = Object.fromEntries(keys);
  const sorted = [...owned].toSorted();
  return { keys: merged, owned: sorted, isChanged: !isSame(merged, present) || !isSame(sorted, ownedBefore) };
}

function applyMapPatch(
  present: Readonly<Record<string, string>>,
  patch: Readonly<Record<string, string | null>> = {},
): Readonly<Record<string, string>> {
  const all = Object.entries<string | null>({ ...present, ...patch });
  return Object.fromEntries(all.flatMap(([key, value]) => (value === null ? [] : [[key, value] as const])));
}

function updateWriters(before: KubernetesNode, after: KubernetesNode, manager: string, at: number): Writers {
  const writers = new Map(Object.entries(before.writers));
  for (const kind of ['labels', 'annotations'] as const) {
    for (const key of new Set([...Object.keys(before[kind]), ...Object.keys(after[kind])])) {
      if (after[kind][key] === undefined) writers.delete(`${kind}/${key}`);
      else if (after[kind][key] !== before[kind][key]) writers.set(`${kind}/${key}`, { manager, at });
    }
  }

  if (!isSame(before.taints, after.taints)) writers.set('taints', { manager, at });
  if (before.unschedulable !== after.unschedulable) writers.set('unschedulable', { manager, at });
  return Object.fromEntries(writers);
}

function byKey(taints: readonly Taint[]): Readonly<Record<string, Taint>> {
  return Object.fromEntries(taints.map((taint) => [taint.key, taint]));
}

function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
