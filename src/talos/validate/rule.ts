/**
 * A rule is a function of one document and the release whose rules apply. It reports the errors and warnings that Talos would give.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { hasBackport, type Backports } from '../documents/patch-releases.ts';
import { quote } from './checks.ts';
import { integer, type Field } from './field.ts';

/** `container` is Talos in Docker; `cloud` is every platform that has its own disk image. */
export type ValidationMode = 'metal' | 'cloud' | 'container';

export interface RuleContext {
  /** The rules of this minor apply; a newer Talos is checked by the rules of the newest known one. */
  readonly minor: TalosMinor;
  /** The Talos patch number. A version without one counts as the newest known patch release. */
  readonly patch: number;
  readonly mode: ValidationMode;
  /** `clash` is the v1alpha1 field that conflicts with `field`. */
  error(field: Field, message: string, clash?: Field): void;
  warning(field: Field, message: string): void;
}

export type DocumentRule = (document: Field, context: RuleContext) => void;

export type DocumentRules = Readonly<Record<string, DocumentRule>>;

export function since(context: RuleContext, minor: TalosMinor): boolean {
  return isAtLeastMinor(context.minor, minor);
}

/** True if the release has a rule that came with these patch releases. */
export function sincePatch({ minor, patch }: RuleContext, backports: Backports): boolean {
  return hasBackport(minor, patch, backports);
}

/** Several rules on one document; the findings of all are reported. */
export function all(...rules: readonly DocumentRule[]): DocumentRule {
  return (document, context) => {
    for (const rule of rules) rule(document, context);
  };
}

/** Reports each text or number that an earlier field of the list has too. */
export function refuseRepeats(fields: readonly Field[], context: RuleContext): void {
  const seen = new Set<string>();

  for (const field of fields) {
    const value = typeof field.value === 'string' ? quote(field.value) : String(integer(field));
    if (seen.has(value)) context.error(field, `${value} appears twice`);
    seen.add(value);
  }
}
