/**
 * Decides what an excerpt may show of a file. Of a patch, and of a file that is no cluster file, that is its keys and its structure, and a value
 * only if its setting is public. Each function returns a text of the same length, with `MASK` in place of every hidden character.
 */
import { CST, isAlias, isCollection, isMap, isNode, isScalar, isSeq, Lexer, visit } from 'yaml';
import type { Document, Node, Pair } from 'yaml';
import { mayNameSecret } from '../base/secret-guesses.ts';
import { readYamlDocument, readYamlDocuments, sizeMistake } from '../base/yaml-text.ts';
import { nearest } from '../catalog/nearest.ts';
import { LEGACY_KIND } from '../talos/settings/setting.ts';
import { isQuotable } from '../talos/settings/shown.ts';
import { MASK } from './frame.ts';
import { keysOfPointer } from './import/patch-values.ts';
import { otherFile } from './other-file.ts';
import { documentSchema } from './schema/document.ts';
import { plainKey } from './tree.ts';

/** A part of a text, and what an excerpt shows in its place. */
interface Part {
  readonly start: number;
  readonly shown: string;
}

/** Masks the file that was given as the cluster file, or as one of its bases. */
export function maskedLayer(text: string, showsValues: boolean): string {
  if (!isClusterFile(text)) return keysOnly(text);

  const document = sizeMistake(text) === undefined ? readYamlDocument(text) : undefined;
  const isSound = document !== undefined && document.errors.every(({ code }) => code === 'DUPLICATE_KEY');

  const patches = isSound ? inlinePatches(text, document, showsValues) : patchLinesOfBrokenFile(text);

  return withParts(text, [...secretSections(text, isSound), ...blankedComments(text), ...patches]);
}

/** Keys below which people write a secret by mistake, under any name. */
const NEAR_SECRETS = /^(?:variables|static)$/;
/** In a file that parses, the schema knows which values below these keys to hide. */
const AROUND_SECRETS = /^(?:s3|credentials|redfish|power|proxmox|tailscale)$/;

