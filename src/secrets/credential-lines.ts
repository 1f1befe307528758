/** Judges the text inside a value or comment that is already suspect, such as a config file in a Secret. It is never asked about other files. */
import { isSecretWord } from '../base/secret-guesses.ts';

/** A value that another program or a person will replace. */
const PLACEHOLDERS = [
  /^(?:\$[A-Z_][A-Z\d_]*|<[\w :/#|.-]+>|(?:ref\+\w+|op):\/\/.+|vault:\S+#\S+|(?:YOUR|REPLACE|INSERT)_[A-Z_]+)$/,
  /^(?:(?:change|replace)[-_ ]?(?:me|this)|your[-_ ][a-z_ -]+|placeholder|redacted|todo|x{3,}|\*+|\.{3})$/i,
];
export const VARIABLE: RegExp = /\$\{\w+[^{}\n]*\}|\$\([A-Z_][A-Z\d_]*\)|\{\{[^{}\n]+\}\}/;

export function isPlaceholder(text: string): boolean {
  return /^(?:true|false|)$/i.test(text) || PLACEHOLDERS.some((one) => one.test(text));
}

/** True for the name of a private key, token or password. */
export function namesCredential(key: string): boolean {
  if (/public|existing/i.test(key)) return false;
  return (
    isSecretWord(key) ||
    /(?:pwd?|psk|(?:api|access|secret|routing|service|user|license|ssh)[-_]?key|[-_.](?:pass|secret))$/i.test(key)
  );
}

/** The literal values of lines such as `bindPW: …`, and the secret parts of webhooks. */
export function assignedCredentials(text: string): readonly string[] {
  const assigned = assignmentsIn(text).flatMap(({ key, value }) =>
    namesCredential(key) && isLiteral(value) ? value : [],
  );
  const hooks = [...text.matchAll(/https?:\/\/(?:hooks\.[\w.-]+|hc-ping\.com|[\w.-]+\/api\/webhooks)\/[^\s"']+/g)];
  return [...assigned, ...hooks.map(([url]) => url).filter((url) => !/[${]/.test(url))];
}

/** True for a run of letters and digits that no word, name or version has. */
export function looksRandom(text: string): boolean {
  return (text.match(/[A-Za-z\d]{12,}/g) ?? []).some((run) => /[A-Za-z]/.test(run) && /\d\D*\d\D*\d/.test(run));
}

/** True for a key whose value may look random without being secret. */
export function namesIdentifier(key: string): boolean {
  return /pub|(?:ids?|name|user|hosts?|domain|bucket|account|zone|tag|image|digest|serial|endpoint|crt|cert|recipient)$/i.test(
    key,
  );
}

/** True for a URL that only says where a service is. Elsewhere than in a database's URL, the user or the path may be a token. */
export function isPlainAddress(text: string): boolean {
  const [, scheme = '', user, path = '', query = ''] =
    /^(?:jdbc:)?([a-z\d]+)(?:\+\w+)?:\/\/(?:([\w.-]+)@)?[\w.:,[\]-]+(\/[\w./-]*)?(?:\?([\w=&.-]*))?$/.exec(text) ?? [];
  if (looksRandom(`${user} ${path} ${query}`) || /key|token|secret|pass|pwd|sig/i.test(query)) return false;
  if (
    /^(?:postgres(?:ql)?|mysql|mariadb|mongodb|sqlserver|clickhouse|amqps?|mqtts?|ldaps?|smtps?|ssh|oci|s3)$/.test(
      scheme,
    )
  )
    return true;

  if (!/^(?:https?|wss?|rediss?|nats|grpc|tcp)$/.test(scheme) || query !== '' || /hook|ntfy|ping/.test(text))
    return false;

  const isUsualPath = path.endsWith('.git') || /^(?:\/(?:[a-z]{0,12}|v?\d{1,2}))*$/.test(path);
  return isUsualPath && !looksRandom(text) && /^[a-z]{0,12}$/.test(user ?? '');
}

export function assignmentsIn(text: string): readonly Readonly<Record<'key' | 'value', string>>[] {
  const found = text.matchAll(/(?<![\w.-]|\$\{|\/\/)([\w.-]{1,100})["']?[ \t]*[:=][ \t]*(?=["']?([^\s"',;]{1,1000}))/g);
  return [...found].map(([, key = '', value = '']) => ({ key, value }));
}

export function isLiteral(value: string): boolean {
  return value.length >= 6 && !/^(?:[$<{[|>*&/]|!(?:secret|env)|ENC\[)|\$\{|\{\{/.test(value) && !isPlaceholder(value);
}
