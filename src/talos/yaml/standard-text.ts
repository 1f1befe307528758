/**
 * Talos' parser decides whether a patch is valid, and it accepts more than YAML 1.2. Lint, variables and migrations need the `yaml` library,
 * which keeps comments and positions. So this module rewrites such a patch into standard YAML that means the same to Talos.
 */
import { isDeepStrictEqual } from 'node:util';
import { createMemo } from '../../base/once.ts';
import { findLostValue } from '../../base/yaml-lost-values.ts';
import { readYamlDocuments, withGoAliasKeys } from '../../base/yaml-text.ts';
import { NEWEST } from '../../catalog/versions.ts';
import { dialectOf } from './dialect.ts';
import { emit, type Emittable } from './emit.ts';
import { Malformed } from './malformed.ts';
import { resolveAlias, type YamlNode } from './node.ts';
import { parseOfAnyTalos } from './parse.ts';
import { plainValue } from './plain.ts';
import { scanRulesOf } from './scan-rules.ts';
import { createScanner, type Token } from './scanner.ts';

const MAX_CACHED_TEXTS = 4_096;
const standardTexts = createMemo<string>(MAX_CACHED_TEXTS);

/** Returns the text unchanged if it is standard YAML already, or if Talos refuses it too. */
export function asStandardYaml(text: string): string {
  return standardTexts(text, () => {
    if (isStandard(text)) return text;

    try {
      return rewritten(text);
    } catch (reason) {
      if (reason instanceof Malformed) return text;
      throw reason;
    }
  });
}

function rewritten(text: string): string {
  const roots = parseOfAnyTalos(text);
  const fits = (candidate: string): boolean =>
    isStandard(candidate) && isDeepStrictEqual(parseOfAnyTalos(candidate).map(plainValue), roots.map(plainValue));

  // This keeps every value on its line, so that findings point at the user's file.
  const indented = withGoAliasKeys(withIndentedContinuations(text));
  if (fits(indented)) return indented;

  // Writing the tree out drops the comments and anchors that show a lost password.
  if (readYamlDocuments(indented).some((document) => findLostValue(indented, document) !== undefined)) return text;

  const written = roots.map((root) => emit(emittableOf(root), dialectOf(NEWEST.minor))).join('---\n');
  return fits(written) ? written : text;
}

function isStandard(text: string): boolean {
  return readYamlDocuments(text, { prettyErrors: false }).every(({ errors }) => errors.length === 0);
}

/** Talos does not require any indentation for the further lines of a `[ ]`, a `{ }` or a quoted string. */
function withIndentedContinuations(text: string): string {
  const lines = text.split('\n');
  const indentBelow = ({ at }: Token, lastLine: number): void => {
    for (let index = at.line; index < Math.min(lastLine, lines.length); index += 1)
      if (/\S/.test(lines[index] ?? '')) lines[index] = `${' '.repeat(at.column)}${lines[index]}`;
  };
  const tokens = tokensOf(text).filter(({ kind }) => kind !== 'block-end');
  const open: Token[] = [];

  for (const [index, token] of tokens.entries()) {
    if (token.kind === 'flow-map' || token.kind === 'flow-sequence') {
      open.push(token);
    } else if (token.kind === 'flow-map-end' || token.kind === 'flow-sequence-end') {
      const start = open.pop();
      if (start !== undefined && open.length === 0) indentBelow(start, token.at.line);
    } else if (token.kind === 'scalar' && open.length === 0 && isQuoted(token, lines)) {
      indentBelow(token, (tokens[index + 1]?.at.line ?? Infinity) - 1);
    }
  }

  return lines.join('\n');
}

function isQuoted({ at }: Token, lines: readonly string[]): boolean {
  return /["']/.test(lines[at.line - 1]?.[at.column - 1] ?? '');
}

/** All tokens but the final `end`. */
function tokensOf(text: string): readonly Token[] {
  const scanner = createScanner(text.replace(/^\uFEFF/, ''), scanRulesOf('1.14'));
  const tokens: Token[] = [];
  for (let token = scanner.token(0); token !== undefined && token.kind !== 'end'; token = scanner.token(tokens.length))
    tokens.push(token);

  return tokens;
}

function emittableOf(node: YamlNode): Emittable {
  const target = resolveAlias(node);
  if (target.kind === 'seq') return { kind: 'seq', items: target.items.map(emittableOf) };
  if (target.kind === 'map')
    return { kind: 'map', entries: target.entries.map(({ key, value }) => [emittableOf(key), emittableOf(value)]) };

  // Talos reads an unquoted `yes` as true where it expects a boolean.
  const { text, resolved, isPlain } = target;
  const staysPlain = resolved.kind !== 'str' || (isPlain === true && /^\w+$/.test(text));
  return staysPlain ? { kind: 'plain', text: text || 'null' } : { kind: 'str', text };
}
