/** The redactor through which all output passes. It learns each secret when that is read (docs/design/07-secrets-are-known-by-value.md). */
import { replaceQuotedSecrets } from '../base/secret-guesses.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { decodePem } from './bundle.ts';
import { isOrdinaryWord, passwordLikeWords } from '../base/ordinary-words.ts';
import { SecretMatcher, type Match, MIN_DISTINCT_LENGTH } from './secret-matcher.ts';

export const REDACTED = '<redacted>';

export interface Redactor {
  add(secrets: Iterable<string>): void;
  /** Adds a text that an import has encrypted as a precaution. If it is one ordinary word, only `redactStrictly` replaces it. */
  addPrecaution(text: string): void;
  /** True for such an ordinary word. */
  isHarmless(value: string): boolean;
  /** Adds values that a reference has filled before, or probably fills on a node. Harmless ones are left out. */
  addFormer(values: Iterable<string>): void;
  /** Declares names that are public and that users must be able to copy. They stay whole even if a secret is a part of them. */
  keepReadable(names: Iterable<string>): void;
  /** Redacts a message. An ordinary word is replaced only where it stands alone, and not in a command to copy. */
  redact(text: string): string;
  /** Redacts plain data and keeps its shape. An ordinary word is never replaced in keys, ids and states. Unchanged parts are not copied. */
  redactJson<T>(value: T): T;
  /** Declares values that the user may see on a screen, and that nothing which Ichor stores or sends may hold. `digest` must be keyed. */
  withhold(values: Iterable<string>, digest: (text: string) => string): void;
  /** Like `withhold`, but the screen gets the digest too. For values of which Ichor cannot tell whether a variable has filled them. */
  conceal(values: Iterable<string>, digest: (text: string) => string): void;
  /** Like `redactJson`, for a journal, a record, a report or a webhook. Each withheld value becomes its digest, so that equal values stay equal. */
  redactForStorage<T>(value: T): T;
  /** Replaces every occurrence of a known value. For a config, where even an ordinary word may be a password. */
  redactStrictly(text: string): string;
  /** True if a known value occurs anywhere in the text. */
  holdsSecret(text: string): boolean;
}

