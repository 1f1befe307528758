/**
 * Replaces secrets in imported patches with `${NAME}`, and declares their sources under `variables`. Secrets stay in plaintext only in keys
 * that accept no reference, such as addresses and names.
 */
import { isAlias, isScalar, visit, type Document, type Scalar } from 'yaml';
import { readYamlDocuments } from '../../base/yaml-text.ts';
import { isSecretVariable } from '../../base/secret-guesses.ts';
import { isWithinSetting, settingLabel, type SettingName } from '../../talos/settings/setting.ts';
import { visibilityOf } from '../../talos/settings/table.ts';
import type { ResolvedFeature } from '../node-features.ts';
import { VARIABLES } from '../patch-variables.ts';
import { sameJson, type DraftPatch, type SpecDraft } from './draft.ts';
import type { ImportNote } from './note.ts';
import { plainDocuments, type PlainMap } from './plain-yaml.ts';
import { isHarmlessFile } from './harmless-files.ts';
import { unverifiedKey, unverifiedName, unverifiedValue } from './unverified-values.ts';
import { UNVERIFIED_PREFIX, variableNameFor } from './variable-names.ts';
import { hiddenPartsOfClearValue, hiddenPartsOfForeignValue, type HiddenPart } from './hidden-values.ts';
import { valuesOfPatch, type PatchValue } from './patch-values.ts';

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
  /** The setting from which the import took the value, as a message names it. */
  readonly setting?: string;
  /** The value comes from one of the owner's encrypted files. */
  readonly isCopy?: boolean;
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
  /** The texts of decrypted files, which are hidden whole in whatever patch they stand. */
  readonly decryptedTexts?: readonly string[];
  /** What variables have filled before, which is hidden in public settings too. */
  readonly variableValues?: readonly string[];
  /** The record of those values could not be read. */
  readonly isRecordUnread?: boolean;
  /** Foreign patches come from machine configs, and not from a file that their owner has chosen to encrypt. */
  readonly isOfConfigs?: boolean;
  /** The fields that a newer Talos has added to a known document. They are not public, even if that document is. */
  readonly unknownFields?: readonly SettingName[];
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

/** Lists the values that the import has encrypted, and those that the user has to provide from now on. */
export function variableNotes(variables: readonly SecretVariable[]): readonly ImportNote[] {
  return variables.flatMap(({ name, value, file, reference, setting, isCopy }): readonly ImportNote[] => {
    const place = `variables.${name}`;

    if (file !== undefined && setting !== undefined)
      return [
        {
          kind: 'encrypted',
          place,
          what: name.startsWith(UNVERIFIED_PREFIX) ? `${setting} (a variable may have filled it)` : setting,
          reason: howToMakeReadable(file),
        },
        ...(isCopy === true ? [copyNote(place, file)] : []),
      ];

    if (file !== undefined || reference !== undefined || value === undefined) return [];

    const reason = `the value is not written into the cluster file: set ${name} in the environment, or refer to an encrypted file`;
    return [{ kind: 'check', place, what: setting ?? 'a secret', reason }];
  });
}

function copyNote(place: string, file: string): ImportNote {
  const reason = `Ichor reads it from ${file}, so an edit of your own encrypted file has no effect: change it with \`ichor secrets set\``;

  return { kind: 'check', place, what: 'a copy', reason };
}

