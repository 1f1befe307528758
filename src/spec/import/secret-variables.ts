/**
 * Replaces secrets in imported patches with `${NAME}`, and declares their sources under `variables`. Secrets stay in plaintext only in keys
 * that accept no reference, such as addresses and names.
 */
import { parseAllDocuments, visit } from 'yaml';
import type { ResolvedFeature } from '../node-features.ts';
import { VARIABLES } from '../patch-variables.ts';
import { sameJson, type DraftPatch, type SpecDraft } from './draft.ts';
import type { ImportNote } from './note.ts';
import { plainDocuments, type PlainMap } from './plain-yaml.ts';
import { secretTextsIn, type SecretText } from './secret-texts.ts';

export interface SecretVariable {
  readonly name: string;
  /** The secret's value. Undefined if its file cannot be decrypted on this computer. The patch then still has `${NAME}`. */
  readonly value?: string;
  /** The encrypted file's path in the cluster file. If absent, the value comes from the environment. */
  readonly file?: string;
  /** The key in the encrypted file. Defaults to `name`. */
  readonly key?: string;
  /** An explicit reference, if the value is neither in a file nor in the environment under its own name. */
  readonly reference?: PlainMap;
  /** True if the value belongs to a single field, so the same text elsewhere is a coincidence. */
  readonly isOwn?: boolean;
}

export interface DraftWithReferences {
  readonly draft: SpecDraft;
  /** The variables that the draft now refers to, sorted by name. */
  readonly variables: readonly SecretVariable[];
}

export interface KnownVariables {
  /** The variables that the old files use for secrets. */
  readonly secret: readonly SecretVariable[];
  /** Non-secret variables. A secret with the same value reuses the variable's name. */
  readonly nonSecret: readonly SecretVariable[];
  /** The encrypted file for new variables. If absent, they come from the environment. */
  readonly targetFile?: string;
}

/** Replaces secrets with variable references, creating a variable for each unknown secret. */
export function withReferences(
  draft: SpecDraft,
  known: KnownVariables = { secret: [], nonSecret: [] },
): DraftWithReferences {
  const names = new VariableNames(known, usedVariableNames(draft));
  const referring = (node: string, patches: readonly DraftPatch[]): readonly DraftPatch[] =>
    patches.map((patch) => patchWithReferences(patch, node, names));
  const nodes = draft.nodes.map((node) => ({
    ...node,
    sharedPatches: referring(node.role, node.sharedPatches),
    patches: referring(node.name, node.patches),
  }));
  const patches = referring('', draft.patches);
  const variables = names.used();
  if (variables.length === 0) return { draft, variables };
  const references: PlainMap = Object.fromEntries(
    variables.map(({ name, file, key = name, reference }) => [
      name,
      reference ?? (file === undefined ? { env: name } : { sops: `${file}#${key}` }),
    ]),
  );
  return { draft: { ...draft, nodes, patches, values: { ...draft.values, variables: references } }, variables };
}

/** The variable values for the render that is compared with the old configs. A value that cannot be decrypted stays `${NAME}` on both sides. */
export function resolvedVariables(variables: readonly SecretVariable[]): ResolvedFeature {
  return {
    name: VARIABLES,
    options: Object.fromEntries(variables.map(({ name, value }) => [name, value ?? `\${${name}}`])),
  };
}

/** The variables that the user has to provide from now on. */
export function variableNotes(variables: readonly SecretVariable[]): readonly ImportNote[] {
  return variables.flatMap(({ name, value, file, reference }) =>
    file === undefined && reference === undefined && value !== undefined
      ? [
          {
            kind: 'check',
            place: `variables.${name}`,
            what: 'a secret',
            reason: `the value is not written into the cluster file: set ${name} in the environment, or refer to an encrypted file`,
          },
        ]
      : [],
  );
}

/**
 * Reports encrypted values that appear in the cluster file because their keys accept no reference. Values under 8 characters are skipped,
 * since they match by chance.
 */
export function exposedSecretNotes(text: string, encrypted: readonly SecretVariable[]): readonly ImportNote[] {
  return encrypted
    .filter((one) => (one.value ?? '').length >= 8 && containsVariableValue(text, one))
    .map(({ name, file = 'an encrypted file', key = name }) => ({
      kind: 'secret',
      place: file,
      what: `\`${key}\``,
      reason:
        'the value was encrypted, but is plain text in the cluster file because its key does not accept a reference',
    }));
}

/** Whether the value is still in a text, as a whole word. */
export function containsVariableValue(text: string, { value }: SecretVariable): boolean {
  return value !== undefined && wordPattern(value).test(text);
}

function patchWithReferences(patch: DraftPatch, node: string, names: VariableNames): DraftPatch {
  if (patch.reference !== undefined) return patch;
  const text = withVariablesForSecrets(
    patch.hasOwnVariables === true ? patch.text : names.replaceValues(patch.text, patch.hasOwnVariables === false),
    node,
    names,
  );
  names.recordUses(text);
  const { asWritten } = patch;
  if (asWritten !== undefined && sameJson(plainDocuments(text), plainDocuments(asWritten.text)))
    return { ...patch, text: asWritten.text, reference: asWritten.reference };
  return text === patch.text ? patch : { ...patch, text };
}

