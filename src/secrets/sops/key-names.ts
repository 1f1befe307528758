/**
 * Names the keys of a creation rule and of an encrypted file alike, so that they can be compared. An age recipient is its own name; any other
 * key is `KIND:ID`, such as `pgp:85D7…`.
 */
import { isMap } from 'yaml';
import { fieldsOf, isRecord, listField } from '../../base/record.ts';
import { readYamlDocuments } from '../../base/yaml-text.ts';
import { isFlatSopsText } from './formats.ts';
import { isSopsText } from './metadata.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface FileKeys {
  readonly keys: readonly string[];
  /** The file has key groups or several documents, or is no YAML or JSON. Only sops can change its keys. */
  readonly needsSops: boolean;
}

interface KeyKind {
  /** What rules call it, if not as files do. */
  readonly alias?: string;
  /** The id of a key that is written as a map. */
  readonly idOf: (field: (name: string) => string) => string;
  readonly normalise?: (id: string) => string;
}

const KINDS: Readonly<Record<string, KeyKind>> = {
  age: { idOf: (field) => field('recipient') },
  pgp: { idOf: (field) => field('fp'), normalise: (id) => id.replaceAll(' ', '').toUpperCase() },
  kms: { idOf: (field) => field('arn'), normalise: (id) => id.replace(/\+arn:.*/, '') },
  gcp_kms: { idOf: (field) => field('resource_id') },
  hckms: { idOf: (field) => field('key_id') },
  azure_kv: {
    alias: 'azure_keyvault',
    idOf: (field) => `${field('vault_url') || field('vaultUrl')}/keys/${field('name') || field('key')}`,
    // A rule may leave the version open.
    normalise: (id) => id.replace(/\/+(keys\/[^/]+).*/, '/$1'),
  },
  hc_vault: {
    alias: 'hc_vault_transit_uri',
    idOf: (field) => `${field('vault_address')}/v1/${field('engine_path')}/keys/${field('key_name')}`,
  },
};

/** The keys of a creation rule or a `sops` block. As in sops, key groups replace the keys beside them. */
export function keyNames(holder: Fields): readonly string[] {
  const groups = listField(holder, 'key_groups').map(fieldsOf);
  return [...new Set((groups.length > 0 ? groups : [holder]).flatMap(keysOfGroup))];
}

export function isAgeName(name: string): boolean {
  return !Object.keys(KINDS).some((kind) => name.startsWith(`${kind}:`));
}

/** Undefined for any text that SOPS has not written. It needs no key. */
export function keysOfFile(text: string): FileKeys | undefined {
  const documents = isSopsText(text) ? readYamlDocuments(text).filter(({ contents }) => isMap(contents)) : [];
  const block = documents.map((one) => (one.errors.length === 0 ? one.get('sops') : undefined)).find(isMap);
  if (block !== undefined)
    return {
      keys: keyNames(fieldsOf(block.toJSON())),
      needsSops: documents.length > 1 || listField(fieldsOf(block.toJSON()), 'key_groups').length > 0,
    };

  return isFlatSopsText(text) ? { keys: flattenedKeys(text), needsSops: true } : undefined;
}

function keysOfGroup(group: Fields): readonly string[] {
  const own = Object.entries(KINDS).flatMap(([kind, { alias = kind, idOf, normalise }]) =>
    [group[kind] ?? group[alias] ?? []]
      .flat()
      .flatMap((key: unknown) => {
        if (isRecord(key)) return idOf((name) => (typeof key[name] === 'string' ? key[name] : ''));
        return typeof key === 'string' ? key.split(',') : [];
      })
      .map((id) => id.trim())
      .filter((id) => id !== '')
      .map((id) => (kind === 'age' ? id : `${kind}:${normalise?.(id) ?? id}`)),
  );
  return [...own, ...listField(group, 'merge').map(fieldsOf).flatMap(keysOfGroup)];
}

/** Dotenv and INI files have lines such as `sops_age__list_0__map_recipient=age1…`. */
function flattenedKeys(text: string): readonly string[] {
  const keys = new Map<string, Record<string, Fields>>();
  const lines = text.matchAll(/^(?:sops_)?((?:key_groups__list_\d+__map_)?([a-z_]+)__list_\d+)__map_(\w+) *= *(.*)$/gm);
  for (const [, place = '', kind = '', field = '', value] of lines)
    keys.set(place, { [kind]: { ...keys.get(place)?.[kind], [field]: value } });
  return keyNames({ key_groups: [...keys.values()] });
}