function howToMakeReadable(file: string): string {
  return `To make a text readable, run \`ichor secrets decrypt ${file}\` in the cluster file’s directory, and check that the text has no secret. Then write it into its patch in place of \`\${NAME}\`, and remove NAME from \`variables\`.`;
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

/** Reports the lines of a cluster file that have what a variable once filled. */
export function exposedVariableNotes(text: string, variableValues: readonly string[]): readonly ImportNote[] {
  const values = variableValues.filter((value) => value.length >= MIN_VALUE_LENGTH);
  const lines = values.length === 0 ? [] : text.split('\n');

  return lines.flatMap((line, index): readonly ImportNote[] => {
    if (!values.some((value) => wordPattern(value).test(line))) return [];

    const [, key = 'a value'] = /^[\s-]*([a-z]+):/i.exec(line) ?? [];
    const reason =
      'it has a value in the clear that used to come from a variable, since this key takes no reference. Before you commit the file, move that entry into a patch, as `${NAME}`';
    return [{ kind: 'check', place: `line ${index + 1} of the cluster file`, what: key, reason }];
  });
}

/** Whether the value is still in a text, as a whole word. */
export function containsVariableValue(text: string, { value }: SecretVariable): boolean {
  return value !== undefined && wordPattern(value).test(text);
}

function patchWithReferences(patch: DraftPatch, node: string, names: VariableNames): DraftPatch {
  if (patch.reference !== undefined) return patch;

  const replaceKnown = (text: string): string =>
    patch.hasOwnVariables === true ? text : names.replaceValues(text, patch.hasOwnVariables === false);

  // A variable's value cannot refer to another variable, so texts that are hidden whole go first, with their real values.
  const isHiddenWhole = patch.isForeign === true || names.hasDecryptedTexts;
  const text = isHiddenWhole
    ? replaceKnown(withVariablesForSecrets(patch, node, names))
    : withVariablesForSecrets({ ...patch, text: replaceKnown(patch.text) }, node, names);
  names.recordUses(text);

  const { asWritten } = patch;
  if (asWritten !== undefined && sameJson(plainDocuments(text), plainDocuments(asWritten.text)))
    return { ...patch, text: asWritten.text, reference: asWritten.reference };

  return text === patch.text ? patch : { ...patch, text };
}

/** Parses all scalars as strings, so that an all-digit passphrase is not read as a number. */
function withVariablesForSecrets(patch: DraftPatch, node: string, names: VariableNames): string {
  const documents = readYamlDocuments(patch.text, { schema: 'failsafe', prettyErrors: false, uniqueKeys: false });
  if (documents.some(({ errors }) => errors.length > 0)) return patch.text;

  let isChanged = false;

  for (const document of documents)
    for (const value of valuesOfPatch(document.toJS())) {
      const found = document.getIn(value.steps, true);
      const scalar = isAlias(found) ? found.resolve(document) : found;
      if (!isScalar(scalar) || scalar.value !== value.text) continue;

      const isPlainNumber = patch.isForeign === true && isNumber(scalar, value) && names.isRecordUnread;
      const isForeign = names.isDecrypted(value.text) || (patch.isForeign === true && !isNumber(scalar, value));
      const parts = isPlainNumber
        ? unverifiedValue(value).filter(({ text }) => /^[1-9]\d*$/.test(text))
        : isForeign
          ? names.foreignParts(value)
          : [...hiddenPartsOfClearValue(value), ...names.secretsOfClearFiles(value.text)];
      if (parts.length === 0) continue;

      scalar.value = textWithReferences(value, parts, (part) => names.nameFor(part, node, value));
      // Quote the reference, so that the value stays a string even if it looks like a number.
      if (scalar.type === 'PLAIN' && !isPlainNumber) scalar.type = 'QUOTE_DOUBLE';
      delete scalar.source;
      isChanged = true;
    }

  if (patch.isForeign === true)
    for (const document of documents) isChanged = replaceInKeys(document, node, names) || isChanged;

  return isChanged ? documents.map((document) => document.toString({ lineWidth: 0 })).join('') : patch.text;
}

/** A variable may have filled a key too, such as a registry's host or the prefix of a label. True if a key was changed. */
function replaceInKeys(document: Document, node: string, names: VariableNames): boolean {
  const values = valuesOfPatch(document.toJS());
  let isChanged = false;

  visit(document, {
    Pair(_, { key }) {
      const below = isScalar(key) ? values.find(({ keys }) => keys.includes(String(key.value))) : undefined;
      if (!isScalar(key) || below === undefined) return;

      const asValue = { ...below, text: String(key.value) };
      const parts = names.isRecordUnread ? unverifiedKey(asValue) : names.variableValuesIn(asValue);
      if (parts.length === 0) return;

      key.value = textWithReferences(asValue, parts, (part) => names.nameFor(part, node, asValue));
      key.type = 'QUOTE_DOUBLE';
      delete key.source;
      isChanged = true;
    },
  });

  return isChanged;
}

/** A quoted variable would turn a number into text. A rendered config quotes the digits of a password or of an environment variable. */
function isNumber(scalar: Scalar, { text, setting }: PatchValue): boolean {
  return scalar.type === 'PLAIN' && !Number.isNaN(Number(text)) && visibilityOf(setting) !== 'secret';
}

function textWithReferences(
  { text }: PatchValue,
  parts: readonly HiddenPart[],
  nameOfPart: (part: HiddenPart) => string,
): string {
  const [longest, ...others] = parts.toSorted((left, right) => right.text.length - left.text.length);
  if (longest === undefined) return text;

  // The value of `NAME=value` may occur in NAME too, which must stay.
  const isEnding = others.length === 0 && text.trimEnd().endsWith(`=${longest.text}`);
  const start = isEnding ? text.lastIndexOf(longest.text) : 0;

  let rest = text.slice(start);
  for (const part of [longest, ...others]) rest = rest.replaceAll(part.text, () => `\${${nameOfPart(part)}}`);

  return text.slice(0, start) + rest;
}

/** The minimum length of a variable value to search for in patches. Shorter values would match by coincidence. */
const MIN_VALUE_LENGTH = 4;
/** Values common to any config. Matching an environment variable with such a value proves nothing. */
const COMMON_VALUE = /^(?:true|false|none|null|\d{1,7}|\d*[.:/][\d.:/]*|[a-z]{1,7})$/;

class VariableNames {
  readonly isRecordUnread: boolean;
  readonly #isOfConfigs: boolean;
  readonly #known: readonly SecretVariable[];
  readonly #nonSecret: readonly SecretVariable[];
  readonly #targetFile: string | undefined;
  readonly #decryptedTexts: readonly string[];
  readonly #variableValues: readonly string[];
  readonly #unknownFields: readonly SettingName[];
  /** The node or role whose value was the first to get each name. */
  readonly #firstNodes = new Map<string, string>();
  readonly #used = new Map<string, SecretVariable>();
  /** Names that the patches already use as `${NAME}` for something else. */
  readonly #reservedNames: ReadonlySet<string>;

  constructor(known: KnownVariables, written: ReadonlySet<string>) {
    const { secret, nonSecret, targetFile, decryptedTexts = [], variableValues = [] } = known;

    // Longest first, because one value may contain another.
    this.#known = secret.toSorted((left, right) => (right.value?.length ?? 0) - (left.value?.length ?? 0));
    this.isRecordUnread = known.isRecordUnread === true;
    this.#isOfConfigs = known.isOfConfigs === true;
    this.#nonSecret = nonSecret;
    this.#targetFile = targetFile;
    this.#variableValues = variableValues;
    this.#unknownFields = known.unknownFields ?? [];
    this.#decryptedTexts = decryptedTexts.map((text) => text.trim());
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
        (file !== undefined || isSecretVariable(name) || !COMMON_VALUE.test(value))
      )
        result = result.replaceAll(wordPattern(value), `\${${name}}`);

    return result;
  }

  recordUses(text: string): void {
    for (const variable of this.#known)
      if (text.includes(`\${${variable.name}}`)) this.#used.set(variable.name, variable);
  }

  get hasDecryptedTexts(): boolean {
    return this.#decryptedTexts.length > 0;
  }

  /** What is hidden of a value that the user has not written in the clear. */
  foreignParts(value: PatchValue): readonly HiddenPart[] {
    const isHarmless = this.#isOfConfigs && isHarmlessFile(value);
    const own = isHarmless ? hiddenPartsOfClearValue(value) : hiddenPartsOfForeignValue(value, this.#isUnknown(value));
    if (!this.isRecordUnread)
      return isHarmless || visibilityOf(value.setting) === 'public' ? [...own, ...this.variableValuesIn(value)] : own;

    // The usual name is made of the names around the value, which may be hidden too.
    const [whole] = unverifiedValue(value);
    const isHiddenAnyway = whole === undefined || own.some(({ text }) => text === whole.text);
    return isHiddenAnyway ? own.map(({ text }) => ({ text, name: unverifiedName(value, '') })) : [whole];
  }

  #isUnknown({ setting }: PatchValue): boolean {
    return this.#unknownFields.some((field) => isWithinSetting(setting, field));
  }

  isDecrypted(text: string): boolean {
    return this.#decryptedTexts.includes(text.trim());
  }

  variableValuesIn(value: PatchValue): readonly HiddenPart[] {
    return this.#variableValues
      .filter((text) => text.length >= MIN_VALUE_LENGTH && value.text.includes(text))
      .map((text) => ({ text, name: variableNameFor(value) }));
  }

  /** The values in the text that came from variables such as `DB_PASSWORD`. Their file is not encrypted, but Git may ignore it. */
  secretsOfClearFiles(text: string): readonly HiddenPart[] {
    return this.#nonSecret.flatMap(({ name, value = '' }) =>
      isSecretVariable(name) && value.length >= MIN_VALUE_LENGTH && wordPattern(value).test(text)
        ? { text: value, name }
        : [],
    );
  }

  nameFor({ text, name: wanted }: HiddenPart, node: string, { setting, text: whole }: PatchValue): string {
    const same = [...this.#known, ...this.#used.values(), ...this.#nonSecret].find(({ value }) => value === text);

    const variable = same ?? {
      name: this.#freeName(this.#withoutVariableValues(wanted), node),
      isCopy: this.isDecrypted(whole) || undefined,
      value: text,
      setting: settingLabel(setting),
      file: this.#targetFile,
    };
    this.#used.set(variable.name, variable);

    return variable.name;
  }

  used(): readonly SecretVariable[] {
    return [...this.#used.values()].toSorted((left, right) => (left.name < right.name ? -1 : 1));
  }

  /** A name is made from a document's name or a file's path, which a variable may have filled. */
  #withoutVariableValues(name: string): string {
    const hidden = new Set(this.#variableValues.flatMap((value) => value.toUpperCase().split(/[^A-Z\d]+/)));
    const words = name.split('_').filter((word) => !hidden.has(word));

    return words.length === 0 || /^\d/.test(words[0] ?? '') ? ['VALUE', ...words].join('_') : words.join('_');
  }

  #freeName(wanted: string, node: string): string {
    const isFree = (name: string): boolean =>
      !this.#reservedNames.has(name) &&
      !this.#used.has(name) &&
      !this.#known.some((variable) => variable.name === name);

    // The node's name tells apart the values of two nodes, and a number those of one.
    const firstNode = this.#firstNodes.get(wanted) ?? (isFree(wanted) ? node : '');
    this.#firstNodes.set(wanted, firstNode);
    const own = node === '' || node === firstNode ? wanted : `${wanted}_${node.replaceAll(/\W+/g, '_').toUpperCase()}`;
    for (const name of [wanted, own]) if (isFree(name)) return name;
    for (let count = 2; ; count += 1) if (isFree(`${own}_${count}`)) return `${own}_${count}`;
  }
}

function usedVariableNames({ nodes, patches }: SpecDraft): ReadonlySet<string> {
  const all = [patches, ...nodes.flatMap((node) => [node.sharedPatches, node.patches])].flat();
  return new Set(all.flatMap(({ text }) => [...text.matchAll(/\$\{(\w+)\}/g)].map(([, name = '']) => name)));
}

function wordPattern(value: string): RegExp {
  return new RegExp(`(?<![A-Za-z0-9])${RegExp.escape(value)}(?![A-Za-z0-9])`, 'g');
}
