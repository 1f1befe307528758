/** Parses YAML by the rules of the Go library that Talos and talhelper use. For example, `0644` is octal and `yes` is a string. */
import { NEWEST } from '../../catalog/versions.ts';
import { parseDocuments } from '../../talos/yaml/parse.ts';
import { resolveAlias } from '../../talos/yaml/node.ts';
import type { YamlNode } from '../../talos/yaml/node.ts';
import { isRecord } from '../patch-facts.ts';
import { IchorError } from '../../base/errors.ts';
import { findLostValue } from '../../base/yaml-lost-values.ts';
import { readYamlDocuments } from '../../base/yaml-text.ts';

export type PlainMap = Readonly<Record<string, unknown>>;

/** Parses all non-empty documents in the text. */
export function plainDocuments(text: string): readonly unknown[] {
  return parseDocuments(text, NEWEST.minor).flatMap((node) => {
    const value = plainOf(node);
    return value === null ? [] : [value];
  });
}

/** Like `plainDocuments`, but errors name the file. */
export function documentsOfFile(text: string, file: string): readonly unknown[] {
  try {
    return plainDocuments(text);
  } catch (cause) {
    if (!(cause instanceof IchorError)) throw cause;
    throw new IchorError('invalid-input', `${file}: ${cause.message}`, {
      cause,
      hint: cause.hint,
    });
  }
}

/**
 * Refuses a file in which a password may have become a key, before a message or the new cluster file quotes it. A template, and a text that does not
 * parse, are left to their readers.
 */
export function refuseLostValues(text: string, file: string): void {
  if (text.includes('{{')) return;

  for (const document of readYamlDocuments(text, { prettyErrors: false })) {
    const mistake = document.errors.length === 0 ? findLostValue(text, document) : undefined;
    if (mistake === undefined) continue;

    const { line, column, message, hint } = mistake;
    throw new IchorError('invalid-input', message, { where: { file, line, column }, hint });
  }
}

function plainOf(node: YamlNode): unknown {
  const target = resolveAlias(node);
  if (target.kind === 'seq') return target.items.map(plainOf);
  if (target.kind === 'map') return mapOf(target.entries);

  const { resolved, text } = target;
  switch (resolved.kind) {
    case 'int':
      return resolved.value >= BigInt(Number.MIN_SAFE_INTEGER) && resolved.value <= BigInt(Number.MAX_SAFE_INTEGER)
        ? Number(resolved.value)
        : resolved.value;
    case 'bool':
    case 'float':
      return resolved.value;
    case 'null':
      return null;
    default:
      return text;
  }
}

/** Expands the merge key `<<`. The map's own keys win. */
function mapOf(entries: readonly { readonly key: YamlNode; readonly value: YamlNode }[]): PlainMap {
  const own: Record<string, unknown> = {};
  const merged: Record<string, unknown> = {};

  for (const { key, value } of entries) {
    const name = resolveAlias(key);
    if (name.kind !== 'scalar') continue;
    if (name.text !== '<<') {
      own[name.text] = plainOf(value);
      continue;
    }

    const mergeSource = plainOf(value);
    for (const map of Array.isArray(mergeSource) ? mergeSource.toReversed() : [mergeSource]) {
      if (isRecord(map)) Object.assign(merged, map);
    }
  }

  return { ...merged, ...own };
}

/** Converts a scalar to a string, as Go's YAML library does for a string field. */
export function asText(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' || typeof value === 'bigint'
    ? String(value)
    : undefined;
}

export function textMap(value: unknown): Readonly<Record<string, string>> {
  if (!isRecord(value)) return {};
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, asText(item) ?? '']));
}

export function textList(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.flatMap((item) => asText(item) ?? []) : [];
}

export function recordList(value: unknown): readonly PlainMap[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}
