/**
 * Removes secrets from text before it is shown or stored. It matches the values and their encodings (embedded base64, PEM and its lines, JSON
 * escapes), not field names.
 */
import { parsePem } from '../pki/pem.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { decodePem } from './bundle.ts';

export const REDACTED = '<redacted>';

/** Redacting shorter values would blank out unrelated text. */
const MIN_LENGTH = 4;
/** The shortest piece of a longer secret that is worth hiding by itself. */
const MIN_PIECE_LENGTH = 12;
const PREFIX_LENGTH = MIN_LENGTH;

export interface Redactor {
  redact(text: string): string;
  /** Redacts all nested strings and keys. Other values are unchanged. */
  redactJson(value: unknown): unknown;
  holdsSecret(text: string): boolean;
}

export function createRedactor(values: Iterable<string>): Redactor {
  const byPrefix = new Map<string, string[]>();
  for (const form of new Set([...values].flatMap(encodedForms))) {
    if (form.length < MIN_LENGTH) continue;
    const prefix = form.slice(0, PREFIX_LENGTH);
    byPrefix.set(prefix, [...(byPrefix.get(prefix) ?? []), form]);
  }
  for (const forms of byPrefix.values()) forms.sort((a, b) => b.length - a.length);
  const redact = (text: string): string => replaceForms(text, byPrefix);
  return {
    redact,
    redactJson: (value) => mapStrings(value, redact),
    holdsSecret: (text) => findForm(text, 0, byPrefix) !== undefined,
  };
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

function encodedForms(value: string): readonly string[] {
  const pem = parsePem(value)[0] === undefined && /^[A-Za-z0-9+/]{40,}=*$/.test(value) ? decodePem(value) : value;
  const pieces = parsePem(pem)[0] === undefined ? tokenPieces(value) : pemLines(pem);
  const whole = [...new Set([value, pem])];
  return [...whole, ...pieces].flatMap((text) => [
    text,
    JSON.stringify(text).slice(1, -1),
    encodeURIComponent(text),
    ...insideBase64(text),
  ]);
}

/** Returns the parts of a value that must also be redacted on their own: the secret half of an `id.secret` token, or each long line. */
function tokenPieces(value: string): readonly string[] {
  return /^[a-z0-9]{6}\.[a-z0-9]{16}$/.test(value)
    ? [value.slice(7)]
    : value.split('\n').filter((line) => line.length >= MIN_PIECE_LENGTH);
}

function pemLines(pem: string): readonly string[] {
  const blocks = parsePem(pem).filter((block) => block.label.endsWith('PRIVATE KEY'));
  return blocks.flatMap((block) => {
    const body = Buffer.from(block.der).toString('base64');
    return [body, ...(body.match(/.{1,64}/g) ?? []).filter((line) => line.length >= MIN_PIECE_LENGTH)];
  });
}

/**
 * The forms that `text` can take inside a longer base64 string: one for each of the three alignments, minus the edge characters that depend on
 * neighbouring bytes.
 */
function insideBase64(text: string): readonly string[] {
  if (text.length < MIN_PIECE_LENGTH) return [];
  const bytes = Buffer.from(text, 'utf8');
  const standard = [0, 1, 2].map((shift) => {
    const encoded = Buffer.concat([Buffer.alloc(shift), bytes])
      .toString('base64')
      .replace(/=+$/, '');
    const isWhole = (shift + bytes.length) % 3 === 0;
    return encoded.slice(shift === 0 ? 0 : shift + 1, isWhole ? undefined : -1);
  });
  return standard.flatMap((form) => [form, form.replaceAll('+', '-').replaceAll('/', '_')]);
}

function replaceForms(text: string, byPrefix: ReadonlyMap<string, readonly string[]>): string {
  let result = '';
  let at = 0;
  for (let found = findForm(text, 0, byPrefix); found !== undefined; found = findForm(text, at, byPrefix)) {
    result += text.slice(at, found.start) + (found.start === at && result.endsWith(REDACTED) ? '' : REDACTED);
    at = found.start + found.length;
  }
  return result + text.slice(at);
}

function findForm(
  text: string,
  from: number,
  byPrefix: ReadonlyMap<string, readonly string[]>,
): { readonly start: number; readonly length: number } | undefined {
  if (byPrefix.size === 0) return undefined;
  for (let start = from; start <= text.length - PREFIX_LENGTH; start += 1) {
    const form = byPrefix
      .get(text.slice(start, start + PREFIX_LENGTH))
      ?.find((candidate) => text.startsWith(candidate, start));
    if (form !== undefined) return { start, length: form.length };
  }
  return undefined;
}

function mapStrings(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === 'string') return change(value);
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, change));
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [change(key), mapStrings(child, change)]));
}
