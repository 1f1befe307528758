/** A problem or notice about a user's file, with its position. `check` lists all findings at once. */
import type { SourcePosition } from '../base/errors.ts';
import type { RuleId } from '../reference/rules/rules.ts';

export interface Finding {
  readonly severity: 'error' | 'warning' | 'notice';
  /** The rule's stable, kebab-case id, such as `address-outside-subnet`. */
  readonly rule: RuleId;
  /** Describes the problem, its subject and its cause. */
  readonly message: string;
  /** The suggested fix or next step. */
  readonly hint?: string;
  readonly where?: SourcePosition;
  /** The text of the file around `where` with a caret line, ready to print. */
  readonly frame?: string;
  /** The affected node, if any. */
  readonly node?: string;
  /** The reason given under `accept`. An accepted finding has the severity `notice`. */
  readonly accepted?: string;
}
