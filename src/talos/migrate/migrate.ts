/**
 * Moves v1alpha1 fields of a user's patch or config into the documents that replaced them. Moved fields keep their comments, and other fields
 * are untouched.
 */
import { Document as YamlDocument, isAlias, isDocument, isMap, isNode, LineCounter, visit } from 'yaml';
import type { Document, Node } from 'yaml';
import { readYamlDocuments } from '../../base/yaml-text.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { releaseWithTables, type TalosMinor } from '../../catalog/versions.ts';
import { noticesOf } from '../documents/decode.ts';
import { pathText } from '../documents/finding.ts';
import { contextFor } from '../values/document.ts';
import { resolveAlias } from '../yaml/node.ts';
import { parseDocuments } from '../yaml/parse.ts';
import { loadPatch } from '../patch/load-patch.ts';
import { CLUSTER_RULES } from './rules-cluster.ts';
import { LINK_RULE } from './rules-links.ts';
import { MACHINE_RULES } from './rules-machine.ts';
import { NETWORK_RULES } from './rules-network.ts';
import type { MigrationRule, Target } from './rule.ts';
import { mergeField, NewDocument } from './new-document.ts';
import { pairWithAncestors, findPair, withEmptiedParents, indentOf, leadingComment, withoutPairs } from './source.ts';
import type { FoundPair } from './source.ts';
import { impliedDocuments, isWholeConfig, refusedDocuments } from './whole-config.ts';

export interface MigrateOptions {
  /** The Talos version that the text was written for. */
  readonly from: string;
  readonly to: string;
  /** Also turns network interfaces into link documents, which switches default DHCP off for all links of a machine. */
  readonly links?: boolean;
  /** Paths of fields that stay as they are: `machine.env`. */
  readonly except?: readonly string[];
}

export interface MigrationChange {
  /** `machine.network.hostname` */
  readonly path: string;
  /** The 1-based line in the input. */
  readonly line: number;
  /** The documents that took the content over; empty when it was dropped. */
  readonly documents: readonly string[];
}

export interface MigrationNotice {
  readonly path: string;
  readonly line: number;
  readonly message: string;
  /** The result lacks a setting that had an effect. */
  readonly isLoss?: true;
}

export interface Migration {
  readonly text: string;
  readonly changes: readonly MigrationChange[];
  readonly notices: readonly MigrationNotice[];
}

/** Migrates a config or patch. Returns the text unchanged if there is nothing to migrate. JSON patches are skipped, with a notice. */
export function migrateConfig(text: string, options: MigrateOptions): Migration {
  const from = releaseWithTables(options.from).minor;
  const to = releaseWithTables(options.to).minor;
  if (!isAtLeastMinor(to, from)) {
    throw new IchorError(
      'invalid-input',
      `configs can only be migrated to a later Talos, not from ${options.from} to ${options.to}`,
    );
  }

  if (from !== to && isJsonPatch(text, from)) {
    const message = `is a JSON patch, which Talos ${to} refuses for the configs that it generates; write it as a strategic merge`;
    return { text, changes: [], notices: [{ path: '', line: 1, message }] };
  }

  const all =
    options.links === true
      ? [LINK_RULE, ...RULES.filter(({ path }) => path.join('.') !== LINK_RULE.path.join('.'))]
      : RULES;
  const rules = all.filter(({ path }) => options.except?.includes(path.join('.')) !== true);
  const migration = migrateUntilAccepted(text, options.to, (refused) =>
    new Migrator(text, to, rules, refused).run(options.to),
  );

  return { ...migration, notices: [...migration.notices, ...unknownSettingNotices(text, options.to)] };
}

/** Repeats the migration without the document kinds that Talos rejects in this full config. Their fields stay in v1alpha1. */
function migrateUntilAccepted(
  text: string,
  talos: string,
  migrate: (refused: ReadonlyMap<string, string>) => Migration,
): Migration {
  const refused = new Map<string, string>();
  const isWhole = parseSource(text, new LineCounter()).some((document) => isWholeConfig(document.toJS()));

  for (;;) {
    const migration = migrate(refused);
    if (!isWhole) return migration;

    const createdKinds = new Set(
      migration.changes.flatMap(({ documents }) => documents.map((title) => title.split(' ')[0])),
    );
    const more = [...refusedDocuments(migration.text, talos)].filter(
      ([kind]) => createdKinds.has(kind) && !refused.has(kind),
    );
    if (more.length === 0) return migration;

    for (const [kind, why] of more) refused.set(kind, why);
  }
}

