/**
 * A file's `sops:` block: recipients, encryption rule and MAC. It is written in the order and format of sops 3.13 (stores/stores.go), so that
 * a later edit with sops gives a minimal diff.
 */
import { stringify } from 'yaml';
import { isRecord } from '../../base/record.ts';
import { IchorError } from '../../base/errors.ts';
import { ruleOf, type EncryptionRule } from './rules.ts';

/** The release whose format is written. */
export const SOPS_VERSION = '3.13.3';

export interface AgeEntry {
  readonly recipient: string;
  /** Armoured age file that holds the data key. */
  readonly enc: string;
}

/** The data key is split among groups; `threshold` of them are needed to recover it. */
export interface KeyGroups {
  readonly groups: readonly (readonly AgeEntry[])[];
  readonly threshold: number;
}

/** The data key, wrapped for each recipient. */
export interface SopsKeys {
  /** The age entries of all key groups. */
  readonly age: readonly AgeEntry[];
  readonly keyGroups?: KeyGroups;
  /** Names of key kinds other than age that can open the file as well (`pgp`, `kms` …). */
  readonly otherKeys: readonly string[];
  /** All of that, as the block has it. */
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface SopsMetadata {
  readonly keys: SopsKeys;
  readonly rule: EncryptionRule;
  readonly macOnlyEncrypted: boolean;
  readonly lastModified: string;
  readonly mac: string;
  readonly version: string;
}

const OTHER_KEYS = ['pgp', 'kms', 'gcp_kms', 'hckms', 'azure_kv', 'hc_vault'] as const;

/** True if the text has the format of SOPS. Only `readableSecrets` says whether its secrets are encrypted. */
export function isSopsText(text: string): boolean {
  return /^(?:sops:|\s*"sops"\s*:)/m.test(text) && /ENC\[AES256_GCM,|lastmodified/.test(text);
}

export function readMetadata(value: Readonly<Record<string, unknown>>, file: string): SopsMetadata {
  const text = (key: string): string => (typeof value[key] === 'string' ? value[key] : '');
  if (text('lastmodified') === '') throw new IchorError('invalid-input', `${file}: the sops block has no lastmodified`);

  return {
    keys: readKeys(value),
    rule: ruleOf(value, file),
    macOnlyEncrypted: value['mac_only_encrypted'] === true || value['mac_only_encrypted'] === 'true',
    lastModified: text('lastmodified'),
    mac: text('mac'),
    version: text('version'),
  };
}

export function readKeys(block: Readonly<Record<string, unknown>>): SopsKeys {
  const groups = recordsIn(block['key_groups']);
  const holders = groups.length > 0 ? groups : [block];
  const keys = holders.map((holder) => ageEntries(holder['age']));
  const threshold = Number(block['shamir_threshold']) || groups.length;

  return {
    age: keys.flat(),
    keyGroups: groups.length > 0 ? { groups: keys, threshold } : undefined,
    otherKeys: OTHER_KEYS.filter((key) => holders.some((holder) => recordsIn(holder[key]).length > 0)),
    fields: {
      ...keyListsIn(block),
      ...(groups.length > 0 && { key_groups: groups.map(keyListsIn), shamir_threshold: threshold }),
    },
  };
}

/**
 * Keeps only the lists that have entries. sops before 3.13 gives a key group `hc_vault: null`, and Ichor 0.7.0 copied that into files, where
 * it is read as a text that sops rejects.
 */
function keyListsIn(holder: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const lists = ['age', ...OTHER_KEYS].map((name) => [name, recordsIn(holder[name])] as const);

  return Object.fromEntries(lists.filter(([, entries]) => entries.length > 0));
}

/** Compares all that unwraps the data key. The order of entries and the white space around a value do not matter. */
export function isSameKeys(left: SopsKeys, right: SopsKeys): boolean {
  return canonicalText(left.fields) === canonicalText(right.fields);
}

function canonicalText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalText).toSorted().join()}]`;
  if (!isRecord(value)) return JSON.stringify(typeof value === 'string' ? value.trim() : value);

  const entries = Object.entries(value).map(([name, inner]) => `${name}:${canonicalText(inner)}`);
  return `{${entries.toSorted().join()}}`;
}

export function keysOfAge(age: readonly AgeEntry[]): SopsKeys {
  return readKeys({ age });
}

export function renderMetadata(metadata: SopsMetadata): string {
  const { age, otherKeys, keyGroups } = metadata.keys;
  // YAML 1.1 quotes times, which sops must read as text.
  if (otherKeys.length > 0 || keyGroups !== undefined)
    return stringify({ sops: blockOf(metadata) }, { indent: 4, lineWidth: 0, sortMapEntries: true, version: '1.1' });

  const lines = ['sops:', ...(age.length > 0 ? ['    age:'] : [])];
  for (const { recipient, enc } of age.toSorted((a, b) => (a.recipient < b.recipient ? -1 : 1))) {
    lines.push(
      '        - enc: |',
      ...enc
        .trimEnd()
        .split('\n')
        .map((line) => `            ${line}`),
      `          recipient: ${recipient}`,
    );
  }

  const { rule } = metadata;
  const fields: readonly [string, string][] = [
    ['lastmodified', `"${metadata.lastModified}"`],
    ['mac', metadata.mac],
    [rule.key, yamlText(rule.value)],
    ...(metadata.macOnlyEncrypted ? [['mac_only_encrypted', 'true'] satisfies [string, string]] : []),
    ['version', metadata.version],
  ];
  for (const [key, value] of fields.toSorted(([a], [b]) => (a < b ? -1 : 1))) lines.push(`    ${key}: ${value}`);

  return `${lines.join('\n')}\n`;
}

/** The member `sops` of a JSON file. */
export function renderJsonMetadata(metadata: SopsMetadata): string {
  return `"sops": ${JSON.stringify(blockOf(metadata), undefined, '\t').replaceAll('\n', '\n\t')}`;
}

function blockOf({ keys, rule, lastModified, mac, macOnlyEncrypted, version }: SopsMetadata): object {
  return {
    ...keys.fields,
    lastmodified: lastModified,
    mac,
    ...(macOnlyEncrypted && { mac_only_encrypted: true }),
    [rule.key]: rule.value,
    version,
  };
}

function ageEntries(value: unknown): readonly AgeEntry[] {
  return recordsIn(value).flatMap(({ recipient, enc }) =>
    typeof recipient === 'string' && typeof enc === 'string' ? [{ recipient, enc }] : [],
  );
}

function recordsIn(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

function yamlText(text: string): string {
  return /^[A-Za-z_^(][A-Za-z0-9_^()|$.*+-]*$/.test(text) ? text : JSON.stringify(text);
}
