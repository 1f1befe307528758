/**
 * Decodes a config as strictly as the given Talos version does, and lists all load errors with their positions. `../values/` reads the values,
 * and validation checks their meaning.
 */
import { IchorError } from '../../base/errors.ts';
import { nearest } from '../../catalog/nearest.ts';
import { isOfKnownMinor, isBeyondTables } from '../../catalog/versions.ts';
import { assemble } from '../values/assemble.ts';
import { contextFor, LEGACY_KIND, readRoot, textAt } from '../values/document.ts';
import type { ConfigDocument } from '../values/document.ts';
import type { ReadContext } from '../values/read.ts';
import type { GoValue } from '../values/value.ts';
import { dialectOf } from '../yaml/dialect.ts';
import { emit, type Emittable } from '../yaml/emit.ts';
import { LineError } from '../yaml/line-error.ts';
import { Malformed } from '../yaml/malformed.ts';
import { resolveAlias, nodeOfWritten } from '../yaml/node.ts';
import type { YamlNode } from '../yaml/node.ts';
import { parseDocuments } from '../yaml/parse.ts';
import type { ConfigFinding, DocumentIdentity } from './finding.ts';
import { positionAt } from './position.ts';
import { mistakeIn, olderKeyHint } from './mistaken-keys.ts';
import { unknownKeys } from './unknown-keys.ts';
import { UnknownKeyError } from '../values/unknown-key.ts';

export interface DecodedDocument {
  readonly apiVersion: string;
  /** `v1alpha1` for the document without kind. */
  readonly kind: string;
  /** Empty for kinds without names. */
  readonly name: string;
  /** The typed value, or the unchanged tree for a kind that this Ichor does not know. */
  readonly document: ConfigDocument;
  /** The document's YAML tree, for source positions (`positionAt`). */
  readonly node: YamlNode;
}

export interface DecodedConfig {
  /** The readable documents, in Talos' order: v1alpha1 first. */
  readonly documents: readonly DecodedDocument[];
  /** The errors that keep Talos from loading the text. */
  readonly problems: readonly ConfigFinding[];
  /** Notices about kinds and fields that pass through unparsed. Empty unless Talos is newer than Ichor's tables. */
  readonly notices: readonly ConfigFinding[];
}

export function decodeDocuments(text: string, talos: string): DecodedConfig {
  const context = contextFor(talos);
  let roots: readonly YamlNode[];

  try {
    roots = parseDocuments(text, context.minor);
  } catch (reason) {
    return { documents: [], problems: [problemOf(reason, undefined)], notices: [] };
  }

  return readRoots(roots, context, talos);
}

/** Like `decodeDocuments`, but reads the trees directly instead of writing and parsing them. Findings have no positions. */
export function decodeWritten(written: readonly Emittable[], talos: string): DecodedConfig {
  const context = contextFor(talos);
  const dialect = dialectOf(context.minor);
  // The YAML library of Talos 1.11 does not round-trip some strings, so serialise and reparse to get the same result.
  if (!dialect.quotesMergeWord || dialect.leadingBreak === 'lost')
    return decodeDocuments(written.map((tree) => emit(tree, dialect)).join('---\n'), talos);
  return readRoots(written.map(nodeOfWritten), context, talos);
}

/**
 * Notices about kinds and fields that are newer than Ichor's tables. Empty if the tables cover this Talos version, or the config does not
 * load.
 */
export function noticesOf(text: string, talos: string): readonly ConfigFinding[] {
  return isBeyondTables(talos) ? decodeDocuments(text, talos).notices : [];
}

export function identityOf(document: DecodedDocument): DocumentIdentity {
  return { kind: document.kind, name: document.name };
}

function readRoots(roots: readonly YamlNode[], context: ReadContext, talos: string): DecodedConfig {
  const problems: ConfigFinding[] = [];
  const notices: ConfigFinding[] = [];
  const nodes = new Map<ConfigDocument, YamlNode>();
  const seen = new Set<string>();

  for (const root of roots) {
    const read = attempt(() => readRoot(root, context, seen));
    if (read.reason !== undefined) problems.push(...problemsOf(root, read.reason, context));
    else if (read.value !== undefined) {
      nodes.set(read.value, root);
      notices.push(...noticesIn(read.value, root, context, talos));
    }
  }

  if (nodes.size === 0 && problems.length === 0) {
    problems.push(finding('the text holds no config document', undefined, undefined));
  }

  const read = [...nodes.keys()];
  const assembled = attempt(() => assemble(read, context.minor));
  if (assembled.reason !== undefined) problems.push(problemOf(assembled.reason, undefined));
  const documents = (assembled.value ?? read).map((document) => toDecodedDocument(document, nodes.get(document)));

  return { documents, problems, notices };
}

