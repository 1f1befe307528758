/**
 * Free-form data: values that Talos reads into `map[string]any` and writes again with sorted keys and rewritten numbers.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { resolveAlias } from '../yaml/node.ts';
import type { MapEntry, MapNode, ScalarNode, YamlNode } from '../yaml/node.ts';
import type { GoValue } from './value.ts';
import { LineError } from '../yaml/line-error.ts';

export function readAny(node: YamlNode, minor: TalosMinor): GoValue {
  const target = resolveAlias(node);
  if (target.kind === 'scalar') return scalar(target);
  if (target.kind === 'seq') {
    return {
      kind: 'list',
      items: target.items.filter((item) => !isDroppedMergeValue(item, minor)).map((item) => readAny(item, minor)),
    };
  }

  const entries = mergedEntries(target).filter(({ value }) => !isDroppedMergeValue(value, minor));
  if (entries.every(({ key }) => key.kind === 'scalar' && key.resolved.kind === 'str')) {
    return { kind: 'map', entries: new Map(entries.map(({ key, value }) => [textOf(key), readAny(value, minor)])) };
  }

  return {
    kind: 'general-map',
    entries: entries.map(({ key, value }) => [keyOf(key), readAny(value, minor)] as const),
  };
}

/** True for an unquoted `<<` value, which the YAML library of 1.14 silently drops from free-form data. */
export function isDroppedMergeValue(node: YamlNode, minor: TalosMinor): boolean {
  return isAtLeastMinor(minor, '1.14') && isMergeKey(resolveAlias(node));
}

/** The entries of a map with those of `<<` merged in: the map's own keys win. */
export function mergedEntries(node: MapNode): readonly MapEntry[] {
  rejectDuplicateKeys(node);
  const merges = node.entries.filter(({ key }) => isMergeKey(key));
  if (merges.length === 0) return node.entries;

  const own = node.entries.filter(({ key }) => !isMergeKey(key));
  const seen = new Set(own.map(({ key }) => textOf(key)));
  const merged = [...own];

  for (const source of merges.flatMap(({ value }) => mergeSources(value))) {
    for (const entry of mergedEntries(source)) {
      if (seen.has(textOf(entry.key))) continue;
      seen.add(textOf(entry.key));
      merged.push(entry);
    }
  }

  return merged;
}

export function isMergeKey(key: YamlNode): boolean {
  return key.kind === 'scalar' && key.resolved.kind === 'merge';
}

/** Keys are compared by their text: 1 and "1" are the same. */
export function rejectDuplicateKeys(node: MapNode): void {
  const seen = new Set<string>();
  for (const { key } of node.entries) {
    if (key.kind !== 'scalar') continue;
    if (seen.has(key.text)) throw new LineError(key.at.line, `the key ${JSON.stringify(key.text)} appears twice`);
    seen.add(key.text);
  }
}

function mergeSources(value: YamlNode): readonly MapNode[] {
  const target = resolveAlias(value);
  const sources = target.kind === 'seq' && value.kind !== 'alias' ? target.items.map(resolveAlias) : [target];

  return sources.map((source) => {
    if (source.kind !== 'map') throw new LineError(value.at.line, '<< takes a map or a list of maps');
    return source;
  });
}

function textOf(key: YamlNode): string {
  return key.kind === 'scalar' ? key.text : '';
}

function keyOf(key: YamlNode): GoValue {
  const target = resolveAlias(key);
  if (target.kind === 'scalar') return scalar(target);
  throw new LineError(key.at.line, 'a list or a map cannot be a key');
}

function scalar({ text, resolved }: ScalarNode): GoValue {
  switch (resolved.kind) {
    case 'str':
    case 'merge':
      return text;
    case 'null':
      return null;
    case 'bool':
    case 'int':
      return resolved.value;
    case 'float':
      return { kind: 'float', value: resolved.value };
    case 'timestamp':
      return { kind: 'time', text: resolved.text };
  }
}
