/** Redacts secrets from evidence, both by known value and by pattern. */
import { createRedactor, REDACTED } from '../../secrets/redact.ts';
import type { Evidence } from '../evidence.ts';

const SECRET_PATTERNS: readonly (readonly [RegExp, string])[] = [
  [/(:\/\/)[^/\s"@]+@/g, `$1${REDACTED}@`],
  [/\b(Bearer|Basic) [\w+/.=-]{8,}/g, `$1 ${REDACTED}`],
  [/\btskey-[\w-]+|\bAGE-SECRET-KEY-\w+|\beyJ[\w-]+\.[\w-]+\.[\w-]+/g, REDACTED],
  [/((?:password|passwd|token|secret|api_?key|authkey|signature)(?:=\\?"?|\\?": ?\\?"))[^\s&"\\]+/gi, `$1${REDACTED}`],
];

export function withoutSecrets(evidence: Evidence, secrets: readonly string[]): Evidence {
  const { redact } = createRedactor(secrets);
  const clean = (text: string): string =>
    SECRET_PATTERNS.reduce((left, [pattern, replacement]) => left.replaceAll(pattern, replacement), redact(text));
  return JSON.parse(
    JSON.stringify(evidence, (_key, value: unknown) => (typeof value === 'string' ? clean(value) : value)),
  );
}
