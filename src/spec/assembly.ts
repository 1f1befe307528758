/** The input for building the model: the validated document, and the tree that records each value's origin. */
import type { ReadFile } from './layers.ts';
import type { Origin } from './model.ts';
import type { DocumentInput } from './schema/document.ts';
import type { MapTree, Path } from './tree.ts';
import { keyWhereAt, treeAt } from './tree.ts';

export interface AssembleInput {
  readonly file: string;
  readonly document: DocumentInput;
  /** The merged YAML tree, used to look up where each value was set. */
  readonly tree: MapTree;
  readonly classes: ReadonlyMap<string, readonly string[]>;
  readonly loadBalancerNodes: ReadonlySet<string>;
  readonly readFile: ReadFile;
  /** Reads third-party files, whose text is never shown in findings. */
  readonly readThirdPartyFile: ReadFile;
}

/** The origin of the value at a path of the resolved tree. For a map, this is the position of its key. */
export function originAt(tree: MapTree, path: Path): Origin | undefined {
  const found = treeAt(tree, path);
  if (found === undefined) return undefined;
  const where = found.kind === 'scalar' ? found.origin.where : (keyWhereAt(tree, path) ?? found.origin.where);
  return { layer: found.origin.layer, where };
}

/** Internally, versions always have a `v` prefix. */
export function withVPrefix(version: string): string {
  return version.startsWith('v') ? version : `v${version}`;
}
