/** What an import hides while it cannot read the record of variables: every value of a patch, since a variable may have filled any of them. */
import { isReferenceText } from '../../base/secret-guesses.ts';
import { isOrdinaryWord } from '../../base/ordinary-words.ts';
import { isBundleField } from '../../talos/settings/secret-fields.ts';
import { parseSetting } from '../../talos/settings/setting.ts';
import { memoryOf } from '../../talos/settings/table.ts';
import type { HiddenPart } from './hidden-values.ts';
import type { ImportNote } from './note.ts';
import { environmentVariableOf, type PatchValue } from './patch-values.ts';
import type { Key } from './settings.ts';
import { toVariableName, UNVERIFIED_PREFIX } from './variable-names.ts';

/** The keys of the cluster file that give way to patches, since they take no reference. */
export const UNVERIFIED_KEYS: readonly Key[] = ['nameservers', 'timeservers', 'labels', 'annotations', 'taints'];

export const UNREAD_RECORD_NOTE: ImportNote = {
  kind: 'check',
  place: 'variables',
  what: 'the cluster’s record of them could not be read',
  reason: `a variable may have filled any value of a patch, so those are encrypted as ${UNVERIFIED_PREFIX}…. Keys that take no reference, such as names and addresses, are in the clear: read them before you commit. If Kubernetes was down, import again when it answers`,
};

/** The redactor does not hide shorter values either. */
const MIN_LENGTH = 4;
const STRUCTURAL_KEY = /^(?:apiVersion|kind|\$patch|op|permissions|mode)$/;
/** Other settings refer to these by their text. */
const NAMING_KEY = /^(?:name|interfaces?|links?|parent)$/;

export function unverifiedValue(value: PatchValue): readonly HiddenPart[] {
  const { setting, keys } = value;
  const key = keys.at(-1) ?? '';
  const text = (environmentVariableOf(value)?.value ?? value.text).trim();

  if (text.length < MIN_LENGTH || isReferenceText(text) || /^(?:true|false|null)$/.test(text)) return [];
  if (STRUCTURAL_KEY.test(key) || (NAMING_KEY.test(key) && isOrdinaryWord(text))) return [];

  return isBundleField(parseSetting(setting).kind, keys) ? [] : [{ text, name: unverifiedName(value) }];
}

/** A key that the user has chosen, such as a registry's host. No key of Talos' schema has a dot, and the kernel and Kubernetes name their own. */
export function unverifiedKey(key: PatchValue): readonly HiddenPart[] {
  const isOwn = key.text.includes('.') && !/(?:^|\.)(?:kubernetes|k8s)\.io\//.test(key.text);

  return isOwn && memoryOf(key.setting) !== 'kernel' ? [{ text: key.text, name: `${unverifiedName(key)}_NAME` }] : [];
}

/** Made only of keys that are not hidden. */
export function unverifiedName({ keys }: PatchValue, prefix = UNVERIFIED_PREFIX): string {
  return prefix + toVariableName(keys.filter((key) => !key.includes('.')).slice(-2));
}
