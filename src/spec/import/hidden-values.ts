/**
 * Decides which values an import keeps out of the cluster file. It does not search texts for passwords: a value that the user has not written
 * in the clear is hidden whole, unless the table of settings says that it is public.
 */
import { findSecretsByPattern, isReferenceText, isSecretVariable, isSecretWord } from '../../base/secret-guesses.ts';
import { isPublicVariable } from '../../catalog/public-variables.ts';
import { isBundleField } from '../../talos/settings/secret-fields.ts';
import { parseSetting } from '../../talos/settings/setting.ts';
import { visibilityOf } from '../../talos/settings/table.ts';
import { environmentVariableOf, valuesOfPatch, type PatchValue } from './patch-values.ts';
import { toVariableName, variableNameFor } from './variable-names.ts';

export interface HiddenPart {
  /** The text that becomes a variable. It has no space at either end, since Ichor trims the value of a reference. */
  readonly text: string;
  /** A name for the variable, such as `GHCR_IO_PASSWORD`. */
  readonly name: string;
}

/** Keys whose values say what a thing is, in whatever map they stand. */
const STRUCTURAL_KEYS: readonly string[] = ['apiVersion', 'kind', '$patch'];

/** What is hidden of a value from a node, a rendered config, a Terraform state or a decrypted file. `isUnknown`: its field is newer than Ichor's schemas. */
export function hiddenPartsOfForeignValue(value: PatchValue, isUnknown = false): readonly HiddenPart[] {
  const variable = environmentVariableOf(value);
  const text = (variable?.value ?? value.text).trim();

  const isPublic = variable === undefined ? !isFreeText(value, isUnknown) : isPublicVariable(variable.name);
  if (isPublic || !mayBeSecret(text)) return hiddenPartsOfClearValue(value);

  return [{ text, name: variableNameFor(value) }];
}

function isFreeText({ setting, keys }: PatchValue, isUnknown: boolean): boolean {
  if (STRUCTURAL_KEYS.includes(keys.at(-1) ?? '')) return false;
  if (visibilityOf(setting) !== 'text' && !isUnknown) return false;

  // Beside their keys, the bundle's fields have only certificates and the names of keys.
  return !isBundleField(parseSetting(setting).kind, keys);
}

/**
 * What is hidden of a public value, or of one that the user keeps in the clear: a field that Talos itself hides, and as a second net what
 * `ichor check` would warn of. The rest of the value stays readable.
 */
export function hiddenPartsOfClearValue(value: PatchValue): readonly HiddenPart[] {
  const variable = environmentVariableOf(value);
  const text = (variable?.value ?? value.text).trim();

  const hasSecretName =
    variable === undefined ? isSecretWord(value.keys.at(-1) ?? '') : isSecretVariable(variable.name);
  const isSecretField = visibilityOf(value.setting) === 'secret' && !isReferenceText(text);
  const isSecretByName = hasSecretName && mayBeSecret(text) && !/^\/[\w./-]*$/.test(text);

  if (isSecretField || isSecretByName) return [{ text, name: variableNameFor(value) }];

  return guessedParts(value.text);
}

/** The guess for a text that cannot be hidden whole, such as a kernel argument or a Helm value. */
export function holdsSecret(text: string): boolean {
  return guessedParts(text).length > 0;
}

/** The values that must not be quoted from these documents, which may also be another tool's. */
export function secretsOfDocuments(documents: readonly unknown[]): readonly string[] {
  return documents
    .flatMap(valuesOfPatch)
    .flatMap(hiddenPartsOfClearValue)
    .map(({ text }) => text);
}

function guessedParts(text: string): readonly HiddenPart[] {
  const [, key = '', argument = ''] = /^([\w.-]+)=(\S+)$/.exec(text) ?? [];
  if (isSecretWord(key) && mayBeSecret(argument)) return [{ text: argument, name: toVariableName([key]) }];

  return findSecretsByPattern(text).filter((part) => mayBeSecret(part.text));
}

/** False for a reference and for a switch. A value of one or two characters cannot keep a secret either. */
function mayBeSecret(text: string): boolean {
  return text.length > 2 && !isReferenceText(text) && !/^(?:true|false|null|none)$/i.test(text);
}