/** A section is the rest of its key's line, and the lines below that are indented further. No parser is asked, since it may have failed there. */
function secretSections(text: string, isSound: boolean): readonly Part[] {
  const parts: Part[] = [];
  let end = 0;

  for (const { 1: key = '', index: start } of text.matchAll(/(?<![\w./-])["']?([\w-]{1,60})\+?["']?[ \t]*:/g)) {
    const isSecret = NEAR_SECRETS.test(key) || (key !== 'secrets' && mayNameSecret(key));
    if (start < end || !(isSecret || (!isSound && AROUND_SECRETS.test(key)))) continue;

    const indent = `${text.slice(text.lastIndexOf('\n', start) + 1, start)}.`.search(/[^\s-]/);
    const length = text.slice(start).search(new RegExp(`\\n[ \\t]{0,${indent}}[^\\s#\\]}]`));
    end = length < 0 ? text.length : start + length;
    parts.push(partOf(text, start, end));
  }

  return parts;
}

/** People keep old passwords and webhook URLs in comments. */
function blankedComments(text: string): readonly Part[] {
  const parts: Part[] = [];
  let end = 0;

  for (const token of new Lexer().lex(text)) {
    if (!text.startsWith(token, end)) continue;

    if (CST.tokenType(token) === 'comment') parts.push({ start: end, shown: ' '.repeat(token.length) });
    end += token.length;
  }

  return parts;
}

/** In a text that does not parse, no value's setting is certain, so none is shown. */
export function maskedPatch(text: string, showsValues: boolean): string {
  const documents = showsValues ? readYamlDocuments(text) : [];
  if (documents.some(({ errors }) => errors.length > 0)) return keysOnly(text);

  const values = documents.flatMap(({ contents }) => publicValues(text, contents));
  return withParts(keysOnly(text), values);
}

/** A base file, or a first draft, may lack the key `ichor`. */
function isClusterFile(text: string): boolean {
  const kind = otherFile('', text)?.kind;
  if (kind !== undefined) return kind === 'cluster';

  const keys = [...text.matchAll(/^([\w-]+)\+?:/gm)].map(([, key = '']) => key);
  return keys.filter((key) => Object.hasOwn(documentSchema.shape, key)).length > keys.length / 2;
}

/** Parts that come later win. */
function withParts(text: string, parts: readonly Part[]): string {
  const characters = text.split('');
  for (const { start, shown } of parts)
    for (let at = 0; at < shown.length; at += 1) characters[start + at] = shown.charAt(at);

  return characters.join('');
}

function masked(text: string): string {
  return text.replaceAll(/\S(?:[^\r\n]*\S)?/g, (line) => MASK.repeat(line.length));
}

const STRUCTURE = /^(?:\s+|[-?:,[\]{}]|---|\.\.\.|[|>][-+]?\d?[-+]?)$/;
/** One word, or a host with its port, at the end of a token. */
const KEY = /(?:^|\n[ \t]*)(["']?(?:<<|\*|\$?[\w./+-]{1,120}(?::\d{1,5})?)["']?)$/;
/** The name of a patch file or of a variable. */
const REFERENCE = /^["']?(?:@[\w./-]+\.(?:ya?ml|json)|\$\{[\w.]+\})["']?$/;

/** Reads tokens, and so works on any text. Comments, tags and anchors are hidden, since a password can begin with their signs. */
function keysOnly(text: string): string {
  const tokens = [...new Lexer().lex(text)];
  let depth = 0;
  let isAfterKey = false;
  let end = 0;

  const shown = tokens.map((token, index) => {
    const isPlain = tokens[index - 1] === CST.SCALAR;
    if (!text.startsWith(token, end)) return '';

    end += token.length;
    if (token.includes('\n')) isAfterKey = false;
    if (REFERENCE.test(token)) return token;

    if (!isPlain && STRUCTURE.test(token)) {
      if (/^[[{]$/.test(token)) depth += 1;
      if (/^[\]}]$/.test(token)) depth = Math.max(0, depth - 1);
      if (token === ':') isAfterKey = true;
      else if (depth > 0 && /^[[{,]$/.test(token)) isAfterKey = false;
      return token;
    }

    // What follows a key on its line is a value, even if it has a colon.
    const key = tokens[index + 1] === ':' && !isAfterKey ? (KEY.exec(token)?.[1] ?? '') : '';
    return masked(token.slice(0, token.length - key.length)) + key;
  });

  return shown.join('') + masked(text.slice(end));
}

function publicValues(text: string, patch: unknown): readonly Part[] {
  const below = (node: unknown, document: string, keys: readonly string[]): readonly Part[] => {
    if (isSeq(node)) return node.items.flatMap((item) => below(item, document, keys));
    if (isMap(node)) return node.items.flatMap(({ key, value }) => below(value, document, [...keys, String(key)]));

    return isScalar(node) && isQuotable({ document, keys }, node.value) ? [asWritten(text, node)] : [];
  };

  if (isMap(patch)) return below(patch, String(patch.get('kind') ?? LEGACY_KIND), []);

  return (isSeq(patch) ? patch.items.filter(isMap) : []).flatMap((operation) => {
    const pointer = operation.get('path');
    if (typeof pointer !== 'string' || !operation.has('op')) return [];

    const own = ['op', 'path'].map((key) => operation.get(key, true)).filter(isScalar);
    const values = below(operation.get('value', true), LEGACY_KIND, keysOfPointer(pointer));
    return [...own.map((node) => asWritten(text, node)), ...values];
  });
}

function asWritten(text: string, { range }: Node): Part {
  const [start = 0, end = 0] = range ?? [];
  return { start, shown: text.slice(start, end) };
}

/** A misspelt key counts too. */
function isPatchesKey(key: unknown): boolean {
  return /^patch$/i.test(String(key)) || nearest(plainKey(String(key)), ['patches']) !== undefined;
}

function inlinePatches(text: string, document: Document, showsValues: boolean): readonly Part[] {
  const pairsOf = (node: unknown): readonly Pair[] => (isMap(node) ? node.items : []);
  const groups = pairsOf(document.contents).filter(({ key }) => /^(?:classes|nodes)$/.test(String(key)));
  const holders = [document.contents, ...groups.flatMap(({ value }) => pairsOf(value)).map(({ value }) => value)];
  const lists = holders.flatMap(pairsOf).filter(({ key }) => isPatchesKey(key));

  const whole = lists.flatMap(({ key, value }): readonly Part[] => {
    if (!isNode(key) || !isNode(value)) return [];

    const borrowed = aliasTargets(document, value).map(({ range }) => partOf(text, range?.[0], range?.[1]));
    return [partOf(text, key.range?.[0], value.range?.[2]), ...borrowed];
  });
  const patches = lists.flatMap(({ value }) => (isSeq(value) ? value.items : [value])).filter(isNode);

  return [...whole, ...patches.flatMap((patch) => inlinePatch(text, patch, showsValues))];
}

/** What a patch takes from elsewhere in the file. */
function aliasTargets(document: Document, node: Node): readonly Node[] {
  const targets = new Set([node]);
  for (const target of targets)
    visit(target, (_, inner) => {
      const found = isAlias(inner) ? inner.resolve(document) : undefined;
      if (found !== undefined) targets.add(found);
    });

  return [...targets].slice(1);
}

function inlinePatch(text: string, patch: Node, showsValues: boolean): readonly Part[] {
  if (isCollection(patch)) return showsValues ? publicValues(text, patch) : [];
  if (!isScalar(patch)) return [];

  const { start, shown } = asWritten(text, patch);
  if (/^["']?(?:@[^\n:]+|[\w./-]+\.(?:ya?ml|json))["']?$/.test(shown)) return [{ start, shown }];
  if (patch.type !== 'BLOCK_LITERAL' && patch.type !== 'BLOCK_FOLDED') return [];

  const body = start + shown.indexOf('\n') + 1;
  return [{ start: body, shown: maskedBlock(text.slice(body, start + shown.length), showsValues) }];
}

/** Masks a patch without its margin, since `---` counts only at the start of a line. */
function maskedBlock(block: string, showsValues: boolean): string {
  const margin = new RegExp(`^ {0,${/^( *)\S/m.exec(block)?.[1]?.length ?? 0}}`);
  const lines = block.split('\n');
  const shown = maskedPatch(lines.map((line) => line.replace(margin, '')).join('\n'), showsValues).split('\n');

  return lines.map((line, index) => `${margin.exec(line)?.[0] ?? ''}${shown[index] ?? ''}`).join('\n');
}

/** Masks a part of the text at its own column, which decides where its blocks end. */
function partOf(text: string, start: number | undefined, end: number | undefined): Part {
  const from = start ?? 0;
  const column = from - (text.slice(0, from).lastIndexOf('\n') + 1);

  return { start: from, shown: keysOnly(' '.repeat(column) + text.slice(from, end)).slice(column) };
}

/** Without a tree, the patches reach from their key to the next line that is clearly a key of the cluster file. */
function patchLinesOfBrokenFile(text: string): readonly Part[] {
  const parts: Part[] = [];
  let end = 0;

  for (const { 1: key, index: start } of text.matchAll(/(?<![\w./-])["']?(p\w{4,8})\+?["']?[ \t]*:/gi)) {
    if (start < end || !isPatchesKey(key)) continue;

    const before = text.slice(text.slice(0, start).lastIndexOf('\n') + 1, start);
    if (/(?:^|\s)#/.test(before)) continue;

    end = endOfPatches(text, start, `${before}.`.search(/\S/));
    parts.push(partOf(text, start, end));
  }

  return parts;
}

function endOfPatches(text: string, start: number, indent: number): number {
  for (const { 1: margin = '', 2: key = '', index } of text.slice(start).matchAll(/\n( *)([\w.-]+)\+?:(?=\s|$)/g)) {
    const isOfFile = margin === '' ? Object.hasOwn(documentSchema.shape, key) : !mayNameSecret(key);
    if (margin.length <= indent && isOfFile) return start + index;
  }

  return text.length;
}
