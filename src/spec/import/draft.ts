/** A draft cluster file: the data that an importer has collected about the cluster and each node. */
import type { Role } from '../model.ts';
import type { PlainMap } from './plain-yaml.ts';
import type { Remark } from './remarks.ts';

export interface DraftPatch {
  readonly text: string;
  /** The `@path` of a file that can be referenced instead of inlining the text. */
  readonly reference?: string;
  /** The original file, if it contains variables. It can be referenced once those variables are declared as references. */
  readonly asWritten?: { readonly reference: string; readonly text: string };
  /**
   * Controls which known secret values in the text are replaced with `${NAME}`. If true, none are, because the text already has its variables.
   * If false, all are. If unset, all are except the values of `isOwn` variables.
   */
  readonly hasOwnVariables?: boolean;
  /** The text comes from a node, a rendered config or a decrypted file. The user has not seen it in the clear, so its free texts are hidden. */
  readonly isForeign?: boolean;
  /**
   * How widely the patch may be shared. `any-role`: all nodes, even of a role that the cluster lacks so far. `these`: only the nodes that have
   * it now. Default: a whole role, if all its nodes have the patch.
   */
  readonly reach?: 'any-role' | 'these';
  /** The file in the old project that applied this patch to every node of a role, including future nodes. */
  readonly sharedFile?: string;
  /** A one-line comment to write above the patch. */
  readonly comment?: string;
  /** Comments on this patch in the old files. */
  readonly remarks?: readonly Remark[];
}

export interface DraftNode {
  readonly name: string;
  readonly role: Role;
  readonly values: PlainMap;
  /** Patches that move to the role's class if every node of the role has them. They apply before `patches`. */
  readonly sharedPatches: readonly DraftPatch[];
  readonly patches: readonly DraftPatch[];
  /** Imported comments on the node (empty path) and its values. */
  readonly remarks?: readonly Remark[];
}

export interface SpecDraft {
  /** The comment lines at the top of the cluster file. */
  readonly header: readonly string[];
  readonly values: PlainMap;
  readonly nodes: readonly DraftNode[];
  readonly patches: readonly DraftPatch[];
  /** Inline comments, by top-level key. */
  readonly comments: Readonly<Record<string, string>>;
  /** Imported comments on cluster values. A path may also be `nodes`, `classes` or a class name. */
  readonly remarks?: readonly Remark[];
}

export function sameJson(left: unknown, right: unknown): boolean {
  return jsonText(left) === jsonText(right);
}

export function jsonText(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) => (typeof inner === 'bigint' ? String(inner) : inner)) ?? '';
}
