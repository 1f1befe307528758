/**
 * Finds secrets in a machine config fragment, so that an import never writes them to the cluster file. Searches the fields that Talos
 * marks as secret, and also service variables, files, manifests and URLs with credentials.
 */
import { secretFieldsIn } from '../../talos/settings/secret-fields.ts';
import { isRecord } from '../patch-facts.ts';
import { asText, plainDocuments } from './plain-yaml.ts';
import { isReferenceText, findSecretsByPattern, isSecretVariable, isSecretWord } from '../../base/secret-guesses.ts';

/** A scalar with a secret in it. */
export interface SecretText {
  /** The whole scalar. */
  readonly written: string;
  readonly parts: readonly SecretPart[];
}

export interface SecretPart {
  readonly text: string;
  /** A suggested variable name, such as `REGISTRY_TOKEN`. */
  readonly name: string;
}

/** Lists all secrets in the documents, for redaction. */
export function secretsOfDocuments(documents: readonly unknown[]): readonly string[] {
  return documents.flatMap(secretTextsIn).flatMap(({ parts }) => parts.map(({ text }) => text));
}

/** Finds the secrets in a document, a fragment or a JSON patch. */
export function secretTextsIn(document: unknown): readonly SecretText[] {
  if (Array.isArray(document)) return document.flatMap(operationSecrets);
  if (!isRecord(document)) return [];
  const kind = asText(document['kind']) ?? 'v1alpha1';
  const own = secretFieldsIn(kind, document).flatMap(({ path, text }) => {
    const secret = text.trim();
    return isReferenceText(secret)
      ? []
      : [{ written: text, parts: [{ text: secret, name: variableNameFor(document, path) }] }];
  });
  const known = new Set(own.map(({ written }) => written));
  return [...own, ...otherSecrets(document, [], document).filter(({ written }) => !known.has(written))];
}

/** Finds the secrets in a JSON patch operation by expanding it to a config fragment. */
function operationSecrets(operation: unknown): readonly SecretText[] {
  if (!isRecord(operation) || typeof operation['path'] !== 'string') return [];
  const steps = operation['path'].split('/').slice(1);
  const fragment = steps.reduceRight<unknown>(
    (inner, step) =>
      /^(?:-|\d+)$/.test(step) ? [inner] : { [step.replaceAll('~1', '/').replaceAll('~0', '~')]: inner },
    operation['value'],
  );
  return secretTextsIn(fragment);
}

/** True if a text, such as a kernel argument, URL or file content, contains a secret. */
export function holdsSecret(text: string): boolean {
  return findEmbeddedSecrets(text).length > 0;
}

type Path = readonly string[];

function otherSecrets(value: unknown, path: Path, document: Readonly<Record<string, unknown>>): readonly SecretText[] {
  if (Array.isArray(value))
    return value.flatMap((item, index) => otherSecrets(item, [...path, String(index)], document));
  if (isRecord(value))
    return Object.entries(value).flatMap(([key, item]) => otherSecrets(item, [...path, key], document));
  // An unquoted all-digit password is parsed as a number.
  const text = typeof value === 'boolean' ? undefined : asText(value);
  if (text === undefined) return [];
  const key = path.at(-1) ?? '';
  const hasSecretName = isSecretWord(key) || (path.includes('env') && isSecretVariable(key));
  if (hasSecretName && couldBeSecret(text))
    return [{ written: text, parts: [{ text, name: variableNameFor(document, path) }] }];
  const parts = [...new Map(findEmbeddedSecrets(text).map((part) => [part.text, part])).values()];
  return parts.length === 0 ? [] : [{ written: text, parts }];
}

/** Finds secrets within a longer text: `NAME=value`, `password = "…"`, keys, credentials in URLs, and Kubernetes Secrets. */
function findEmbeddedSecrets(text: string): readonly SecretPart[] {
  const patternMatches = findSecretsByPattern(text).flatMap(({ text: part, name }) =>
    couldBeSecret(part) ? [{ text: part, name }] : [],
  );
  return [...manifestSecrets(text), ...patternMatches, ...assignedSecrets(text)];
}

