/** The lint rule types, and helpers that give findings a source position. */
import type { SourcePosition } from '../../base/errors.ts';
import type { RuleId } from '../../reference/rules/rules.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Finding } from '../finding.ts';
import type { Cluster, NodeSpec } from '../model.ts';
import type { PatchFacts } from '../patch-facts.ts';
import type { Path } from '../tree.ts';
import type { SettingMatcher } from '../../talos/settings/setting.ts';

/** The cluster with each node's patches parsed once for all rules. */
export interface LintedCluster extends Cluster {
  patchesOf(node: NodeSpec): PatchFacts;
}

/** A `LintedCluster` that also provides each node's rendered machine config. */
export interface ConfiguredCluster extends LintedCluster {
  /** The node's effective config, or undefined if it could not be rendered. */
  configOf(node: NodeSpec): EffectiveConfig | undefined;
}

/** A rule about the cluster file itself, or about what is no part of a machine config. What a patch can set needs a `ConfigRule`. */
export interface LintRule {
  /** Describes the rule for readers of the code. */
  readonly name: string;
  readonly check: (cluster: LintedCluster) => readonly Finding[];
}

/** A rule that checks the rendered configs, whichever key, class, patch or document set a value. */
export interface ConfigRule {
  readonly name: string;
  readonly check: (cluster: ConfiguredCluster) => readonly Finding[];
}

export interface Problem extends Pick<Finding, 'addon' | 'certain' | 'causedBy'> {
  readonly severity: Finding['severity'];
  readonly rule: RuleId;
  readonly message: string;
  readonly hint?: string;
  readonly node?: string;
}

/** Marks a warning that a component does not start. It stops the step that would bring one of these settings to the node. */
export function fatalSettings(...settings: readonly SettingMatcher[]): Pick<Problem, 'certain' | 'causedBy'> {
  return { certain: 'always', causedBy: settings.flatMap(({ spellings }) => spellings) };
}

/** Creates a finding, positioned at the first of the given paths that is set in the file. */
export function findingAt(cluster: Cluster, problem: Problem, ...paths: readonly Path[]): Finding {
  const where = firstSourcePosition(cluster, ...paths);
  return { ...problem, where };
}

export function firstSourcePosition(cluster: Cluster, ...paths: readonly Path[]): SourcePosition | undefined {
  for (const path of paths) {
    const where = cluster.originOf(path)?.where;
    if (where !== undefined) return where;
  }
  return undefined;
}

/** The paths at which a config value may have been set. */
export interface ConfigOrigin {
  readonly node: NodeSpec;
  /** Paths in machine config documents: the last patch that sets one of them wins over the file's own keys. */
  readonly config: readonly Path[];
  /** The kinds of document that can set the value, if other kinds have the same paths. */
  readonly kinds?: readonly string[];
  /** The cluster file keys that set the value. */
  readonly spec: readonly Path[];
}

export function findingIn(cluster: LintedCluster, problem: Problem, origin: ConfigOrigin): Finding {
  const where = patchPosition(cluster, origin) ?? firstSourcePosition(cluster, ...origin.spec);
  return { ...problem, where };
}

/** The source position in the node's last patch that sets one of the paths. */
function patchPosition(cluster: LintedCluster, { node, config, kinds }: ConfigOrigin): SourcePosition | undefined {
  for (const document of cluster.patchesOf(node).documents.toReversed()) {
    if (kinds?.includes(document.kind) === false) continue;
    const path = config.find((one) => hasPath(document.value, one));
    if (path !== undefined) return document.place(path);
  }
  return undefined;
}

/** The source position of the first of `paths` that a patch sets in this document. The last such patch wins. */
export function documentPosition(
  cluster: LintedCluster,
  node: NodeSpec,
  { kind, name }: { readonly kind: string; readonly name?: string },
  paths: readonly Path[],
): SourcePosition | undefined {
  const documents = cluster
    .patchesOf(node)
    .documents.filter((document) => document.kind === kind && (name === undefined || document.name === name))
    .toReversed();

  for (const path of paths) {
    const found = documents.find(({ value }) => hasPath(value, path));
    if (found !== undefined) return found.place(path);
  }

  return undefined;
}

function hasPath(value: unknown, [key, ...rest]: Path): boolean {
  if (key === undefined) return true;
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return false;
  return hasPath(Reflect.get(value, key), rest);
}

/** True if the text appears in the node's rendered config, or if no config could be rendered. */
export function isRendered(cluster: ConfiguredCluster, node: NodeSpec, text: string): boolean {
  return cluster.configOf(node)?.mentions(text) ?? true;
}
