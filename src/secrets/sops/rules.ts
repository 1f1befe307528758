/**
 * Decides which values of a file are encrypted, using the rule in its metadata or in `.sops.yaml`. SOPS allows one rule per file.
 */
import { IchorError } from '../../base/errors.ts';

const RULE_KEYS = [
  'unencrypted_suffix',
  'encrypted_suffix',
  'unencrypted_regex',
  'encrypted_regex',
  'unencrypted_comment_regex',
  'encrypted_comment_regex',
] as const;

export type RuleKey = (typeof RULE_KEYS)[number];

export interface EncryptionRule {
  readonly key: RuleKey;
  readonly value: string;
}

/** The default of SOPS. */
export const DEFAULT_RULE: EncryptionRule = { key: 'unencrypted_suffix', value: '_unencrypted' };

/** Encrypts the values of Kubernetes Secrets, and leaves their names readable. */
export const SECRET_VALUES_RULE: EncryptionRule = { key: 'encrypted_regex', value: '^(data|stringData)$' };

/** Returns a function that tests whether a key path is encrypted. Undefined for comment-based rules, which do not depend on keys. */
export function ruleMatcher(rule: EncryptionRule): ((path: readonly string[]) => boolean) | undefined {
  switch (rule.key) {
    case 'unencrypted_suffix':
      return (path) => !path.some((key) => key.endsWith(rule.value));
    case 'encrypted_suffix':
      return (path) => path.some((key) => key.endsWith(rule.value));
    case 'unencrypted_regex': {
      const expression = goRegExp(rule.value);
      return (path) => !path.some((key) => expression.test(key));
    }
    case 'encrypted_regex': {
      const expression = goRegExp(rule.value);
      return (path) => path.some((key) => expression.test(key));
    }
    case 'unencrypted_comment_regex':
    case 'encrypted_comment_regex':
      return undefined;
  }
}

/** Returns the rule that a record sets, or the default. Like SOPS, rejects more than one rule. */
export function ruleOf(record: Readonly<Record<string, unknown>>, what: string): EncryptionRule {
  const given = RULE_KEYS.flatMap((key) => {
    const value = record[key];
    return typeof value === 'string' && value !== '' ? [{ key, value }] : [];
  });
  if (given.length > 1) {
    throw new IchorError(
      'invalid-input',
      `${what} has ${given.map(({ key }) => key).join(' and ')}; SOPS allows one of them`,
    );
  }

  return given[0] ?? DEFAULT_RULE;
}

/** Converts a Go regular expression to JavaScript. Leading flags are kept, and an inner `(?i)` applies to the end of its group. */
export function goRegExp(pattern: string): RegExp {
  const flags = /^\(\?([ims]+)\)/.exec(pattern);
  const body = withoutCaseFlags(flags === null ? pattern : pattern.slice(flags[0].length))
    .replaceAll('\\A', '^')
    .replaceAll('\\z', '$');

  try {
    return new RegExp(body, `u${flags?.[1] ?? ''}`);
  } catch (cause) {
    throw new IchorError('invalid-input', `the expression "${pattern}" cannot be read`, {
      hint: 'Use regular expression syntax that both Go and JavaScript support.',
      cause,
    });
  }
}

/** JavaScript has no inline flags, so each letter under `(?i)` is expanded to both cases. */
function withoutCaseFlags(pattern: string): string {
  if (!/\(\?i[:)]/.test(pattern)) return pattern;

  const outer: boolean[] = [];
  let ignoresCase = false;
  let isClass = false;

  return pattern.replaceAll(/\\.|\(\?i\)|\(\?i:|\(\?:|[()[\]]|[A-Za-z]/gs, (part) => {
    if (part.startsWith('\\')) return part;
    if (/^[A-Za-z]$/.test(part)) {
      if (!ignoresCase) return part;
      const both = `${part.toLowerCase()}${part.toUpperCase()}`;
      return isClass ? both : `[${both}]`;
    }

    if (part === '[') isClass = true;
    if (part === ']') isClass = false;
    if (isClass || part === ']') return part;
    if (part === ')') {
      ignoresCase = outer.pop() ?? false;
      return part;
    }

    if (part === '(?i)') {
      ignoresCase = true;
      return '';
    }

    outer.push(ignoresCase);
    if (part !== '(?i:') return part;

    ignoresCase = true;
    return '(?:';
  });
}
