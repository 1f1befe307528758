/**
 * A file's `sops:` block: recipients, encryption rule and MAC. It is written in the order and format of sops 3.13 (stores/stores.go), so that
 * a later edit with sops gives a minimal diff.
 */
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

export interface SopsMetadata {
  /** The age entries of all key groups. */
  readonly age: readonly AgeEntry[];
  readonly keyGroups?: KeyGroups;
  /** Names of key kinds other than age that can open the file as well (`pgp`, `kms` …). */
  readonly otherKeys: readonly string[];
  readonly rule: EncryptionRule;
  readonly macOnlyEncrypted: boolean;
  readonly lastModified: string;
  readonly mac: string;
  readonly version: string;
}

const OTHER_KEYS = ['pgp', 'kms', 'gcp_kms', 'hckms', 'azure_kv', 'hc_vault'] as const;

export function readMetadata(value: Readonly<Record<string, unknown>>, file: string): SopsMetadata {
  const text = (key: string): string => (typeof value[key] === 'string' ? value[key] : '');
  if (text('lastmodified') === '') throw new IchorError('invalid-input', `${file}: the sops block has no lastmodified`);
  const groups = recordsIn(value['key_groups']);
  const holders = groups.length > 0 ? groups : [value];
  const keys = holders.map((holder) => ageEntries(holder['age']));
  const threshold = Number(value['shamir_threshold']) || groups.length;
  return {
    age: keys.flat(),
    ...(groups.length > 0 && { keyGroups: { groups: keys, threshold } }),
    otherKeys: OTHER_KEYS.filter((key) => holders.some((holder) => recordsIn(holder[key]).length > 0)),
    rule: ruleOf(value, file),
    macOnlyEncrypted: value['mac_only_encrypted'] === true || value['mac_only_encrypted'] === 'true',
    lastModified: text('lastmodified'),
    mac: text('mac'),
    version: text('version'),
  };
}

export function renderMetadata(metadata: SopsMetadata): string {
  const lines = ['sops:', ...(metadata.age.length > 0 ? ['    age:'] : [])];
  for (const { recipient, enc } of metadata.age.toSorted((a, b) => (a.recipient < b.recipient ? -1 : 1))) {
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
export function renderJsonMetadata({ age, rule, lastModified, mac, macOnlyEncrypted, version }: SopsMetadata): string {
  const block = {
    age,
    lastmodified: lastModified,
    mac,
    ...(macOnlyEncrypted && { mac_only_encrypted: true }),
    [rule.key]: rule.value,
    version,
  };
  return `"sops": ${JSON.stringify(block, undefined, '\t').replaceAll('\n', '\n\t')}`;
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
