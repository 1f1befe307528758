/**
 * Says which secret values of a text anybody can read. A `sops:` block proves nothing, because its rule may match none of them. Every writer,
 * the bundle's loader and every check ask here.
 */
import { IchorError } from '../base/errors.ts';
import {
  assignsSecret,
  findSecretsByPattern,
  hasSecretUrl,
  isSecretVariable,
  isSecretWord,
} from '../base/secret-guesses.ts';
import { shellWord } from '../base/shell-word.ts';
import { SECRET_NAMES, type SecretName } from '../talos/secrets-bundle.ts';
import { SECRET_PATHS } from './bundle-notes.ts';
import { secretsByShape, type ShapedSecret } from './secret-shapes.ts';
import { isEncryptedText } from './sops/cipher.ts';
import { isSopsText } from './sops/file.ts';
import { DEFAULT_RULE } from './sops/rules.ts';
import { decodedText, isYamlMaps, writtenObjects, type WrittenObject, type WrittenValue } from './written-values.ts';
import { assignedCredentials, isPlaceholder, isPlainAddress, VARIABLE } from './credential-lines.ts';
import { isTemplateOfSecret } from './secret-templates.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';

/** It never has the value. */
export interface ReadableSecret extends ShapedSecret {
  /** Its dotted key, unless only its shape gave it away. */
  readonly key?: string;
  /** The name of the Kubernetes Secret that has it. */
  readonly secret?: string;
}

export interface TextFacts {
  /** Its name helps to tell a manifest from prose or source code, where a Secret is an example. */
  readonly file?: string;
  /** Selects the values that the caller knows to be secret. */
  readonly isSecret?: (path: readonly string[]) => boolean;
  /** Keys such as `password` count, as they always do in a SOPS file. */
  readonly judgesKeys?: boolean;
}

/** Keys of a Secret that describe a repository or an account, and certificates. */
export const PUBLIC_KEYS: ReadonlySet<string> = new Set([
  'username',
  'type',
  'name',
  'namespace',
  'project',
  'known_hosts',
  'ca.crt',
  'tls.crt',
]);

/** In the order of the text. It needs no key, and accepts any text. */
export function readableSecrets(text: string, facts: TextFacts = {}): readonly ReadableSecret[] {
  const shaped = new Set(secretsByShape(text));
  const placed = secretsByPlace(text, facts).map(([{ kind, name }, { path, start, end }]): ReadableSecret => {
    const within = [...shaped].filter(({ offset }) => start <= offset && offset < end);
    for (const one of within) shaped.delete(one);
    const key = path.join('.');
    const what = kind === 'secret' ? `${key} of the Secret ${name}` : key;

    return {
      offset: start,
      rule: 'plaintext-secret',
      what,
      ...within[0],
      key,
      secret: kind === 'secret' ? name : undefined,
    };
  });

  return [...placed, ...shaped].toSorted((a, b) => a.offset - b.offset);
}

/** `a, b, c and 2 more` */
export function listSecrets(secrets: readonly Pick<ReadableSecret, 'key' | 'what'>[]): string {
  const names = [...new Set(secrets.map(({ key, what }) => key ?? what))];
  return names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ');
}

/** Returns a newly encrypted text, or throws `refused` if its rule has left a secret readable. */
export function requireSealed(text: string, file: string, facts: TextFacts & { readonly hint?: string } = {}): string {
  const readable = readableSecrets(text, facts);
  if (readable.length === 0) return text;
  const rule = /^ +((?:un)?encrypted_(?:regex|suffix)):/m.exec(text)?.[1] ?? DEFAULT_RULE.key;
  throw new IchorError('refused', `the rule (${rule}) for ${file} would leave ${listSecrets(readable)} in the clear`, {
    hint: `Nothing was written. ${facts.hint ?? sealingHint(readable)}`,
  });
}

const LAST_APPLIED = '/last-applied-configuration';

function sealingHint(readable: readonly ReadableSecret[]): string {
  return readable.some(({ key }) => key?.endsWith(LAST_APPLIED))
    ? `Delete the annotation kubectl.kubernetes.io${LAST_APPLIED}, which has a copy of the values, and run this again.`
    : 'Add a first rule for this file to .sops.yaml, with only `path_regex` and `age`, so that every value is encrypted.';
}

/** Throws `refused` for an existing SOPS file with a readable secret, which a change must not pass off as encrypted. */
export function refuseFalselyEncrypted(text: string, file: string): void {
  const readable = readableSecrets(text);
  if (readable.length > 0)
    throw new IchorError('refused', falseEncryptionText(file, readable), {
      hint: `${NOTHING_CHANGED} Repair it first: ichor secrets encrypt ${shellWord(file)}`,
    });
}

export function falseEncryptionText(file: string, readable: readonly ReadableSecret[]): string {
  return `${file} looks encrypted, but has ${listSecrets(readable)} in the clear`;
}

/** True for what identifies a Kubernetes object, and for what its author has marked as public. */
export function isMeantReadable(path: readonly string[]): boolean {
  return (
    /^(?:apiVersion|kind|metadata|type|immutable)$/.test(path[0] ?? '') ||
    path.some((key) => key.endsWith(DEFAULT_RULE.value))
  );
}

