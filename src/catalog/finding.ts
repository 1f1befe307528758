/** A finding from a catalogue check. It has the shape of a spec finding, plus a source. */
import type { RuleId } from '../reference/rules/rules.ts';

export interface CatalogFinding {
  readonly severity: 'error' | 'warning' | 'notice';
  /** A stable rule id in kebab-case, such as `extension-renamed`. */
  readonly rule: RuleId;
  readonly message: string;
  readonly hint?: string;
  /** A page or file where the fact can be read. */
  readonly source?: string;
  /** The failure is certain if the machine turns out to be no VM. */
  readonly certain?: 'on-bare-metal';
}
