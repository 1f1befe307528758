/** Encrypts the secrets that the rule of a SOPS file has left readable. */
import { readableSecrets, requireSealed } from './readable.ts';
import { changeRule } from './sops/edit.ts';
import { requireMatcher, type OpenedSops, type SopsContext } from './sops/file.ts';
import { DEFAULT_RULE, SECRET_VALUES_RULE, type EncryptionRule } from './sops/rules.ts';

/** Kustomize must read the kind and name of an object before Flux decrypts it. */
const OBJECT_RULES: readonly EncryptionRule[] = [
  SECRET_VALUES_RULE,
  { key: 'unencrypted_regex', value: '^(apiVersion|kind|metadata)$' },
  { key: 'unencrypted_regex', value: '^(apiVersion|kind|name|namespace)$' },
];
const EVERY_VALUE: EncryptionRule = { key: 'encrypted_regex', value: '.*' };

/** Every value and every recipient stays, and no encrypted value becomes readable. */
export function repairSops(opened: OpenedSops, context: SopsContext): string {
  const isObject = opened.values.some(({ leaf }) => leaf.path.join('.') === 'kind');
  for (const rule of [...(isObject ? OBJECT_RULES : []), DEFAULT_RULE]) {
    const encrypts = requireMatcher(rule, opened.file);
    if (opened.values.some(({ leaf, isEncrypted }) => isEncrypted && !encrypts(leaf.path))) continue;
    const text = changeRule(opened, rule, context);
    if (readableSecrets(text).length === 0) return text;
  }

  return requireSealed(changeRule(opened, EVERY_VALUE, context), opened.file, { hint: 'Remove it from the comment.' });
}
