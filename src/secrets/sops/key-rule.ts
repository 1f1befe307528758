/** Whom a file is encrypted for, in the form of a creation rule: the only form in which sops takes every kind of key, with roles and groups. */
import { fieldsOf, listField, type Fields } from '../../base/record.ts';
import type { EncryptionRule } from './rules.ts';

export interface SopsEncryption {
  /** The age recipients. */
  readonly recipients: readonly string[];
  /** All keys, if there are key groups or other keys than age's. */
  readonly allKeys?: Fields;
  readonly rule?: EncryptionRule;
  readonly macOnlyEncrypted?: boolean;
}

export type SopsRecipients = Pick<SopsEncryption, 'recipients' | 'allKeys'>;

/** Replaces all keys. The other settings stay. */
export function onlyFor(recipients: readonly string[], settings: SopsEncryption | undefined): SopsEncryption {
  const { allKeys: _, ...rest } = settings ?? { recipients };
  return { ...rest, recipients };
}

/** Adds age recipients to every key group, so that each of them opens the file alone. */
export function alsoFor(added: readonly string[], { recipients, allKeys }: SopsRecipients): SopsRecipients {
  const all = [...new Set([...recipients, ...added])];
  if (allKeys === undefined) return { recipients: all };

  const groups = listField(allKeys, 'key_groups').map(fieldsOf);
  if (groups.length === 0)
    return { recipients: all, allKeys: { ...allKeys, ...(all.length > 0 && { age: all.join(',') }) } };

  const withAdded = groups.map((group) => ({ ...group, age: [...new Set([...listField(group, 'age'), ...added])] }));
  return { recipients: all, allKeys: { ...allKeys, key_groups: withAdded } };
}

export function asKeyRule({ recipients, allKeys }: SopsRecipients): Fields {
  return allKeys ?? { age: recipients.join(',') };
}

const RULE_FIELDS = new Set(
  'age pgp kms aws_profile gcp_kms hckms azure_keyvault hc_vault_transit_uri key_groups shamir_threshold'.split(' '),
);

export function keysOfRule(rule: Fields): Fields {
  return Object.fromEntries(Object.entries(rule).filter(([name]) => RULE_FIELDS.has(name)));
}

/** How a key group of a rule writes each entry of a sops block (config/config.go, stores/stores.go). */
const RULE_FORMS: Readonly<Record<string, readonly [name: string, write: (entry: Fields) => unknown]>> = {
  age: ['age', ({ recipient }) => recipient],
  pgp: ['pgp', ({ fp }) => fp],
  kms: ['kms', ({ arn, role, context, aws_profile }) => ({ arn, role, context, aws_profile })],
  gcp_kms: ['gcp_kms', ({ resource_id }) => ({ resource_id })],
  hckms: ['hckms', ({ key_id }) => ({ key_id })],
  azure_kv: ['azure_keyvault', ({ vault_url, name, version }) => ({ vaultUrl: vault_url, key: name, version })],
  hc_vault: [
    'hc_vault',
    (entry) => [entry['vault_address'], 'v1', entry['engine_path'], 'keys', entry['key_name']].join('/'),
  ],
};

/** The rule that gives a new file the keys of this sops block. */
export function keysOfBlock(block: Fields): Fields {
  const groups = listField(block, 'key_groups').map(fieldsOf);
  const threshold = Number(block['shamir_threshold']);

  return {
    key_groups: (groups.length > 0 ? groups : [block]).map((group) =>
      Object.fromEntries(
        Object.entries(RULE_FORMS).flatMap(([kind, [name, write]]) => {
          const entries = listField(group, kind).map(fieldsOf);
          return entries.length === 0 ? [] : [[name, entries.map(write)]];
        }),
      ),
    ),
    ...(groups.length > 1 && threshold > 0 && { shamir_threshold: threshold }),
  };
}
