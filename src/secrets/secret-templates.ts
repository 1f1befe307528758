/** Tells a template from a text that has a credential beside its placeholders. A placeholder excuses only the field in which it stands. */
import { isSecretVariable } from '../base/secret-guesses.ts';
import {
  assignmentsIn,
  isLiteral,
  looksRandom,
  namesCredential,
  namesIdentifier,
  VARIABLE,
} from './credential-lines.ts';

/** What a placeholder becomes in a line's fields: one that is named like a credential, and any other. */
const [CREDENTIAL, OTHER] = ['${C}', '${V}'];

interface Line {
  readonly text: string;
  readonly fields: readonly string[];
  /** What stands before each field, and after the last. */
  readonly gaps: readonly string[];
}

/**
 * A text of several lines is in a Secret for a reason. It is a template only if placeholders stand for that reason: for its credentials, or
 * for all of its values. No text is one if it has a literal credential.
 */
export function isTemplateOfSecret(text: string): boolean {
  const lines = text
    .split('\n')
    .filter((line) => !/^\s*(?:#.*|[\w"' .-]+:\s*[[{]?|\[.*\]|[-\][{},]*)\s*$/.test(line))
    .map(lineOf);
  if (lines.some(hasLiteralCredential)) return false;
  if (!text.includes('\n')) return true;
  if (lines.some(hasRandomField) || hasLiteralAccount(lines)) return false;
  return lines.every(hasOnlyPlaceholders) || lines.some(fillsCredential);
}

function lineOf(written: string): Line {
  const text = written
    .replaceAll(new RegExp(VARIABLE, 'g'), (variable) =>
      (variable.match(/\w+/g) ?? []).some(namesSecretValue) ? CREDENTIAL : OTHER,
    )
    .replace(/\s#\s.*/, '');
  const parts = ` ${text} `.split(/((?:[\s=,;"']|:(?!\/\/))+)/).slice(1, -1);
  return { text, fields: parts.filter((_, at) => at % 2 === 1), gaps: parts.filter((_, at) => at % 2 === 0) };
}

function namesSecretValue(name: string): boolean {
  return isSecretVariable(name) || namesCredential(name) || /webhook/i.test(name);
}

/** Redis' directives. Those of nginx, such as `proxy_pass`, name a server. */
function precedesCredential(word: string): boolean {
  if (/^(?:proxy|fastcgi|uwsgi|scgi|grpc|memcached)_pass$/.test(word) || !/^[\w.-]+$/.test(word)) return false;
  return /^(?:requirepass|masterauth)$/.test(word) || namesCredential(word.replace(/^-+/, ''));
}

/** Finds `requirepass VALUE` and netrc's `password VALUE`. Within a sentence, a plain word after "password" is prose. */
function hasLiteralCredential({ fields, gaps }: Line): boolean {
  const isLogin = fields.some((field) => /^(?:login|-*user(?:name)?)$/.test(field));
  return fields.some((value, at) => {
    const word = fields[at - 1] ?? '';
    if (!precedesCredential(word) || !/^[\s"']+$/.test(gaps[at] ?? '') || !isValue(value)) return false;
    return (
      (at === 1 && fields.length === 2) || isLogin || word.startsWith('-') || !/^[A-Za-z][a-z]*[.!?]?$/.test(value)
    );
  });
}

/** False for a switch, a flag, an address and the name of a file. */
function isValue(field: string): boolean {
  return (
    isLiteral(field) &&
    !/^(?:required|optional|sufficient|enabled|disabled|--.*)$|:\/\/|\.(?:txt|conf|key|pem|so|json|ya?ml)$/.test(field)
  );
}

function hasRandomField({ text }: Line): boolean {
  return looksRandom(text) && !namesIdentifier(assignmentsIn(text)[0]?.key ?? '');
}

/**
 * In a list of accounts, a password follows a name, and no word says what it is: `admin:${ADMIN_PASSWORD}`. A line of the same form then has
 * one in the same place.
 */
function hasLiteralAccount(lines: readonly Line[]): boolean {
  const placeIn = ({ gaps }: Line, at: number): string => JSON.stringify([at, gaps]);
  const isAfterName = ({ fields }: Line, at: number): boolean =>
    !/pass|pw|auth|key|secret|token|cred|bearer|basic|url|uri|dsn|hook|value|salt|hash/i.test(fields[at - 1] ?? 'key');
  const places = new Set(
    lines.flatMap((line) =>
      line.fields.flatMap((field, at) => (field === CREDENTIAL && isAfterName(line, at) ? placeIn(line, at) : [])),
    ),
  );
  return lines.some((line) =>
    line.fields.some(
      (field, at) =>
        // A password's hash begins with a dollar sign.
        (isValue(field) || /^\$\w+\$./.test(field)) &&
        !namesIdentifier(line.fields[at - 1] ?? '') &&
        places.has(placeIn(line, at)),
    ),
  );
}

/** The first field is the line's key. */
function hasOnlyPlaceholders({ fields }: Line): boolean {
  return fields.some((field) => VARIABLE.test(field)) && !fields.slice(1).some(isValue);
}

function fillsCredential({ text, fields }: Line): boolean {
  return (
    text.includes(CREDENTIAL) ||
    fields.some((field, at) => {
      const key = fields[at - 1] ?? '';
      return (precedesCredential(key) && /^[${]/.test(field)) || (/(?:url|uri|dsn)$/i.test(key) && field === OTHER);
    })
  );
}
