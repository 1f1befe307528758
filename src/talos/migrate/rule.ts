/** A migration rule names a v1alpha1 field and the documents that its content moves to. */
import { isRecord } from '../../base/record.ts';
import type { Node } from 'yaml';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { PlainValue } from '../documents-text.ts';

export interface MigrationRule {
  /** The first minor in which the field's successor exists and Talos' own configs use it. */
  readonly since: TalosMinor;
  /** The last minor that the rule applies to. Default: no limit. */
  readonly until?: TalosMinor;
  readonly path: readonly string[];
  /** Set if the value moves unchanged. */
  readonly movesTo?: { readonly kind: string; readonly path: string };
  apply(found: FoundField): RuleOutcome;
}

export interface FoundField {
  /** The original YAML node, including its comments. */
  readonly node: Node;
  readonly plain: unknown;
  /** The whole document that has the field. */
  readonly root: unknown;
}

export interface RuleOutcome {
  readonly targets: readonly Target[];
  readonly notices?: readonly string[];
  /** Like `notices`, for a setting that goes although it changed what the node does. */
  readonly losses?: readonly string[];
  /** The field stays where it is: there is no successor, or a person has to decide. */
  readonly stays?: true;
}

/** Fields to write to a new document. Targets for the same document are merged. */
export interface Target {
  readonly kind: string;
  readonly name?: string;
  readonly fields: readonly TargetField[];
  /** The whole document is deleted. */
  readonly isDelete?: true;
}

export interface TargetField {
  readonly path: readonly string[];
  readonly value: Node | PlainValue;
}

/** A rule that moves a field's value unchanged. */
export function moveRule(since: TalosMinor, from: string, kind: string, to: string): MigrationRule {
  return {
    since,
    path: from.split('.'),
    movesTo: { kind, path: to },
    apply: ({ node }) => ({ targets: [{ kind, fields: [{ path: to.split('.'), value: node }] }] }),
  };
}

/** A rule that converts a field's value to a new format. */
export function conversionRule(
  since: TalosMinor,
  from: string,
  convert: (found: FoundField) => readonly Target[],
): MigrationRule {
  return {
    since,
    path: from.split('.'),
    apply: (found) => (isDeletion(found.plain) ? DELETION_OUTCOME : { targets: convert(found) }),
  };
}

/** A deletion cannot be migrated: the field may have become several documents with unknown names. */
const DELETION_OUTCOME: RuleOutcome = {
  targets: [],
  notices: [
    'is not migrated: it deletes settings that now have documents of their own; write a `$patch: delete` for each of them',
  ],
  stays: true,
};

export function isDeletion(plain: unknown): boolean {
  return recordOf(plain)['$patch'] === 'delete';
}

/** A rule that only adds a notice, for a field without a successor. */
export function noticeRule(since: TalosMinor, path: string, notice: string): MigrationRule {
  return { since, path: path.split('.'), apply: () => ({ targets: [], notices: [notice], stays: true }) };
}

export function target(kind: string, fields: Readonly<Record<string, Node | PlainValue>>, name?: string): Target {
  return {
    kind,
    name,
    fields: Object.entries(fields).map(([path, value]) => ({ path: path.split('.'), value })),
  };
}

/** The target for a list or map entry that becomes its own document. */
export function entryTarget(
  entry: unknown,
  kind: string,
  fields: Readonly<Record<string, Node | PlainValue>>,
  name: string,
): Target {
  return isDeletion(entry) ? deletion(kind, name) : target(kind, fields, name);
}

export function deletion(kind: string, name?: string): Target {
  return { kind, name, fields: [], isDelete: true };
}

export function recordOf(value: unknown): Readonly<Record<string, unknown>> {
  return isRecord(value) ? value : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function textsOf(value: unknown): readonly string[] {
  return listOf(value).filter((item) => typeof item === 'string');
}

export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Decodes PEM from the base64 in a v1alpha1 field. */
export function pemOf(value: unknown): string {
  return Buffer.from(textOf(value), 'base64').toString();
}