/** Notices for settings from a Talos newer than Ichor's tables. These settings are not migrated. */
function unknownSettingNotices(text: string, talos: string): readonly MigrationNotice[] {
  return noticesOf(text, talos)
    .filter(({ path }) => path.at(-1) !== '$patch')
    .map(({ document, path, message, position }) => ({
      path: [document?.kind ?? '', pathText(path)].filter((part) => part !== '').join(' '),
      line: position?.line ?? 0,
      message,
    }));
}

/** True for an RFC 6902 patch, recognised by its top-level list. */
function isJsonPatch(text: string, minor: TalosMinor): boolean {
  const [root] = parseDocuments(text, minor);
  return root !== undefined && resolveAlias(root).kind === 'seq';
}

const RULES: readonly MigrationRule[] = [...NETWORK_RULES, ...MACHINE_RULES, ...CLUSTER_RULES];

class Migrator {
  readonly #text: string;
  readonly #to: TalosMinor;
  readonly #rules: readonly MigrationRule[];
  /** Kinds of documents that this config cannot have, and why. */
  readonly #refused: ReadonlyMap<string, string>;
  readonly #lines = new LineCounter();
  readonly #changes: MigrationChange[] = [];
  readonly #notices: MigrationNotice[] = [];
  #added: NewDocument[] = [];

