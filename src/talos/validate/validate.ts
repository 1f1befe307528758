/**
 * Validates a full machine config as the given Talos release does (`talosctl validate --strict`): load errors, invalid documents, and
 * conflicts between documents. The verdicts match Talos, but the messages are Ichor's.
 */
import { isBeyondTables, isOfKnownMinor, releaseWithTables } from '../../catalog/versions.ts';
import { decodeDocuments, decodeWritten, identityOf } from '../documents/decode.ts';
import type { DecodedConfig } from '../documents/decode.ts';
import type { ConfigFinding } from '../documents/finding.ts';
import { positionAt } from '../documents/position.ts';
import { patchNumber } from '../documents/patch-releases.ts';
import { LEGACY_KIND } from '../values/document.ts';
import type { Emittable } from '../yaml/emit.ts';
import { documentReferences } from './document-references.ts';
import { duplicateRoutes } from './duplicate-routes.ts';
import type { Field } from './field.ts';
import { resourceConflicts } from './resource-conflicts.ts';
import { since } from './rule.ts';
import type { RuleContext, ValidationMode } from './rule.ts';
import { documentRules } from './rules.ts';
import { legacyConflicts } from './rules/conflicts.ts';
import { legacyRule } from './rules/legacy.ts';
import { wholeConfig } from './whole-config.ts';

export interface ValidateOptions {
  /** The node's Talos version: rules differ even between patch releases. */
  readonly talos: string;
  readonly mode: ValidationMode;
  /** Treats v1alpha1 warnings as errors, like talosctl's --strict. */
  readonly strict?: boolean;
}

export interface Validation {
  /** Load errors. If there are any, no other checks have run. */
  readonly load: readonly ConfigFinding[];
  /** Validation errors. Always empty for a Talos release newer than Ichor knows, for which they are reported as warnings. */
  readonly errors: readonly ConfigFinding[];
  readonly warnings: readonly ConfigFinding[];
  /** Parts that are newer than this Ichor and were not checked. */
  readonly notices: readonly ConfigFinding[];
}

export function validateConfig(text: string, options: ValidateOptions): Validation {
  return validateDecoded(decodeDocuments(text, options.talos), options);
}

/** Like `validateConfig`, but for trees that have not been written to text. Findings have no positions. */
export function validateWritten(written: readonly Emittable[], options: ValidateOptions): Validation {
  return validateDecoded(decodeWritten(written, options.talos), options);
}

function validateDecoded(config: DecodedConfig, options: ValidateOptions): Validation {
  if (config.problems.length > 0) return { load: config.problems, errors: [], warnings: [], notices: config.notices };

  const { errors, warnings, notices } = validateDocuments(config, options);
  if (!isBeyondTables(options.talos)) return { load: [], errors, warnings, notices };

  // A patch release hardly ever accepts what an earlier one refused.
  const doubt = isOfKnownMinor(options.talos) ? '' : '; the node may accept it';
  const uncertainErrors = errors
    // Drop errors about values that were kept unparsed, because the rules mistake those values for missing.
    .filter((error) => !notices.some((notice) => isSameField(error, notice)))
    .map((error): ConfigFinding => ({
      ...error,
      severity: 'warning',
      message: `${error.message} (by the rules of Talos v${releaseWithTables(options.talos).patch}${doubt})`,
      isByOlderRules: true,
      ...(isOfKnownMinor(options.talos) && { isMistake: true }),
    }));

  return { load: [], errors: [], warnings: [...uncertainErrors, ...warnings], notices };
}

function isSameField(one: ConfigFinding, other: ConfigFinding): boolean {
  return JSON.stringify([one.document, one.path]) === JSON.stringify([other.document, other.path]);
}

/** All errors under the rules that Ichor knows, including those that are only warnings for a newer Talos. Used to check Ichor's config rewrites. */
export function errorsByKnownRules(text: string, options: ValidateOptions): readonly ConfigFinding[] {
  const { load, errors, warnings } = validateConfig(text, options);
  return [...load, ...errors, ...warnings.filter(({ isByOlderRules }) => isByOlderRules)];
}

function validateDocuments(config: DecodedConfig, options: ValidateOptions): Omit<Validation, 'load'> {
  const report: Report = { errors: [], warnings: [] };
  const context = createRuleContext(report, options);
  const roots = config.documents.flatMap((owner) =>
    owner.document.kind === 'typed'
      ? [{ kind: owner.kind, root: { value: owner.document.value, path: [], owner } }]
      : [],
  );
  const legacy = roots.find(({ kind }) => kind === LEGACY_KIND)?.root;
  if (legacy !== undefined) legacyRule(legacy, context);
  const others = roots.filter(({ kind }) => kind !== LEGACY_KIND);
  for (const { kind, root } of others) documentRules[kind]?.(root, context);

  for (const { kind, root } of legacy === undefined ? [] : others) {
    // Talos 1.11 only checks the disk encryption conflict.
    if (since(context, '1.12') || kind === 'VolumeConfig') legacyConflicts(kind, root, legacy ?? root, context);
  }

  const whole = { legacy, documents: byKind(others) };
  if (since(context, '1.14')) wholeConfig(whole, context);

  if (since(context, '1.15')) {
    for (const check of [documentReferences, resourceConflicts, duplicateRoutes]) check(whole, context);
  }

  return { ...report, notices: config.notices };
}

interface DocumentRoot {
  readonly kind: string;
  readonly root: Field;
}

function byKind(roots: readonly DocumentRoot[]): ReadonlyMap<string, readonly Field[]> {
  const kinds = new Map<string, Field[]>();
  for (const { kind, root } of roots) kinds.set(kind, [...(kinds.get(kind) ?? []), root]);
  return kinds;
}

interface Report {
  readonly errors: ConfigFinding[];
  readonly warnings: ConfigFinding[];
}

function createRuleContext(report: Report, options: ValidateOptions): RuleContext {
  const note = (severity: 'error' | 'warning', field: Field, message: string, clash?: Field): void => {
    const { owner } = field;
    const isError = severity === 'error' || (options.strict === true && owner?.kind === LEGACY_KIND);
    (isError ? report.errors : report.warnings).push({
      severity: isError ? 'error' : 'warning',
      document: owner === undefined ? undefined : identityOf(owner),
      path: field.path,
      message,
      clash: clash?.path,
      position: owner === undefined ? undefined : positionAt(owner.node, field.path),
    });
  };
  return {
    minor: releaseWithTables(options.talos).minor,
    patch: patchNumber(options.talos),
    mode: options.mode,
    error: (field, message, clash) => note('error', field, message, clash),
    warning: (field, message) => note('warning', field, message),
  };
}
