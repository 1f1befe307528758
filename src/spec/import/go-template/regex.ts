/** Sprig's regex functions. Go's patterns are translated for JavaScript; one that has no translation is refused. */
import { runInNewContext } from 'node:vm';
import { IchorError } from '../../../base/errors.ts';
import { fieldsOf } from '../../../base/record.ts';
import { requireLength, requireSteps } from './budget.ts';

export const REGEX_FUNCTIONS: Readonly<Record<string, (pattern: string, text: string, last: string) => unknown>> = {
  regexMatch: (pattern, text) => matchesOf(pattern, text).length > 0,
  regexFind: (pattern, text) => matchesOf(pattern, text)[0]?.[0] ?? '',
  regexFindAll: (pattern, text, count) =>
    matchesOf(pattern, text)
      .slice(0, limitOf(count))
      .map(([found]) => found),
  regexReplaceAll: (pattern, text, template) => replaced(pattern, text, (match) => expanded(template, match)),
  regexReplaceAllLiteral: (pattern, text, literal) => replaced(pattern, text, () => literal),
  regexSplit: (pattern, text, count) => split(pattern, text, limitOf(count)),
  regexQuoteMeta: (text) => text.replaceAll(/[\\.+*?()|[\]{}^$]/g, '\\$&'),
};

function limitOf(count: string): number {
  return Number(count) < 0 ? Infinity : Number(count);
}

function replaced(pattern: string, text: string, replacement: (match: RegExpExecArray) => string): string {
  let result = '';
  let end = 0;

  for (const match of matchesOf(pattern, text)) {
    result += text.slice(end, match.index) + replacement(match);
    requireLength(result.length);
    end = endOf(match);
  }

  return result + text.slice(end);
}

/** As in Go, `$1x` is the group named `1x`, and an unknown group is empty. */
function expanded(template: string, match: RegExpExecArray): string {
  requireLength(template.split('$').length * match[0].length);
  return template.replaceAll(/\$(\$|\w+|\{\w+\})/g, (_, written: string) => {
    const name = written.replaceAll(/[{}]/g, '');
    return name === '$' ? name : ((/^\d+$/.test(name) ? match[Number(name)] : match.groups?.[name]) ?? '');
  });
}

function split(pattern: string, text: string, limit: number): readonly string[] {
  if (limit === 0) return [];
  const separators = matchesOf(pattern, text)
    .filter((match) => endOf(match) > 0 && match.index < text.length)
    .slice(0, limit - 1);
  return [0, ...separators.map(endOf)].map((start, index) => text.slice(start, separators[index]?.index));
}

/** Unlike Go, JavaScript backtracks, and may take forever. */
const MAX_MATCH_MS = 2000;

function matchesOf(pattern: string, text: string): readonly RegExpExecArray[] {
  const regex = translated(pattern);
  const matches: RegExpExecArray[] = [];
  const find = (): void => {
    let end = -1;
    for (const match of text.matchAll(regex)) {
      // Go ignores an empty match directly after another match.
      if (endOf(match) > end) requireSteps(matches.push(match));
      end = endOf(match);
    }
  };

  try {
    runInNewContext('find()', { find }, { timeout: MAX_MATCH_MS });
  } catch (reason) {
    if (fieldsOf(reason)['code'] !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw reason;
    throw new IchorError('unsupported', `the pattern takes more than ${MAX_MATCH_MS / 1000} seconds`);
  }

  return matches;
}

function endOf(match: RegExpExecArray): number {
  return match.index + match[0].length;
}

const TRANSLATIONS: Readonly<Record<string, string>> = {
  '(?P<': '(?<',
  '\\A': '(?<![^])',
  '\\z': '(?![^])',
  '[:alnum:]': '0-9A-Za-z',
  '[:alpha:]': 'A-Za-z',
  '[:digit:]': '0-9',
  '[:lower:]': 'a-z',
  '[:space:]': '\\t-\\r ',
  '[:upper:]': 'A-Z',
  '[:xdigit:]': '0-9A-Fa-f',
};

function translated(pattern: string): RegExp {
  const [head = '', flags = ''] = /^\(\?([ims]+)\)/.exec(pattern) ?? [];
  const source = pattern.slice(head.length).replaceAll(/\\.|\(\?P<|\[:\w+:\]/g, (token) =>
    // Go lets any punctuation be escaped.
    /^\\[\W_]/.test(token) ? `\\u{${token.charCodeAt(1).toString(16)}}` : (TRANSLATIONS[token] ?? token),
  );

  try {
    return new RegExp(source, `gu${flags}`);
  } catch {
    throw new IchorError('unsupported', 'the pattern is invalid, or uses syntax that only Go has');
  }
}