  constructor(text: string, to: TalosMinor, rules: readonly MigrationRule[], refused: ReadonlyMap<string, string>) {
    this.#text = text;
    this.#refused = refused;
    this.#to = to;
    this.#rules = rules.filter(
      ({ since, until }) => isAtLeastMinor(to, since) && (until === undefined || isAtLeastMinor(until, to)),
    );
  }

  run(toVersion: string): Migration {
    const pieces = splitDocuments(this.#text);
    const kept = pieces.map((piece) => (isLegacy(piece.source) ? this.#migratePiece(piece) : piece.source));
    if (this.#changes.length === 0) return { text: this.#text, changes: [], notices: this.#notices };

    const merged = this.#mergeIntoExisting(kept);
    const created = this.#added
      .filter((document) => !document.isPlaced)
      .map((document) => document.text(indentOf(this.#text)));
    const texts = [...merged.filter((piece) => !isBlank(piece)), ...created].map((piece) =>
      piece.endsWith('\n') ? piece : `${piece}\n`,
    );
    const text = `${looseComments(merged)}${texts.join('---\n')}`;
    this.#checkLoads(text, toVersion);

    return { text, changes: this.#changes, notices: this.#notices };
  }

  #migratePiece(piece: Piece): string {
    const [document] = parseSource(piece.source, this.#lines);
    if (document === undefined) return piece.source;

    const removed: RemovedField[] = [];
    const plain: unknown = document.toJS();
    this.#warnAboutWholeConfig(plain, piece.firstLine);

    for (const rule of this.#rules) {
      const found = findPair(document, rule.path);
      if (found !== undefined && found.pair.value !== null) this.#applyRule(rule, found, { ...piece, plain }, removed);
    }

    if (removed.length === 0) return piece.source;

    if (isWholeConfig(plain) && isAtLeastMinor(this.#to, '1.14')) this.#addImpliedDocuments(plain);
    const pairs = removed.map(({ found }) => found);
    this.#carryComments(piece.source, removed, withEmptiedParents(pairs));
    const rest = withoutPairs(piece.source, document, pairs);

    return isOnlyVersion(rest) ? '' : rest;
  }

  /** Warns that a full config cannot be completely migrated field by field. */
  #warnAboutWholeConfig(plain: unknown, line: number): void {
    if (!isWholeConfig(plain) || !isAtLeastMinor(this.#to, '1.14')) return;
    const message = `this is a whole config: it is safer to generate one for ${this.#to} from the same secrets and compare the two`;
    this.#notices.push({ path: 'machine.type', line, message });
  }

  #addImpliedDocuments(plain: unknown): void {
    this.#added = this.#added.filter((document) => !document.isDelete);
    for (const document of this.#added) document.dropDeletions();
    const kinds = new Set(this.#added.map(({ kind }) => kind));
    const explicitDocuments = new Set(this.#added);
    for (const implied of impliedDocuments(plain, kinds)) this.#place(implied, 'unless said');

    // Put the implied documents first: authorizers are consulted in document order, and Node and RBAC always came first.
    this.#added = [...this.#added.filter((document) => !explicitDocuments.has(document)), ...explicitDocuments];
  }

  #applyRule(
    rule: MigrationRule,
    found: FoundPair,
    piece: Piece & { readonly plain: unknown },
    removed: RemovedField[],
  ): void {
    const { value } = found.pair;
    if (value === null) return;

    const path = rule.path.join('.');
    const line = piece.firstLine + piece.source.slice(0, found.pair.key.range[0]).split('\n').length - 1;
    if (usesAnchors(value)) {
      this.#notices.push({
        path,
        line,
        message: 'is not migrated: it uses a YAML anchor; write the value out, then migrate again',
      });
      return;
    }

    if (value.toString().includes('$$patch')) {
      const message =
        'is not migrated: `$$` is how talhelper writes `$`; run `ichor import talhelper` and migrate its output';
      this.#notices.push({ path, line, message });
      return;
    }

    const outcome = rule.apply({ node: value, plain: plainOf(value), root: piece.plain });
    const refused = outcome.targets.find(({ kind }) => this.#refused.has(kind));
    if (refused !== undefined) {
      const why = this.#refused.get(refused.kind) ?? '';
      this.#notices.push({
        path,
        line,
        message: `is not migrated: Talos would refuse the ${refused.kind} here: ${why}`,
      });

      return;
    }

    for (const message of outcome.notices ?? []) this.#notices.push({ path, line, message });
    for (const message of outcome.losses ?? []) this.#notices.push({ path, line, message, isLoss: true });
    if (outcome.stays === true) return;

    const documents = outcome.targets.map((one) => this.#place(one));
    removed.push({ found, documents });
    this.#changes.push({ path, line, documents: outcome.targets.map(titleOf) });
  }

  #place(target: Target, when: 'always' | 'unless said' = 'always'): NewDocument {
    const existing = this.#added.find((document) => document.isSame(target));
    const document = existing ?? new NewDocument(target);
    if (existing === undefined) this.#added.push(document);
    document.add(target.fields.filter(({ path }) => when === 'always' || !document.hasField(path)));
    return document;
  }

  /** Moves the comments above each removed key, and above its removed parent sections, to the new document. */
  #carryComments(source: string, removed: readonly RemovedField[], gone: ReadonlySet<FoundPair['pair']>): void {
    const carried = new Set<FoundPair['pair']>();
    for (const { documents, found } of removed) {
      for (const pair of pairWithAncestors(found)) {
        if (!gone.has(pair) || carried.has(pair)) continue;
        carried.add(pair);
        const comment = leadingComment(source, pair);
        if (comment !== undefined) documents[0]?.addComment(comment);
      }
    }

    // Also keep comments from inside converted values, and commented-out fields, which would otherwise be lost.
    for (const { documents, found } of removed) {
      for (const pair of pairWithAncestors(found).toReversed()) {
        if (!gone.has(pair)) continue;
        for (const comment of innerComments(pair.value))
          if (!this.#added.some((document) => document.text(2).includes(`#${comment}`)))
            documents[0]?.addComment(comment);
      }
    }
  }

  /** Merges each migrated document into the matching document of the file, if there is one. */
  #mergeIntoExisting(pieces: readonly string[]): readonly string[] {
    return pieces.map((piece) => {
      const [document] = isBlank(piece) ? [] : parseSource(piece, new LineCounter());
      if (document === undefined || !isMap(document.contents)) return piece;

      const same = this.#added.find((added) => !added.isPlaced && added.isOf(document));
      if (same === undefined) return piece;

      same.isPlaced = true;
      for (const path of same.fields.flatMap((field) => mergeField(document, field)))
        this.#notices.push({ path, line: 0, message: `${same.title} already sets this; the older field is dropped` });
      return document.toString({ lineWidth: 0, indent: indentOf(piece), flowCollectionPadding: false });
    });
  }

  #checkLoads(text: string, version: string): void {
    try {
      loadPatch(text, contextFor(version));
    } catch (error) {
      this.#notices.push({
        path: '',
        line: 0,
        message: `check the result, because Talos ${this.#to} would not load it: ${messageOf(error)}`,
      });
    }
  }
}

/** True if the value uses YAML anchors or aliases, and so cannot move to another document. */
export function usesAnchors(value: Node): boolean {
  let found = false;
  visit(value, (_key, node) => {
    if (isAlias(node) || (isNode(node) && node.anchor !== undefined)) found = true;
  });
  return found;
}

/** Each line of comment inside a value, without `#`. */
function innerComments(value: Node | null): readonly string[] {
  const comments: string[] = [];
  if (value === null) return comments;

  visit(value, (_key, node) => {
    if (!isNode(node)) return;
    for (const text of [node.commentBefore, node.comment])
      comments.push(...(text ?? '').split('\n').filter((line) => line !== ''));
  });

  return comments;
}

/** A removed field, and the documents that took it over. */
interface RemovedField {
  readonly found: FoundPair;
  readonly documents: readonly NewDocument[];
}

interface Piece {
  readonly source: string;
  /** The 1-based line where the piece starts. */
  readonly firstLine: number;
}

/** Splits at `---` lines and drops them. */
function splitDocuments(text: string): readonly Piece[] {
  const pieces: Piece[] = [];
  let source = '';
  let firstLine = 1;

  for (const [index, line] of text.split(/(?<=\n)/).entries()) {
    if (/^---(\s|$)/.test(line)) {
      pieces.push({ source, firstLine });
      // A comment or a flow map may follow the marker.
      source = line.slice('---'.length).trimStart();
      firstLine = index + (source === '' ? 2 : 1);
    } else {
      source += line;
    }
  }

  pieces.push({ source, firstLine });
  return pieces.filter((piece, index) => index > 0 || piece.source.trim() !== '');
}

function parseSource(source: string, lines: LineCounter): readonly Document.Parsed[] {
  const documents = readYamlDocuments(source, {
    version: '1.1',
    merge: false,
    lineCounter: lines,
    keepSourceTokens: true,
    uniqueKeys: false,
  });

  const problem = documents.flatMap(({ errors }) => errors)[0];
  if (problem !== undefined) {
    const { line } = lines.linePos(problem.pos[0]);
    throw new IchorError('invalid-input', `the text is not valid YAML (line ${line}): ${problem.message}`);
  }

  return documents.filter((document) => isDocument(document));
}

function isLegacy(source: string): boolean {
  const [document] = isBlank(source) ? [] : parseSource(source, new LineCounter());
  return document !== undefined && isMap(document.contents) && !document.has('kind');
}

function isBlank(source: string): boolean {
  return source.split('\n').every((line) => /^(\s*(#|$)|---)/.test(line));
}

/** Comments above a document that was removed as a whole. */
function looseComments(pieces: readonly string[]): string {
  const comments = pieces.filter((piece) => isBlank(piece)).map((piece) => piece.trim());
  return comments.flatMap((comment) => (comment === '' ? [] : [`${comment}\n\n`])).join('');
}

/** True if the document is empty apart from `version`. A top-level comment counts as content, so that it is kept. */
function isOnlyVersion(source: string): boolean {
  return source.split('\n').every((line) => ['', '{}'].includes(line.trim()) || line.startsWith('version:'));
}

function titleOf(target: Target): string {
  const title = target.name === undefined ? target.kind : `${target.kind} ${target.name}`;
  return target.isDelete === true ? `${title} (deleted)` : title;
}

function plainOf(node: Node): unknown {
  return node.toJS(new YamlDocument());
}
