/** Tells a template from a text that has a credential beside its placeholders. A placeholder excuses only the field in which it stands. */
import { isSecretVariable } from '../base/secret-guesses.ts';
import {
  assignmentsIn,
  isLiteral,
  isPlaceholder,
  isPlainAddress,
  looksRandom,
  namesCredential,
  namesIdentifier,
  VARIABLE,
} from './credential-lines.ts';

/** What a placeholder becomes in a line's fields: one that is named like a credential, and any other. */
const CREDENTIAL = '${C}';
const OTHER = '${V}';

interface Line {
  readonly text: string;
  readonly fields: readonly string[];
  /** What stands before each field, and after the last. */
  readonly gaps: readonly string[];
  /** The keys or the section that the line is in. */
  readonly headings: readonly string[];
}

/**
 * A text of several lines is a template if placeholders stand for its credentials, or if all that it has beside them is plain settings. No
 * text is one if it has a literal credential.
 */
export function isTemplateOfSecret(text: string): boolean {
  const lines = linesWithValues(text);

  if (lines.some(hasLiteralCredential)) return false;
  if (!text.includes('\n')) return true;
  if (lines.some(hasRandomField) || hasLiteralAccount(lines)) return false;

  return lines.every((line) => hasOnlyPlaceholders(line) || isPlainSetting(line)) || lines.some(fillsCredential);
}

/** Leaves out comments, brackets, and the headings of YAML and INI. */
function linesWithValues(text: string): readonly Line[] {
  const lines: Line[] = [];
  let headings: readonly { readonly name: string; readonly indent: number }[] = [];

  for (const written of text.split('\n').filter((line) => !/^\s*(?:#.*|[-\][{},]*)\s*$/.test(line))) {
    const [, key, section] = /^\s*(?:([\w"' .-]+):\s*[[{]?|\[(.*)\])\s*$/.exec(written) ?? [];
    // A section of an INI file lasts until the next one, and a list may be as far left as its key.
    const indent = section === undefined ? written.search(/[^\s-]/) : -1;
    const name = (key ?? section)?.replaceAll(/["' ]/g, '');

    headings = headings.filter((heading) => heading.indent < indent);
    if (name === undefined) lines.push({ ...lineOf(written), headings: headings.map((heading) => heading.name) });
    else headings = [...headings, { name, indent }];
  }

  return lines;
}

function lineOf(written: string): Omit<Line, 'headings'> {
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

/** The path of a web address may be a webhook's token. */
const WEB_PATH = /https?:\/\/[^\s/$]+\/[^\s"']/;

/** True for a line such as `mode: proxy`, in which neither a key nor a value suggests a credential. */
function isPlainSetting({ text, fields, gaps, headings }: Line): boolean {
  // `kim:swordfish` is how lists of accounts are written.
  const isAccount = gaps[1] === ':' && fields.slice(1).some(isValue);
  const isAmongCredentials = headings.some(
    (name) => /^(?:users|accounts)$/i.test(name) || namesCredential(name.replace(/s$/, '')),
  );

  if (WEB_PATH.test(text)) return false;

  return fields.every((field, at) => {
    if (VARIABLE.test(field) || isPlaceholder(field) || field.startsWith('/')) return true;
    if (at === 0 && fields.length > 1) return true;

    return !isAccount && !isAmongCredentials && !mayPrecedeCredential(fields[at - 1] ?? '') && isPlainValue(field);
  });
}

/** Wider than `precedesCredential`: after such a key, even a short word is no plain setting. */
function mayPrecedeCredential(key: string): boolean {
  return (
    namesCredential(key) || /(?:pass|auth|key|secret|cred|salt|hash|pin|code|seed|community|bearer|basic)s?$/i.test(key)
  );
}

/** A word, a number with its unit, or a short name such as `s3`. */
const PLAIN_WORD = /^(?:[A-Za-z][a-z]{2,19}(?:[A-Z][a-z]{2,19})*|[A-Z]{1,12}|\d+[A-Za-z]{0,3}|\w{0,4})$/;

function isPlainValue(field: string): boolean {
  if (field.includes('://')) return isPlainAddress(field);

  return field.split(/[-_./@*%()[\]{}|>]/).every((word) => PLAIN_WORD.test(word));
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