function toDecodedDocument(document: ConfigDocument, node: YamlNode | undefined): DecodedDocument {
  if (node === undefined) throw new IchorError('internal', 'a document without its tree');
  return { apiVersion: document.apiVersion, kind: document.documentKind, name: document.name, document, node };
}

/** Lists all unknown keys. For any other kind of problem, returns just the error that stopped decoding. */
function problemsOf(root: YamlNode, reason: unknown, context: ReadContext): readonly ConfigFinding[] {
  const target = resolveAlias(root);
  if (target.kind !== 'map') return [problemOf(reason, undefined)];

  // The kind or name may itself be unreadable.
  const word = (key: string): string => attempt(() => textAt(target, key)).value ?? '';
  const identity = { kind: word('kind') || LEGACY_KIND, name: word('name') };
  const type = context.table.kinds.get(identity.kind)?.root;
  const unknown = type === undefined || !isUnknownKeyError(reason) ? [] : unknownKeys(context.table, type, target);
  if (unknown.length === 0) return [problemOf(reason, identity)];

  return unknown.map(({ path, key, nearest }) => ({
    severity: 'error',
    document: identity,
    path,
    message: `${identity.kind} of Talos ${context.minor} has no key ${JSON.stringify(key)} here`,
    hint: olderKeyHint(context.table, identity.kind, path) ?? (nearest && `Did you mean ${nearest}?`),
    position: positionAt(target, path),
  }));
}

function isUnknownKeyError(reason: unknown): boolean {
  return reason instanceof UnknownKeyError || (reason instanceof Error && isUnknownKeyError(reason.cause));
}

function noticesIn(
  document: ConfigDocument,
  root: YamlNode,
  context: ReadContext,
  talos: string,
): readonly ConfigFinding[] {
  if (!context.keepsUnknown) return [];

  const identity = { kind: document.documentKind, name: document.name };
  const notice = (path: readonly (string | number)[], what: string, suggestion?: string): ConfigFinding => {
    const mistake = isOfKnownMinor(talos) ? mistakeIn(context.table, identity.kind, path, suggestion) : {};
    return {
      severity: 'notice',
      document: identity,
      path,
      message: `Ichor does not know ${what} ${identity.kind} of Talos ${talos}: ${mistake.isMistake ? 'it looks like a mistake' : 'it is passed through unchecked'}`,
      ...(suggestion !== undefined && suggestion !== identity.kind && { hint: `Did you mean ${suggestion}?` }),
      ...mistake,
      position: positionAt(root, path),
    };
  };
  if (document.kind === 'unknown') return [notice([], 'the kind', nearest(identity.kind, context.table.kinds.keys()))];

  const keys = new Map(unknownKeys(context.table, document.typeName, root).map((key) => [key.path.join('\0'), key]));
  return unparsedPaths(document.value, []).map((path) => {
    const key = keys.get(path.join('\0'));
    return notice(path, key === undefined ? 'such a value in' : `${JSON.stringify(key.key)} in`, key?.nearest);
  });
}

/** The paths of values that were kept unparsed because their key or form is unknown. */
function unparsedPaths(value: GoValue, path: readonly (string | number)[]): readonly (readonly (string | number)[])[] {
  if (typeof value !== 'object' || value === null) return [];
  switch (value.kind) {
    case 'struct': {
      const unread = [...(value.unknown?.keys() ?? [])].map((key) => [...path, key]);
      return [...unread, ...[...value.fields].flatMap(([key, inner]) => unparsedPaths(inner, [...path, key]))];
    }
    case 'list':
      return value.items.flatMap((item, index) => unparsedPaths(item, [...path, index]));
    case 'map':
      return [...value.entries].flatMap(([key, inner]) => unparsedPaths(inner, [...path, key]));
    default:
      return [];
  }
}

function problemOf(reason: unknown, document: DocumentIdentity | undefined): ConfigFinding {
  if (!(reason instanceof IchorError)) throw reason;

  const { message, hint } = reason;
  const line = reason instanceof LineError || reason instanceof Malformed ? reason.line : 0;
  const baseFinding = finding(
    reason instanceof LineError ? reason.why : message,
    document,
    line > 0 ? { line, column: 1 } : undefined,
  );

  return hint === undefined ? baseFinding : { ...baseFinding, hint };
}

function finding(
  message: string,
  document: DocumentIdentity | undefined,
  position: ConfigFinding['position'],
): ConfigFinding {
  return { severity: 'error', document, path: [], message, position };
}

interface Attempt<Value> {
  readonly value?: Value;
  readonly reason?: unknown;
}

function attempt<Value>(run: () => Value): Attempt<Value> {
  try {
    return { value: run() };
  } catch (reason) {
    return { reason };
  }
}
