/** A machine config with its secrets redacted, so that its other settings can be compared later without the node or the secrets. */
import { fieldsOf, isRecord, type Fields } from '../../base/record.ts';
import { futurePatchOf, NEWEST } from '../../catalog/versions.ts';
import { parseConfig } from './canonical.ts';
import { isWithinPath } from './diff.ts';
import { mayShow, SECRET } from './redact.ts';
import { unknownSettings } from './unknown-settings.ts';
import { patternOfRedacted, REDACTED } from '../../secrets/redact.ts';

/** All documents, each as one line of JSON, which is YAML too. */
export function redactedConfig(config: string): string {
  const unknown = unknownSettings(config, futurePatchOf(NEWEST.minor));
  return [...parseConfig(config)]
    .map(([name, value]) => {
      const hidden = unknown.flatMap(({ document, path }) => (document === name ? path : []));
      return `${JSON.stringify(redactValue([], value, hidden))}\n`;
    })
    .join('---\n');
}

export function redactedDocument(document: Fields): Fields {
  return fieldsOf(redactValue([], document, []));
}

const IDENTITY = ['apiVersion', 'kind', 'name'];

/** Redacts possible secrets in a value, recursively. `hidden` lists the paths of settings that Ichor does not know, which are redacted too. */
function redactValue(keys: readonly string[], value: unknown, hidden: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => redactValue(keys, item, hidden));
  if (isRecord(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, inner]) => [key, redactValue([...keys, key], inner, hidden)]),
    );
  if (value === null || typeof value === 'boolean') return value;
  const path = keys.join('.');
  const isHidden = !IDENTITY.includes(path) && hidden.some((whole) => isWithinPath(path, whole));
  return !isHidden && mayShow(keys, String(value)) ? value : SECRET;
}

/** The redacted paths, which cannot be compared, such as `machine.token`. All entries of a list share one path. */
export function redactedPaths(config: string): readonly string[] {
  const places = new Set<string>();
  const walk = (name: string, keys: readonly string[], value: unknown): void => {
    if (value === SECRET) places.add([name, keys.join('.')].filter((part) => part !== '').join(' '));
    else if (Array.isArray(value)) for (const item of value) walk(name, keys, item);
    else if (isRecord(value)) for (const [key, inner] of Object.entries(value)) walk(name, [...keys, key], inner);
  };
  for (const [name, document] of parseConfig(config)) walk(name === 'v1alpha1' ? '' : name, [], document);
  return [...places];
}

/**
 * Fills what the redactor has hidden in a saved config with the wanted config's text at the same place. A hidden value cannot be compared, so
 * it must not count as a difference.
 */
export function withHiddenAsWanted(saved: string, wanted: string): string {
  if (!saved.includes(REDACTED)) return saved;
  const documents = (config: string): Fields => Object.fromEntries(parseConfig(config));
  const filled = Object.values(fieldsOf(fillHidden(documents(saved), [documents(wanted)])));
  return filled.map((document) => `${JSON.stringify(document)}\n`).join('---\n');
}

/** `candidates` are the wanted values at this place. The entries of a list share one place. */
function fillHidden(saved: unknown, candidates: readonly unknown[]): unknown {
  if (Array.isArray(saved)) {
    const open = candidates.flat().filter((candidate) => !saved.includes(candidate));
    return saved.map((item, index) => {
      const sameIndex = candidates.flatMap((list) => (Array.isArray(list) ? list.slice(index, index + 1) : []));
      return fillHidden(item, [...sameIndex.filter((candidate) => open.includes(candidate)), ...open]);
    });
  }
  if (isRecord(saved)) {
    const maps = candidates.filter(isRecord);
    const openKeys = maps.flatMap(Object.keys).filter((key) => !Object.hasOwn(saved, key));
    return Object.fromEntries(
      Object.entries(saved).map(([savedKey, value]) => {
        const key = String(fillHidden(savedKey, openKeys));
        return [
          key,
          fillHidden(
            value,
            maps.map((map) => map[key]),
          ),
        ];
      }),
    );
  }
  if (typeof saved !== 'string' || !saved.includes(REDACTED)) return saved;
  const pattern = patternOfRedacted(saved);
  const scalars = candidates.filter((candidate) => candidate !== undefined && typeof candidate !== 'object');
  return scalars.find((candidate) => candidate === SECRET || pattern.test(String(candidate))) ?? saved;
}
