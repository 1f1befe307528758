/** Converts zod issues to findings with a source position, a plain message and a spelling suggestion. */
import * as z from 'zod';
import { explainForeignTerm, explainOnProxmox, extensionsForPackages } from '../../catalog/elsewhere.ts';
import { nearest } from '../../catalog/nearest.ts';
import { NEWEST } from '../../catalog/versions.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { isRelativeSize } from '../size.ts';
import { keyWhereAt, treeAt, type MapTree, type Path, type Tree } from '../tree.ts';
import { equivalentKey } from './foreign-keys.ts';
import { findSecretsByPattern, mayNameSecret } from '../../base/secret-guesses.ts';
import { findFeature } from '../../catalog/features/features.ts';
import type { SourcePosition } from '../../base/errors.ts';
import { secretReference } from './scalars.ts';

type Issue = z.core.$ZodIssue;

export interface PlacedFinding {
  readonly finding: Finding;
  /** The value to leave out so that the rest of the file can still be read. */
  readonly path: Path;
  /** For an unknown key: the path that was probably meant. */
  readonly suggestedPath?: Path;
  /** The probable correction of a misspelt value. */
  readonly suggestedValue?: string;
  /** Where a value starts that may be a secret, so that code frames mask it. */
  readonly hiddenFrom?: SourcePosition;
}

/** `guessedPaths` are the keys that stand in for misspelt ones. The guess may be wrong, so their values are not quoted. */
export function findingsOf(
  schema: z.ZodType,
  tree: MapTree,
  issues: readonly Issue[],
  guessedPaths: readonly Path[] = [],
): readonly PlacedFinding[] {
  const found = issues.flatMap((issue) => findingsOfIssue({ schema, tree, guessedPaths }, issue, []));
  // `nmae` beside a missing `name` is one mistake, not two.
  const suggestedPaths = new Set(
    found.flatMap(({ suggestedPath: path }) => (path === undefined ? [] : [path.join('\0')])),
  );
  return found.filter(({ finding, path }) => finding.rule !== 'missing-key' || !suggestedPaths.has(path.join('\0')));
}

interface Context {
  readonly schema: z.ZodType;
  readonly tree: MapTree;
  readonly guessedPaths: readonly Path[];
}

function findingsOfIssue(context: Context, issue: Issue, under: Path): readonly PlacedFinding[] {
  const path = [...under, ...issue.path.map(pathKey)];
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => unknownKey(context, path, key));

  if (issue.code === 'invalid_union') {
    const branch = closestBranch(issue.errors);
    if (branch !== undefined) return branch.flatMap((inner) => findingsOfIssue(context, inner, path));
  }

  const value = treeAt(context.tree, path);
  if (value === undefined && path.length > 0) return [missingKey(context, path)];
  if (issue.code === 'invalid_key') return [invalidNameFinding(context, path, issue)];

  return [invalidValueFinding(context, path, issue)];
}

function pathKey(key: PropertyKey): string | number {
  return typeof key === 'number' ? key : String(key);
}

/** The union branch that the value was probably meant for: the right type, with the fewest issues. */
function closestBranch(branches: readonly (readonly Issue[])[]): readonly Issue[] | undefined {
  const likelyBranches = branches.filter(
    (issues) =>
      issues.length > 0 && issues.every((issue) => issue.path.length > 0 || issue.code === 'unrecognized_keys'),
  );
  return likelyBranches.toSorted((left, right) => left.length - right.length)[0];
}

function unknownKey(context: Context, parent: Path, key: string): PlacedFinding {
  const path = [...parent, key];
  const known = keysAt(context.schema, parent);
  const isOfOtherForm = known.includes(key);
  const guess = isOfOtherForm ? undefined : nearest(key, known);
  const elsewhere = (parent.at(-1) === 'proxmox' ? explainOnProxmox(key) : undefined) ?? explainForeignTerm(key);
  const own = equivalentKey(key) ?? nestedKeyHint(context, parent, key) ?? topLevelKeyHint(context, parent, key);
  const hint = isOfOtherForm
    ? `\`${key}\` cannot be combined with the other keys of this entry. Remove it, or give it an entry of its own.`
    : elsewhere !== undefined
      ? `${elsewhere.text}${extensionHint(context, path)}`
      : own !== undefined
        ? `The equivalent in a cluster file is ${own}.`
        : guess === undefined
          ? `Known here: ${known.join(', ')}.`
          : `Did you mean \`${guess}\`?`;
  const where = keyWhereAt(context.tree, path);
  const message = `unknown key \`${key}\`${parent.length === 0 ? '' : ` in \`${dottedPath(parent)}\``}`;

  return {
    path,
    hiddenFrom: where && { ...where, column: where.column + `${key}: `.length },
    finding: { ...byRule('unknown-key'), message, hint, where, ...nodeOf(path) },
    suggestedPath: guess !== undefined && elsewhere === undefined ? [...parent, guess] : undefined,
  };
}

/** Detects a valid key written one level too high, such as `vip` next to `network`. */
function nestedKeyHint({ schema }: Context, parent: Path, key: string): string | undefined {
  const above = keysAt(schema, parent).find((name) => keysAt(schema, [...parent, name]).includes(key));
  return above === undefined ? undefined : `\`${above}: {${key}: …}\``;
}

