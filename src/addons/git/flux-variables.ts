/**
 * Substitutes Flux' `${NAME}` variables. Flux writes an object out as YAML, replaces the variables in that text, and parses it again. So the
 * quotes in Git mean nothing: `"${PORT}"` becomes a number. This module does the same, one scalar at a time.
 */
import { fieldsOf, isRecord } from '../../base/record.ts';
import { readYamlValues } from '../../base/yaml-values.ts';
import { withDoubts, type Doubts, type GitDocument } from './held-chart.ts';
import { HELM_YAML } from './parse.ts';
import { NEEDS_ESCAPES, NEEDS_QUOTES } from './spelling.ts';

/** The doubts are those about the sources of the variables, and concern only an object that uses one. */
export interface Variables extends Doubts {
  /** Null if the variable is set, but its value is not in Git. */
  readonly values: ReadonlyMap<string, string | null>;
}

const SWITCH = 'kustomize.toolkit.fluxcd.io/substitute';

/** An expression whose result is unknown stays as written, and is listed in `unresolved`. */
export function substituted(document: GitDocument, { values, ...doubts }: Variables): GitDocument {
  const { labels, annotations } = fieldsOf(document.fields['metadata']);
  const unresolved = new Set(document.unresolved);
  if ([labels, annotations].some((map) => fieldsOf(map)[SWITCH] === 'disabled'))
    return { ...document, unresolved: [...unresolved] };

  let usesVariables = false;
  const scalar = (text: string): unknown => {
    if (!/\$[${]/.test(text)) return text;
    usesVariables ||= text.replaceAll('$$', '').includes('${');
    return substituteScalar(text, values, unresolved);
  };
  const walk = (value: unknown): unknown => {
    if (typeof value === 'string') return scalar(value);
    if (Array.isArray(value)) return value.map(walk);
    if (!isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [String(scalar(key)), walk(inner)]));
  };
  const fields = fieldsOf(walk(document.fields));

  return withDoubts({ ...document, fields, unresolved: [...unresolved] }, usesVariables ? doubts : undefined);
}

function substituteScalar(text: string, values: Variables['values'], unresolved: Set<string>): unknown {
  const open: string[] = [];
  const result = expand(text, values, (expression) => open.push(expression));
  for (const expression of open) unresolved.add(expression);
  const needsEscapes = NEEDS_ESCAPES.test(text);

  // Several lines are written as a literal block, in which no character has a meaning.
  if (open.length > 0 || (text.includes('\n') && !needsEscapes)) return result;

  const quoted = NEEDS_QUOTES.test(text) ? `'${text.replaceAll("'", "''")}'` : text;
  const written = expand(needsEscapes ? JSON.stringify(text) : quoted, values, () => undefined);
  const [parsed] = readYamlValues(`value: ${written}`, HELM_YAML).values;
  if (isRecord(parsed)) return parsed['value'];

  // A value has broken the YAML, so Flux fails too.
  for (const expression of text.match(/\$\{[^}]*\}/g) ?? []) unresolved.add(expression);
  return text;
}

function expand(text: string, values: Variables['values'], onUnresolved: (expression: string) => void): string {
  const marks = /\$\$|\$\{/g;
  let result = '';
  let done = 0;

  for (let mark = marks.exec(text); mark !== null; mark = marks.exec(text)) {
    const end = mark[0] === '$$' ? marks.lastIndex : endOfExpression(text, mark.index);
    const expression = text.slice(mark.index, end);
    const value = expression === '$$' ? '$' : evaluate(expression, values);
    if (value === undefined) onUnresolved(expression);
    result += text.slice(done, mark.index) + (value ?? expression);
    done = marks.lastIndex = end;
  }

  return result + text.slice(done);
}

/** A default may hold another expression. One that is not closed ends with its line. */
function endOfExpression(text: string, start: number): number {
  const marks = /\$\{|\}|\n/g;
  marks.lastIndex = start;
  let depth = 0;

  for (let mark = marks.exec(text); mark !== null; mark = marks.exec(text)) {
    if (mark[0] === '\n') return mark.index;
    depth += mark[0] === '}' ? -1 : 1;
    if (depth === 0) return marks.lastIndex;
  }

  return text.length;
}

const MAX_EXPRESSION_LENGTH = 2_000;

/** Undefined for a variable without a known value, and for the functions that cut a string. */
function evaluate(expression: string, values: Variables['values']): string | undefined {
  const [, name = '', operation] = /^\$\{(\w+)(.*)\}$/.exec(expression) ?? [];
  const value = values.get(name);
  if (operation === undefined || value === null || expression.length > MAX_EXPRESSION_LENGTH) return undefined;

  const fallback = /^(?::[=-]|=)(.*)$/.exec(operation)?.[1];
  if (fallback !== undefined) {
    if (value !== undefined && value !== '') return value;
    // A default has no escapes.
    let isKnown = !fallback.includes('$$');
    const result = expand(fallback, values, () => (isKnown = false));
    return isKnown ? result : undefined;
  }

  if (value === undefined || operation === '') return value;
  if (/^(?:\^\^?|,,?)$/.test(operation)) {
    const part = operation.length === 2 ? value : value.slice(0, 1);
    return (operation.startsWith('^') ? part.toUpperCase() : part.toLowerCase()) + value.slice(part.length);
  }

  const [, all, from, to = ''] = /^\/(\/?)([^#%/\\$][^/\\$]*)\/([^/\\$]*)$/.exec(operation) ?? [];
  if (from === undefined) return undefined;

  return all === '' ? value.replace(from, to) : value.replaceAll(from, to);
}