/** The secret at a key of a bundle. The section `ichor` repeats these keys for the next and the retired values. */
export function bundleSecretAt(key: string): SecretName | undefined {
  const usual = key.replace('aescbc', 'secretbox');
  return SECRET_NAMES.find((name) => usual.endsWith(SECRET_PATHS[name].join('.')));
}

function secretsByPlace(text: string, facts: TextFacts): readonly (readonly [WrittenObject, WrittenValue])[] {
  const isSops = isSopsText(text);
  const judgesKeys = isSops || facts.judgesKeys === true;
  if (!(judgesKeys || /\b(?:Secret|trustdinfo)\b/.test(text)) || !isData(text, facts)) return [];

  return writtenObjects(text).flatMap((object) => {
    const clear = object.values.filter((value) => !isEncryptedText(value.text));
    // Somebody has encrypted this for a reason, and the rule has matched nothing.
    const isMissed = isSops && object.kind === 'values' && clear.length === object.values.length;
    const isSecret = (value: WrittenValue): boolean =>
      isSecretIn(object, value, judgesKeys) || (isMissed && !isMeantReadable(value.path));

    return clear
      .filter((value) => facts.isSecret?.(value.path) === true || (isSecret(value) && !isHarmless(object, value)))
      .map((value) => [object, value] as const);
  });
}

/** A text that is YAML as a whole counts under any name, such as that of an editor's backup. Markdown can be valid YAML by chance. */
function isData(text: string, { file }: TextFacts): boolean {
  if (file === undefined || /\.(?:ya?ml|json)$/.test(file)) return true;
  return !/\.(?:mdx?|markdown|rst|adoc)$/i.test(file) && isYamlMaps(text);
}

function isSecretIn({ kind, values }: WrittenObject, value: WrittenValue, judgesKeys: boolean): boolean {
  const { path, text } = value;
  const key = path.at(-1) ?? '';
  if (kind === 'bundle') return bundleSecretAt(path.join('.')) !== undefined;
  if (kind === 'secret') {
    // `kubectl apply` leaves a copy of the values there.
    if (key.endsWith(LAST_APPLIED)) return readableSecrets(text).length > 0;
    if (path.length !== 2 || (path[0] !== 'data' && path[0] !== 'stringData') || PUBLIC_KEYS.has(key)) return false;
    // Argo CD lists even public repositories in Secrets. Elsewhere a URL may be a webhook's.
    const isAddress = /^(?:url|server)$/.test(key) && !hasSecretUrl(decodedText(value).replace('ssh://', ''));
    return !(isAddress && values.some((one) => one.path.at(-1) === 'argocd.argoproj.io/secret-type'));
  }

  // In an object, these keys name a Secret.
  if (!judgesKeys || (kind === 'object' && /^(?:secret|credentials)$/.test(key))) return false;

  const variable = value.variable ?? /^(\w+)=[^=]/.exec(text)?.[1] ?? '';
  return isSecretWord(key) || isSecretVariable(variable) || findSecretsByPattern(text).length > 0;
}

/** Templates of Flux repositories give Jinja these delimiters, since Helm uses the usual ones. */
const JINJA_VARIABLE = /#\{([^{}\n]+)\}#/g;

function isHarmless({ kind }: WrittenObject, value: WrittenValue): boolean {
  return [value.text, ...(kind === 'secret' ? [decodedText(value)] : [])].some((written) => {
    const text = written.trim().replaceAll(JINJA_VARIABLE, '{{$1}}');
    if (isPlaceholder(text)) return true;

    // Flux also decrypts a SOPS file that is the value of a Secret.
    if (isSopsText(text)) return readableSecrets(text).length === 0;
    if (kind === 'secret' && isPlainAddress(text)) return !/hook|token|secret|passw/i.test(value.path.at(-1) ?? '');
    if (!VARIABLE.test(text) || hasSecretBesideVariables(text, value)) return false;

    return isTemplateOfSecret(text);
  });
}

/** `${NAME:=default}` and `${NAME:-default}`, with or without the colon. */
const WITH_DEFAULT = /\$\{(\w+):?[=-]["']?([^{}\n]*?)["']?\}/g;

/** A default is as readable as the rest of the text. */
function hasSecretBesideVariables(text: string, { path, variable = '' }: WrittenValue): boolean {
  const rest = text.replaceAll(WITH_DEFAULT, (whole: string, name: string, fallback: string) =>
    isPlaceholder(fallback) || /^(?:none|null|unset)$/i.test(fallback) ? `\${${name}}` : whole,
  );
  const isNamedSecret = isSecretWord(path.at(-1) ?? '') || isSecretVariable(variable);
  if ([...rest.matchAll(WITH_DEFAULT)].some(([, name = '']) => isNamedSecret || isSecretWord(name.toLowerCase())))
    return true;

  // The colon of a default is not the one before a URL's password.
  return [rest.replaceAll(WITH_DEFAULT, '$${$1}'), rest.replaceAll(WITH_DEFAULT, '$2')].some(
    (one) => assignsSecret(one) || assignedCredentials(one).length > 0 || findSecretsByPattern(one).length > 0,
  );
}
