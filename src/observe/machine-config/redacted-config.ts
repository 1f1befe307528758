/** A machine config with its secrets redacted, so that its other settings can be compared later without the node or the secrets. */
import { createHash } from 'node:crypto';
import { fieldsOf, isRecord, type Fields } from '../../base/record.ts';
import { futurePatchOf, NEWEST } from '../../catalog/versions.ts';
import { parseConfig } from './canonical.ts';
import { unknownSettings } from './unknown-settings.ts';
import { patternOfRedacted, REDACTED, digestMark } from '../../secrets/redact.ts';
import { SECRET, type ValuePlace, isShownWhole } from '../../talos/settings/shown.ts';
import { documentName } from '../../talos/config-values.ts';
import type { Digest } from './digest.ts';
import { EXTERNAL_MANIFEST_NAME } from '../../talos/settings/rows/manifests.ts';
import { isWithinSetting, settingAt } from '../../talos/settings/setting.ts';

/** What stands for a single value at its place. */
type Replace = (place: ValuePlace, value: unknown) => unknown;

/** A config that was rendered from the cluster file. Each document is one line of JSON, which is YAML too. */
export function redactedConfig(config: string): string {
  return replaceValues(config, asOwnText);
}

export function redactedDocument(document: Fields): Fields {
  return fieldsOf(mapValues({ document: documentName(document), keys: [], origin: 'file' }, document, asOwnText));
}

function asOwnText(place: ValuePlace, value: unknown): unknown {
  return isShownWhole(place, value) ? value : SECRET;
}

export interface SavingContext {
  /** The config that the cluster file gives the node. */
  readonly wanted: string;
  readonly digest: Digest;
  readonly holdsSecret: (text: string) => boolean;
}

/**
 * A node's config in the form of `redactedConfig`, with a digest for each value that is not public. If the cluster file has the same text in the
 * clear, that digest needs no key, so that an offline plan can compare it.
 */
export function savedConfig(running: string, { wanted, digest, holdsSecret }: SavingContext): string {
  const ownTexts = new Set(textsIn(wanted).map(String));

  return replaceValues(running, (place, value) => {
    const text = String(value);
    if (!isShownWhole(place, value)) return SECRET;
    if (isPublic(place, value)) return value;
    if (holdsSecret(text)) return REDACTED;

    return ownTexts.has(text) ? ownTextMark(text) : digestMark(digest(text));
  });
}

function isPublic(place: ValuePlace, value: unknown): boolean {
  if (EXTERNAL_MANIFEST_NAME.is(settingAt(place.document, place.keys))) return false;

  return isShownWhole({ ...place, origin: 'node' }, value);
}

function ownTextMark(text: string): string {
  return `<sha256:${createHash('sha256').update(text).digest('hex').slice(0, 16)}>`;
}

function textsIn(config: string): readonly unknown[] {
  const values: unknown[] = [];
  replaceValues(config, (_place, value) => values.push(value));

  return values;
}

const IDENTITY: readonly string[] = ['apiVersion', 'kind', 'name'];

/** The settings that Ichor does not know become `SECRET`. */
function replaceValues(config: string, replace: Replace): string {
  const unknown = unknownSettings(config, futurePatchOf(NEWEST.minor));

  const replaceKnown: Replace = (place, value) => {
    const setting = settingAt(place.document, place.keys);
    const isUnknown = !IDENTITY.includes(place.keys.join('.')) && unknown.some((one) => isWithinSetting(setting, one));
    return isUnknown ? SECRET : replace(place, value);
  };

  return [...parseConfig(config)]
    .map(
      ([document, value]) =>
        `${JSON.stringify(mapValues({ document, keys: [], origin: 'file' }, value, replaceKnown))}\n`,
    )
    .join('---\n');
}

function mapValues(place: ValuePlace, value: unknown, replace: Replace): unknown {
  if (Array.isArray(value)) return value.map((item) => mapValues(place, item, replace));
  if (value === null || typeof value === 'boolean') return value;
  if (!isRecord(value)) return replace(place, value);

  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [
      key,
      mapValues({ ...place, keys: [...place.keys, key] }, inner, replace),
    ]),
  );
}

/** The redacted paths, which cannot be compared, such as `machine.token`. All entries of a list share one path. */
export function redactedPaths(
  config: string,
  isListed: (kind: string, keys: readonly string[]) => boolean = () => true,
): readonly string[] {
  const places = new Set<string>();
  for (const [name, document] of parseConfig(config)) {
    const kind = String(fieldsOf(document)['kind'] ?? 'v1alpha1');
    const prefix = name === 'v1alpha1' ? '' : `${name} `;
    const walk = (keys: readonly string[], value: unknown): void => {
      if (value === SECRET && isListed(kind, keys)) places.add(`${prefix}${keys.join('.')}`.trim());
      else if (Array.isArray(value)) for (const item of value) walk(keys, item);
      else if (isRecord(value)) for (const [key, inner] of Object.entries(value)) walk([...keys, key], inner);
    };
    walk([], document);
  }

  return [...places];
}

/**
 * Fills what the redactor has hidden in a saved config with the wanted config's text at the same place. A hidden value cannot be compared, so
 * it must not count as a difference.
 */
export function withHiddenAsWanted(marked: string, wanted: string): string {
  const saved = withOwnTexts(marked, wanted);
  if (!saved.includes(REDACTED)) return saved;

  const documents = (config: string): Fields => Object.fromEntries(parseConfig(config));
  const filled = Object.values(fieldsOf(fillHidden(documents(saved), [documents(wanted)])));
  return filled.map((document) => `${JSON.stringify(document)}\n`).join('---\n');
}

/** Puts back the texts that the cluster file still has. The mark of any other stays, and differs from everything. */
function withOwnTexts(saved: string, wanted: string): string {
  const marks = /"(<sha256:[0-9a-f]{16}>)"/g;
  if (!saved.includes('<sha256:')) return saved;

  const byMark = new Map(textsIn(wanted).map((value) => [ownTextMark(String(value)), value]));
  return saved.replaceAll(marks, (quoted, mark: string) =>
    byMark.has(mark) ? JSON.stringify(byMark.get(mark)) : quoted,
  );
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