/** Parses all scalars as strings, so that an all-digit passphrase is not read as a number. */
function withVariablesForSecrets(text: string, node: string, names: VariableNames): string {
  const documents = parseAllDocuments(text, { schema: 'failsafe', prettyErrors: false, uniqueKeys: false });
  if ('empty' in documents || documents.some(({ errors }) => errors.length > 0)) return text;
  let isChanged = false;
  for (const document of documents) {
    const secrets = new Map(secretTextsIn(document.toJS()).map((secret) => [secret.written, secret]));
    if (secrets.size === 0) continue;
    visit(document, {
      Scalar: (key, scalar) => {
        const secret = typeof scalar.value === 'string' && key !== 'key' ? secrets.get(scalar.value) : undefined;
        if (secret === undefined) return;
        scalar.value = textWithReferences(secret, node, names);
        // Quote the reference, so that the value stays a string even if it looks like a number.
        if (scalar.type === 'PLAIN') scalar.type = 'QUOTE_DOUBLE';
        delete scalar.source;
        isChanged = true;
      },
    });
  }
  return isChanged ? documents.map((document) => document.toString({ lineWidth: 0 })).join('') : text;
}

function textWithReferences({ written, parts }: SecretText, node: string, names: VariableNames): string {
  let text = written;
  for (const part of parts.toSorted((left, right) => right.text.length - left.text.length))
    text = text.replaceAll(part.text, () => `\${${names.nameFor(part.text, part.name, node)}}`);
  return text;
}

/** The minimum length of a variable value to search for in patches. Shorter values would match by coincidence. */
const MIN_VALUE_LENGTH = 4;
/** Values common to any config. Matching an environment variable with such a value proves nothing. */
const COMMON_VALUE = /^(?:true|false|none|null|[\d.:/]+|[a-z]{1,7})$/;

class VariableNames {
  readonly #known: readonly SecretVariable[];
  readonly #nonSecret: readonly SecretVariable[];
  readonly #targetFile: string | undefined;
  readonly #used = new Map<string, SecretVariable>();
  /** Names that the patches already use as `${NAME}` for something else. */
  readonly #reservedNames: ReadonlySet<string>;

  constructor({ secret, nonSecret, targetFile }: KnownVariables, written: ReadonlySet<string>) {
    // Longest first, because one value may contain another.
    this.#known = secret.toSorted((left, right) => (right.value?.length ?? 0) - (left.value?.length ?? 0));
    this.#nonSecret = nonSecret;
    this.#targetFile = targetFile;
    this.#reservedNames = new Set([...written].filter((name) => !secret.some((variable) => variable.name === name)));
  }

  /** Replaces the values of known variables with `${NAME}`. `isAny` includes variables marked `isOwn`. */
  replaceValues(text: string, isAny = false): string {
    let result = text;
    for (const { name, value, file, isOwn = false } of this.#known)
      if (
        (!isOwn || isAny) &&
        value !== undefined &&
        value.length >= MIN_VALUE_LENGTH &&
        (file !== undefined || !COMMON_VALUE.test(value))
      )
        result = result.replaceAll(wordPattern(value), `\${${name}}`);
    return result;
  }

  recordUses(text: string): void {
    for (const variable of this.#known)
      if (text.includes(`\${${variable.name}}`)) this.#used.set(variable.name, variable);
  }

  nameFor(value: string, wanted: string, node: string): string {
    const same = [...this.#known, ...this.#used.values(), ...this.#nonSecret].find(
      (variable) => variable.value === value,
    );
    const name = same?.name ?? this.#freeName(wanted, node);
    this.#used.set(name, same ?? { name, value, ...(this.#targetFile !== undefined && { file: this.#targetFile }) });
    return name;
  }

  used(): readonly SecretVariable[] {
    return [...this.#used.values()].toSorted((left, right) => (left.name < right.name ? -1 : 1));
  }

  #freeName(wanted: string, node: string): string {
    const isFree = (name: string): boolean =>
      !this.#reservedNames.has(name) &&
      !this.#used.has(name) &&
      !this.#known.some((variable) => variable.name === name);
    const own = node === '' ? wanted : `${wanted}_${node.replaceAll(/\W+/g, '_').toUpperCase()}`;
    for (const name of [wanted, own]) if (isFree(name)) return name;
    for (let count = 2; ; count += 1) if (isFree(`${own}_${count}`)) return `${own}_${count}`;
  }
}

function usedVariableNames({ nodes, patches }: SpecDraft): ReadonlySet<string> {
  const all = [patches, ...nodes.flatMap((node) => [node.sharedPatches, node.patches])].flat();
  return new Set(all.flatMap(({ text }) => [...text.matchAll(/\$\{(\w+)\}/g)].map(([, name = '']) => name)));
}

function wordPattern(value: string): RegExp {
  const escaped = value.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`(?<![A-Za-z0-9])${escaped}(?![A-Za-z0-9])`, 'g');
}
