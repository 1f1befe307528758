/**
 * A setting is one part of the spec, rendered as Talos documents or v1alpha1 fragments for the node's version. Settings are merged into the
 * generated config like patches, before the user's patches.
 */

/** A plain Talos document (`apiVersion`, `kind`, …) or a fragment of the v1alpha1 document (`machine`, `cluster`). Key order is kept. */
export type Fragment = Readonly<Record<string, unknown>>;

export interface Setting {
  /** The setting's path in the spec, such as `['nodes', 'cp-1', 'address']`. */
  readonly from: readonly string[];
  readonly fragments: readonly Fragment[];
  /** True if the setting is unique to this node (its name or address), and so is not worth caching. */
  readonly isOwn?: true;
}

export function talosDocument(kind: string, body: Fragment): Fragment {
  return { apiVersion: 'v1alpha1', kind, ...body };
}

/** Leaves out keys without a value, so that optional parts can be written inline. */
export function compact(fragment: Fragment): Fragment {
  return Object.fromEntries(Object.entries(fragment).filter(([, value]) => value !== undefined));
}