const ASSIGNMENT =
  /^\s*(?:export\s+|-\s+)?["']?([A-Za-z_][\w.-]*)["']?[ \t]*[=:][ \t]*(?:"([^"\n]+)"|'([^'\n]+)'|([^\s"'#]+))/gm;

/** Matches a container's `name`/`value` environment entry. */
const ENTRY =
  /\bname["']?:[ \t]*["']?([A-Za-z_]\w*)["']?[ \t]*,?\s+["']?value["']?:[ \t]*(?:"([^"\n]+)"|'([^'\n]+)'|([^\s"',}#]+))/g;

function assignedSecrets(text: string): readonly SecretPart[] {
  return [...text.matchAll(ASSIGNMENT), ...text.matchAll(ENTRY)].flatMap(([, key = '', ...values]) => {
    const value = values.find((part) => part !== undefined) ?? '';
    return isSecretWord(key) && couldBeSecret(value) ? [{ text: value, name: asName([key]) }] : [];
  });
}

/** Returns every value of a Kubernetes Secret, because any of them may be sensitive. */
function manifestSecrets(text: string): readonly SecretPart[] {
  if (!/^kind:\s*["']?Secret["']?\s*$/m.test(text)) return [];
  try {
    return plainDocuments(text)
      .filter(isRecord)
      .filter(({ kind }) => kind === 'Secret')
      .flatMap(({ metadata, data, stringData }) => {
        const owner = isRecord(metadata) ? (asText(metadata['name']) ?? '') : '';
        return [data, stringData].filter(isRecord).flatMap((values) =>
          Object.entries(values).flatMap(([key, value]) => {
            // A multi-line value is indented in the manifest, so match each line separately.
            const lines = (asText(value) ?? '').split('\n').filter((line) => couldBeSecret(line.trim()));
            return lines.map((line) => ({ text: line.trim(), name: asName([owner, key]) }));
          }),
        );
      });
  } catch {
    return [];
  }
}

/** True if the text could be a secret. References, paths and keywords such as `true` are not secrets. */
function couldBeSecret(text: string): boolean {
  return text.length > 2 && !isReferenceText(text) && !/^(?:true|false|null|none|\/[\w./-]*)$/i.test(text);
}

/** Derives a variable name from the field and its nearest named parent: `WG0_PRIVATE_KEY`, `GHCR_IO_PASSWORD`. */
function variableNameFor(document: Readonly<Record<string, unknown>>, path: Path): string {
  const key = path.at(-1) ?? '';
  if (path.includes('env')) return asName([key]);
  let owner = asText(document['name']) ?? '';
  let current: unknown = document;
  for (const step of path.slice(0, -1)) {
    current = Array.isArray(current) ? current[Number(step)] : isRecord(current) ? current[step] : undefined;
    const own = isRecord(current) ? (current['interface'] ?? current['name']) : undefined;
    if (typeof own === 'string') owner = own;
    else if (!/^\d+$/.test(step) && !GENERIC_PATH_SEGMENTS.has(step)) owner = step;
  }
  return asName([owner, key]);
}

/** Path segments that are too generic to name a secret. */
const GENERIC_PATH_SEGMENTS = new Set(
  'machine cluster network interfaces wireguard vip registries config auth tls clientIdentity systemDiskEncryption encryption keys static peers providers resources issuer'.split(
    ' ',
  ),
);

function asName(words: readonly string[]): string {
  const name = words
    .filter((word) => word !== '')
    .join('_')
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replaceAll(/\W+/g, '_')
    .replaceAll(/^_+|_+$/g, '')
    .toUpperCase();
  return /^[A-Z_]/.test(name) ? name : `SECRET_${name}`;
}
