/** A cluster file in the making: what an importer has found out about the cluster and each node. */
import type { Role } from '../model.ts';
import type { PlainMap } from './plain-yaml.ts';
import type { Remark } from './remarks.ts';

export interface DraftPatch {
  readonly text: string;
  /** `@path` of a file that can be named instead. */
  readonly reference?: string;
  /** The file as it is, where its variables keep it from being named: once they are references, it can be. */
  readonly asWritten?: { readonly reference: string; readonly text: string };
  /** The text already has its `${NAME}`: a value in it that equals a variable's is there by chance. False: it must not be. */
  readonly hasOwnVariables?: boolean;
  /**
   * Who else may get it. `any-role`: every node, also one of a role that the cluster does not have yet. `these`: only the machines that
   * have it, never a new one. Default: every machine of a role in which all have it.
   */
  readonly reach?: 'any-role' | 'these';
  /** The old project's file that gave it to every node of a role, including future ones. */
  readonly sharedFile?: string;
  /** One line, written above the patch. */
  readonly comment?: string;
  /** Comments of the old files about it. */
  readonly remarks?: readonly Remark[];
}

export interface DraftNode {
  readonly name: string;
  readonly role: Role;
  readonly values: PlainMap;
  /** Applied in order; `shared` ones go to the class when every machine of the role has the same. */
  readonly sharedPatches: readonly DraftPatch[];
  readonly patches: readonly DraftPatch[];
  /** About the node (empty path) and its values. */
  readonly remarks?: readonly Remark[];
}

export interface SpecDraft {
  /** Lines of comment at the top. */
  readonly header: readonly string[];
  readonly values: PlainMap;
  readonly nodes: readonly DraftNode[];
  readonly patches: readonly DraftPatch[];
  /** One line beside a top-level key. */
  readonly comments: Readonly<Record<string, string>>;
  /** About the cluster's values; `nodes`, `classes` and the name of a class are places too. */
  readonly remarks?: readonly Remark[];
}

export function sameJson(left: unknown, right: unknown): boolean {
  return jsonText(left) === jsonText(right);
}

export function jsonText(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) => (typeof inner === 'bigint' ? String(inner) : inner)) ?? '';
}