/** Detects a top-level key written inside another key. */
function topLevelKeyHint({ schema }: Context, parent: Path, key: string): string | undefined {
  if (parent.length === 0 || !keysAt(schema, []).includes(key)) return undefined;
  return `a top-level key: \`${key}\``;
}

/** Suggests the extensions that provide a list of packages. Uses the newest Talos, because the file's version may itself be invalid. */
function extensionHint(context: Context, path: Path): string {
  const value = treeAt(context.tree, path);
  const items = value?.kind === 'list' ? value.items : [];
  const words = items.flatMap((item) => (item.kind === 'scalar' && typeof item.value === 'string' ? [item.value] : []));
  const extensions = extensionsForPackages(words, NEWEST.patch);
  return extensions.length === 0 ? '' : ` For these: \`image: {extensions: [${extensions.join(', ')}]}\`.`;
}

function missingKey(context: Context, path: Path): PlacedFinding {
  const parent = path.slice(0, -1);
  const where = keyWhereAt(context.tree, parent) ?? treeAt(context.tree, parent)?.origin.where;
  const message = `\`${String(path.at(-1))}\` is missing${parent.length === 0 ? '' : ` in \`${dottedPath(parent)}\``}`;

  return {
    path,
    finding: { ...byRule('missing-key'), message, where, ...nodeOf(path) },
  };
}

function invalidNameFinding(
  context: Context,
  path: Path,
  issue: Issue & { readonly code: 'invalid_key' },
): PlacedFinding {
  const why = issue.issues[0]?.message;
  const where = keyWhereAt(context.tree, path);
  const message = `\`${String(path.at(-1))}\` is not a valid name${why === undefined ? '' : `: ${why}`}`;

  return {
    path,
    finding: { ...byRule('invalid-name'), message, where, ...nodeOf(path) },
  };
}

function invalidValueFinding(context: Context, path: Path, issue: Issue): PlacedFinding {
  const value = treeAt(context.tree, path);
  const { hint, suggestedValue } = valueHint(context, path, issue);
  const where = value?.origin.where;
  const isHidden =
    (mayBeSecret(context, path) && listedFeatures(path, value).length === 0) ||
    (value?.kind === 'scalar' && findSecretsByPattern(String(value.value)).length > 0);
  const message = `\`${dottedPath(path)}\`: ${issueMessage(issue)}${value === undefined || isHidden ? '' : foundText(value)}`;

  return {
    path,
    hiddenFrom: isHidden ? where : undefined,
    suggestedValue,
    finding: {
      ...byRule('invalid-value'),
      message,
      hint,
      where,
      ...nodeOf(path),
    },
  };
}

function mayBeSecret(context: Context, path: Path): boolean {
  const isGuessed = context.guessedPaths.some((guessed) => guessed.join('\0') === path.join('\0'));

  return path[0] === 'features' || mayNameSecret(String(path.at(-1))) || isGuessed || isNearReference(context, path);
}

/** True for the place of a reference, for anything within one, and for the map that holds one. */
function isNearReference({ schema }: Context, path: Path): boolean {
  const within = path.map((_, index) => path.slice(0, index + 1));
  const children = [...keysAt(schema, path), 'ANY_NAME'].map((key) => [...path, key]);
  const forms = unwrapSchema(secretReference);

  return [...within, ...children].some((place) => schemasAt(schema, place).some((found) => forms.includes(found)));
}

/** The names in `features: [longhorn]`. Empty if the value has anything else, which may be a secret. */
function listedFeatures(path: Path, value: Tree | undefined): readonly string[] {
  if (path.at(-1) !== 'features' || value === undefined) return [];
  const items: readonly Tree[] = value.kind === 'list' ? value.items : [value];
  const names = items.map((item) => (item.kind === 'scalar' ? String(item.value) : ''));
  return names.every((name) => findFeature(name).kind !== 'unknown') ? names : [];
}

