/**
 * COSI resources as Talos serves them: metadata, and the spec from its YAML form (the protobuf form is never read).
 * Typed readers of single kinds are in resources/.
 */
import { createMemo } from '../base/once.ts';
import { NEWEST } from '../catalog/versions.ts';
import type { YamlNode } from '../talos/yaml/node.ts';
import { parseDocuments } from '../talos/yaml/parse.ts';
import { flatMapValue, plainValue } from '../talos/yaml/plain.ts';
import { TalosApiError } from './errors.ts';

export interface ResourceMetadata {
  readonly namespace: string;
  readonly type: string;
  readonly id: string;
  /** The resource version; compare it only for equality. 0n if Talos reports a version that is not a number, such as `undefined`. */
  readonly version: bigint;
  /** The controller that owns it; empty for none. */
  readonly owner: string;
  readonly phase: 'running' | 'tearingDown';
  /** Milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly finalizers: readonly string[];
}

export interface Resource {
  readonly metadata: ResourceMetadata;
  /** The parsed spec; not yet checked (resources/ does that). */
  readonly spec: unknown;
  /** The raw YAML from the node. */
  readonly specYaml: string;
}

export interface ResourceQuery {
  readonly namespace: string;
  /** The full type name, such as `MachineStatuses.runtime.talos.dev`. Aliases only work in talosctl. */
  readonly type: string;
}

export type ResourceEvent =
  | { readonly kind: 'created' | 'updated'; readonly resource: Resource }
  /** Also the first event when watching a single resource that does not exist. */
  | { readonly kind: 'destroyed'; readonly id: string }
  /** When watching a whole kind, marks the end of the initial list of resources. `atMs` is by the node's clock. */
  | { readonly kind: 'bootstrapped'; readonly atMs?: number };

/**
 * Parses a spec, which is normally one YAML document. A multi-document MachineConfig of Talos 1.11 is returned as text, to match ≥1.12, where
 * that spec is a string.
 */
export function parseSpecYaml(text: string, what: string): unknown {
  if (text === '') return undefined;
  const flat = flatMapValue(text);
  if (flat !== undefined) return flat;
  const [document, ...more] = documentsOf(text, what);
  if (document === undefined) return undefined;
  return more.length > 0 ? text : plainValue(document);
}

/** All Talos versions write resources alike, so the newest YAML dialect reads them all. */
function documentsOf(text: string, what: string): readonly YamlNode[] {
  try {
    return parseDocuments(text, NEWEST.minor);
  } catch (cause) {
    throw new TalosApiError('failed', `the spec of ${what} is not YAML`, { cause });
  }
}

/** Parses a resource spec. Equal texts share one result, so callers must not modify it. */
export type SpecReader = (text: string, what: string) => unknown;

const SPECS_KEPT = 4_096;

/** Caches parsed specs. Most repeat across polls and nodes, and reparsing them would dominate the cost of observing a hundred nodes. */
export function createSpecReader(): SpecReader {
  const known = createMemo<unknown>(SPECS_KEPT);
  return (text, what) => known(text, () => parseSpecYaml(text, what));
}

export function describeResource(metadata: Pick<ResourceMetadata, 'namespace' | 'type' | 'id'>): string {
  return `${metadata.type}(${metadata.namespace}/${metadata.id})`;
}