/** The fields of Ichor's data that quote a setting's value. Elsewhere, a single word is one of Ichor's own ids or states. */
const VALUE_FIELDS = new Set(['from', 'to', 'was', 'is', 'wanted', 'running', 'present', 'labels', 'annotations']);
const IDENTIFIER = /^[\w./:-]*$/;
const COMMAND_START = /(?:(?:^ *|`|: +)(?:ichor|kubectl|talosctl) [^`]*|--confirm \S*)$/;
/** A letter or digit at the end, unless it ends a colour code or an escape such as `\n`. */
const WORD_END = /[A-Za-z\d](?<!\[\d+m|\\[nrt])$/;

/** Ichor prints these itself. An import makes a variable of every argument, also of one such as `manager`. */
const KUBERNETES_NAMES = ['kube-system', 'kube-controller-manager', 'cert-manager'];

const DIGEST_DIGITS = 12;

export function createRedactor(values: Iterable<string> = []): Redactor {
  const secrets = new SecretMatcher();
  const withheld = new SecretMatcher();
  const concealed = new SecretMatcher();
  const harmless = new Set<string>();
  const harmlessForms = new SecretMatcher();
  const publicNames = new Set(['true', 'false', 'null', REDACTED, '(secret)', ...KUBERNETES_NAMES]);
  let digestOfWithheld: ((text: string) => string) | undefined;

  const matchesIn = (matcher: SecretMatcher, text: string, isIdentifier: boolean): readonly Match[] =>
    matcher.find(text).filter((match) => {
      if (match.isOrdinary && (isIdentifier || !standsAlone(text, match))) return false;
      return !isPartOfNumber(text, match) && !isWithinName(text, match, publicNames);
    });

  const withDigests = (matcher: SecretMatcher, text: string, isIdentifier: boolean): string =>
    replaceMatches(text, matchesIn(matcher, text, isIdentifier), (found) =>
      digestMark(digestOfWithheld?.(found) ?? ''),
    );

  const redact = (text: string, isIdentifier: boolean): string => {
    const redacted = replaceQuotedSecrets(replaceMatches(text, matchesIn(secrets, text, isIdentifier)), REDACTED);
    return withDigests(concealed, redacted, isIdentifier);
  };

  const redactForStorage = (text: string, isIdentifier: boolean): string =>
    withDigests(withheld, redact(text, isIdentifier), isIdentifier);

  const add = (added: Iterable<string>): void => {
    for (const secret of added) secrets.add(secret.trim());
  };
  add(values);

  const isHarmless = (value: string): boolean => harmless.has(value.trim());
  const everyMatch = (text: string): readonly Match[] =>
    [...secrets.find(text), ...harmlessForms.find(text)].toSorted((left, right) => left.start - right.start);

  const addDigested = (matcher: SecretMatcher, texts: Iterable<string>, digest: (text: string) => string): void => {
    // A service that watches several clusters keeps the first key, so that a value has one digest for as long as it runs.
    digestOfWithheld ??= digest;
    for (const text of texts) if (!isHarmless(text)) matcher.add(text.trim());
  };

  return {
    add,
    addPrecaution(text) {
      if (!isOrdinaryWord(text.trim())) return add([text, ...passwordLikeWords(text)]);

      harmless.add(text.trim());
      harmlessForms.add(text.trim());
    },
    isHarmless,
    addFormer: (former) => add([...former].filter((value) => !isHarmless(value))),
    keepReadable(names) {
      for (const name of names) publicNames.add(name);
    },
    withhold: (texts, digest) => addDigested(withheld, texts, digest),
    conceal: (texts, digest) => addDigested(concealed, texts, digest),
    redact: (text) => redact(text, false),
    redactJson: (value) => mapStrings(value, false, byKindOfText(redact)),
    redactForStorage: (value) => mapStrings(value, false, byKindOfText(redactForStorage)),
    redactStrictly: (text) => replaceMatches(text, everyMatch(text)),
    holdsSecret: (text) => everyMatch(text).length > 0,
  };
}

function byKindOfText(change: (text: string, isIdentifier: boolean) => string): ChangeText {
  return (text, isValue) => change(text, !isValue && IDENTIFIER.test(text));
}

export const DIGEST_START = '<digest:';

/** What stands for a value with this digest. */
export function digestMark(digest: string): string {
  return `${DIGEST_START}${digest.slice(0, DIGEST_DIGITS)}>`;
}

/** All secret values of a bundle. Certificates and the cluster id are public. */
export function secretValuesOf(bundle: SecretsBundle): readonly string[] {
  const { cluster, secrets, trustdinfo, certs } = bundle;
  const keys = [certs.etcd.key, certs.k8s.key, certs.k8saggregator.key, certs.k8sserviceaccount.key, certs.os.key];
  const encryption = [secrets.secretboxencryptionsecret, secrets.aescbcencryptionsecret].filter(
    (value) => value !== undefined,
  );
  const { rotation, retired = [], digestKey } = bundle.ichor ?? {};
  const noted = [
    ...Object.values(rotation?.next ?? {}).map(({ key }) => key),
    ...retired.map(({ secret }) => secret),
    digestKey ?? [],
  ].flat();

  return [
    cluster.secret,
    secrets.bootstraptoken,
    trustdinfo.token,
    ...encryption,
    ...keys,
    ...keys.map(decodePem),
    ...noted,
  ];
}

/** A pattern for the texts that give this redacted text. Its groups are the hidden parts. */
export function patternOfRedacted(redacted: string): RegExp {
  const parts = redacted.split(REDACTED).map(RegExp.escape);
  return new RegExp(`^${parts.join('(.+?)')}$`);
}

/** False for a short value within another word, and for a word of a command to copy. */
function standsAlone(text: string, { start, end }: Match): boolean {
  const before = text.slice(text.lastIndexOf('\n', start) + 1, start);
  const isWholeWord = !WORD_END.test(before) && !/[A-Za-z\d]/.test(text.charAt(end));
  return (isWholeWord || end - start >= MIN_DISTINCT_LENGTH) && !COMMAND_START.test(before);
}

/** True for `10.0.4.1` in `10.0.4.101`. */
function isPartOfNumber(text: string, { start, end }: Match): boolean {
  return /^[\d.]+$/.test(text.slice(start, end)) && /\d/.test(text.charAt(start - 1) + text.charAt(end));
}

function isWithinName(text: string, { start, end }: Match, names: ReadonlySet<string>): boolean {
  const found = text.slice(start, end);
  for (const name of names)
    for (let at = name.indexOf(found); at >= 0 && at <= start; at = name.indexOf(found, at + 1))
      if (text.startsWith(name, start - at)) return true;
  return false;
}

/** Matches that overlap or touch get one replacement. */
function replaceMatches(text: string, matches: readonly Match[], replacement = (_found: string) => REDACTED): string {
  const spans: { start: number; end: number }[] = [];
  for (const { start, end } of matches) {
    const last = spans.at(-1);
    if (last === undefined || start > last.end) spans.push({ start, end });
    else last.end = Math.max(last.end, end);
  }

  let result = '';
  let at = 0;

  for (const { start, end } of spans) {
    result += text.slice(at, start) + replacement(text.slice(start, end));
    at = end;
  }

  return result + text.slice(at);
}

type ChangeText = (text: string, isValue: boolean) => string;

function mapStrings<T>(value: T, isValue: boolean, change: ChangeText): T;
function mapStrings(value: unknown, isValue: boolean, change: ChangeText): unknown {
  if (typeof value === 'string') return change(value, isValue);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const items = value.map((item) => mapStrings(item, isValue, change));
    return items.every((item, index) => item === value[index]) ? value : items;
  }

  if (value instanceof Map) return new Map(mapStrings([...value], isValue, change));

  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null ? mapFields(value, isValue, change) : value;
}

function mapFields(fields: object, isValue: boolean, change: ChangeText): object {
  let copy: Record<string, unknown> | undefined;
  for (const [key, field] of Object.entries(fields)) {
    const newKey = change(key, false);
    const newField: unknown = mapStrings(field, isValue || VALUE_FIELDS.has(key), change);
    if (newKey === key && newField === field) continue;

    // A spread keeps symbols, such as the kind of a step.
    copy ??= { ...fields };
    if (newKey !== key) delete copy[key];
    copy[newKey] = newField;
  }

  return copy ?? fields;
}