function foundText(value: Tree): string {
  if (value.kind !== 'scalar') return `, found a ${value.kind}`;
  return `, found ${typeof value.value === 'string' ? JSON.stringify(value.value) : String(value.value)}`;
}

function issueMessage(issue: Issue): string {
  if (issue.code === 'invalid_value' && issue.message.startsWith('Invalid'))
    return `expected ${issue.values
      .map(String)
      .join(', ')
      .replace(/, ([^,]*)$/, ' or $1')}`;

  if (issue.code === 'invalid_type' && issue.message.startsWith('Invalid'))
    return `expected ${kindName(issue.expected)}`;

  return issue.message;
}

function kindName(expected: string): string {
  const named: Readonly<Record<string, string>> = {
    record: 'a map',
    object: 'a map',
    array: 'a list',
    string: 'text',
    boolean: 'true or false',
    int: 'a whole number',
    number: 'a number',
  };
  return named[expected] ?? expected;
}

function valueHint(
  context: Context,
  path: Path,
  issue: Issue,
): { readonly hint?: string; readonly suggestedValue?: string } {
  const value = treeAt(context.tree, path);
  if (path.at(-1) === 'features' && issue.code === 'invalid_type') {
    const entries = listedFeatures(path, value).map((name) => `${name}: true`);
    return {
      hint: `Write \`features: { ${entries.join(', ') || 'NAME: true'} }\`. A map of options can replace \`true\`.`,
    };
  }

  const written = value?.kind === 'scalar' ? String(value.value) : undefined;
  if (written === undefined) return {};
  if (path.at(-3) === 'volumes' && /^(size|minSize)$/.test(String(path.at(-1))) && isRelativeSize(written))
    return {
      hint: `Only \`maxSize\` takes a size that depends on the disk: write \`maxSize: ${written}\`, with a \`minSize\` such as 10GiB.`,
    };

  const words =
    issue.code === 'invalid_value'
      ? issue.values.filter((word) => typeof word === 'string')
      : allowedValuesAt(context.schema, path);
  const takesBoolean = schemasAt(context.schema, path).some((found) => found instanceof z.ZodBoolean);
  if (words.includes('true') || takesBoolean)
    return /^(yes|on|no|off)$/i.test(written)
      ? {
          hint: `Write \`${/^(yes|on)$/i.test(written) ? 'true' : 'false'}\`: YAML 1.2 reads \`${written}\` as text.`,
        }
      : {};

  const guess = nearest(written, words);
  return guess === undefined ? {} : { hint: `Did you mean \`${guess}\`?`, suggestedValue: guess };
}

function allowedValuesAt(schema: z.ZodType, path: Path): readonly string[] {
  return schemasAt(schema, path).flatMap((found) => {
    if (found instanceof z.ZodEnum) return found.options.map(String);
    return found instanceof z.ZodLiteral ? [...found.values].map(String) : [];
  });
}

/** The keys that the schema knows at a path. */
function keysAt(schema: z.ZodType, path: Path): readonly string[] {
  return [
    ...new Set(
      schemasAt(schema, path).flatMap((found) => (found instanceof z.ZodObject ? Object.keys(found.shape) : [])),
    ),
  ];
}

function schemasAt(schema: z.ZodType, path: Path): readonly z.ZodType[] {
  let current = unwrapSchema(schema);
  for (const key of path) current = current.flatMap((found) => stepInto(found, key)).flatMap(unwrapSchema);
  return current;
}

function stepInto(schema: z.ZodType, key: string | number): readonly z.ZodType[] {
  let next: unknown;
  if (schema instanceof z.ZodObject)
    next = Object.hasOwn(schema.shape, String(key)) ? schema.shape[String(key)] : undefined;
  else if (schema instanceof z.ZodRecord) next = schema.valueType;
  else if (schema instanceof z.ZodArray) next = schema.element;
  return next instanceof z.ZodType ? [next] : [];
}

function unwrapSchema(schema: unknown): readonly z.ZodType[] {
  if (schema instanceof z.ZodOptional) return unwrapSchema(schema.unwrap());
  if (schema instanceof z.ZodUnion) return schema.options.flatMap(unwrapSchema);
  return schema instanceof z.ZodType ? [schema] : [];
}

function nodeOf(path: Path): { readonly node?: string } {
  return path[0] === 'nodes' && path[1] !== undefined ? { node: String(path[1]) } : {};
}

function dottedPath(path: Path): string {
  let text = '';
  for (const key of path) text += typeof key === 'number' ? `[${key}]` : `${text === '' ? '' : '.'}${key}`;
  return text;
}
