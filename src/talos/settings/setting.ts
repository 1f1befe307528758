/** A setting of a machine config as a typed value, and the one matcher that says whether it is, or lies within, another. */
import { createMemo } from '../../base/once.ts';

/** A setting as plans, reports and JSON name it. Outside this folder the two strings are only shown, stored or compared with each other. */
export interface SettingName {
  /** `v1alpha1` for the document without a kind, else `Kind` or `Kind/name`. */
  readonly document: string;
  /** `machine.sysctls.vm.max_map_count` or `addresses[0].address`. It is empty for a whole document. */
  readonly path: string;
}

export interface Setting {
  /** `v1alpha1` for the document without a kind. */
  readonly kind: string;
  /** Absent for a document that has no name. */
  readonly name?: string;
  /** The keys from the document's root, and `[0]` for an entry of a list. A key that has dots counts as several steps. */
  readonly steps: readonly string[];
}

/** The kind of Talos' oldest document, which holds `machine` and `cluster`. */
export const LEGACY_KIND = 'v1alpha1';

/**
 * One setting in all its spellings, or a group of settings. A spelling is a field of the old form (`machine.sysctls`), a kind with an optional
 * path (`KubeNodeConfig.labels`), or one named document (`EtcFileConfig/nfsmount.conf`). List indexes are left out, and `*` stands for a map's key.
 */
export interface SettingMatcher {
  readonly spellings: readonly string[];
  /** True for the setting itself, but not for an entry or a part of it. */
  is(name: SettingName): boolean;
  /** True for one whole entry of the setting's list. */
  isEntry(name: SettingName): boolean;
  /** True for the setting itself and for everything below it. */
  has(name: SettingName): boolean;
  /** Like `has`, and also true for a map, list or document that may contain the setting. */
  overlaps(name: SettingName): boolean;
}

/** Where a setting lies, seen from another one. */
type Position = 'same' | 'entry' | 'below' | 'above' | 'apart';

const MAX_CACHED_NAMES = 4_096;
const parsedNames = createMemo<Setting>(MAX_CACHED_NAMES);

export function parseSetting({ document, path }: SettingName): Setting {
  return parsedNames(`${document}\n${path}`, () => ({ ...parseDocument(document), steps: stepsOfPath(path) }));
}

/** The kind and the name in a document's name, such as `UserVolumeConfig/data`. */
export function parseDocument(document: string): Pick<Setting, 'kind' | 'name'> {
  const slash = document.indexOf('/');

  return slash < 0 ? { kind: document } : { kind: document.slice(0, slash), name: document.slice(slash + 1) };
}

function stepsOfPath(path: string): readonly string[] {
  return path === '' ? [] : path.split(/\.|(?=\[\d+\])/);
}

/** The name of the setting that a spelling stands for. */
export function nameOfSpelling(spelling: string): SettingName {
  if (/^[A-Z]\w*\//.test(spelling)) return { document: spelling, path: '' };

  const [, document = LEGACY_KIND, path = spelling] = /^([A-Z][^.]*)\.?(.*)$/s.exec(spelling) ?? [];
  return { document, path };
}

export function matchSettings(...spellings: readonly string[]): SettingMatcher {
  let patterns: readonly Setting[] | undefined;

  // The patterns are parsed at their first use, since most commands need only a few of them.
  const liesAt = (name: SettingName, positions: readonly Position[]): boolean => {
    patterns ??= spellings.map((spelling) => parseSetting(nameOfSpelling(spelling)));
    const setting = parseSetting(name);
    return patterns.some((pattern) => positions.includes(positionOf(setting, pattern)));
  };

  return {
    spellings,
    is: (name) => liesAt(name, ['same']),
    isEntry: (name) => liesAt(name, ['entry']),
    has: (name) => liesAt(name, WITHIN),
    overlaps: (name) => liesAt(name, [...WITHIN, 'above']),
  };
}

const WITHIN: readonly Position[] = ['same', 'entry', 'below'];

/** All the settings of several matchers. */
export function anyOf(...matchers: readonly SettingMatcher[]): SettingMatcher {
  return matchSettings(...matchers.flatMap(({ spellings }) => spellings));
}

/** The same fields below each spelling of a setting. */
export function fieldsBelow(parent: SettingMatcher, ...fields: readonly string[]): SettingMatcher {
  return matchSettings(...parent.spellings.flatMap((spelling) => fields.map((field) => `${spelling}.${field}`)));
}

/** True if `inner` is `outer` or lies below it. An index in `outer` means that entry alone, and a kind without a name means all its documents. */
export function isWithinSetting(inner: SettingName, outer: SettingName): boolean {
  return liesWithin(parseSetting(inner), parseSetting(outer));
}

/** `isWithinSetting` for settings that are parsed already. */
export function liesWithin(inner: Setting, outer: Setting): boolean {
  return WITHIN.includes(positionOf(inner, outer));
}

/** True if either setting lies within the other, whichever entries of their lists they name. */
export function overlapsSetting(setting: SettingName, pattern: SettingName): boolean {
  return positionOf(parseSetting(setting), parseSetting(withoutIndexes(pattern))) !== 'apart';
}

function positionOf(setting: Setting, pattern: Setting): Position {
  if (setting.kind !== pattern.kind) return 'apart';
  if (pattern.name !== undefined && setting.name !== pattern.name) return 'apart';

  return positionOfSteps(setting.steps, pattern.steps);
}

function positionOfSteps(steps: readonly string[], pattern: readonly string[]): Position {
  const [step, ...laterSteps] = steps;
  const [wanted, ...laterWanted] = pattern;

  if (step === undefined) return wanted === undefined ? 'same' : 'above';
  if (wanted === undefined) return laterSteps.length === 0 && isIndex(step) ? 'entry' : 'below';
  if (isIndex(step) && !isIndex(wanted)) return positionOfSteps(laterSteps, pattern);
  if (wanted !== '*') return step === wanted ? positionOfSteps(laterSteps, laterWanted) : 'apart';

  // A key such as `ghcr.io` has several steps, so the wildcard takes as many as it needs.
  const afterKey = positionOfSteps(laterSteps, laterWanted);
  return afterKey === 'apart' ? positionOfSteps(laterSteps, pattern) : afterKey;
}

function isIndex(step: string): boolean {
  return step.startsWith('[') && /^\[\d+\]$/.test(step);
}

export function isWholeDocument({ path }: Pick<SettingName, 'path'>): boolean {
  return path === '';
}

/** True for a field of the old form, and false for a setting in a document with a kind. */
export function isLegacyField({ document }: Pick<SettingName, 'document'>): boolean {
  return document === LEGACY_KIND;
}

export function isListEntry({ path }: Pick<SettingName, 'path'>): boolean {
  return /\[\d+\]$/.test(path);
}

/** The name of a document that has one: `data` for `UserVolumeConfig/data`. */
export function nameOfDocument({ document }: Pick<SettingName, 'document'>): string | undefined {
  return parseDocument(document).name;
}

export function isSameSetting(setting: SettingName, other: SettingName): boolean {
  return setting.document === other.document && setting.path === other.path;
}

/** True if either setting lies within the other. Different entries of a list do not. */
export function isNestedWith(setting: SettingName, other: SettingName): boolean {
  return setting.document === other.document && (isWithinSetting(setting, other) || isWithinSetting(other, setting));
}

/** What follows `outer` in the path of a setting that lies within it, such as `.vm.swappiness` or `[0]`. */
export function pathBelow({ path }: Pick<SettingName, 'path'>, outer: Pick<SettingName, 'path'>): string {
  return outer.path === '' && path !== '' ? `.${path}` : path.slice(outer.path.length);
}

/** The whole document as a setting. */
export function wholeDocument(document: string): SettingName {
  return { document, path: '' };
}

export function legacyField(path: string): SettingName {
  return { document: LEGACY_KIND, path };
}

/** The setting at these keys of a document. */
export function settingAt(document: string, keys: readonly string[]): SettingName {
  return { document, path: keys.join('.') };
}

export function withoutIndexes({ document, path }: SettingName): SettingName {
  return { document, path: path.replaceAll(/\[\d+\]/g, '') };
}

/** The list that the setting is an entry of, or else the setting itself. */
export function listOfEntry({ document, path }: SettingName): SettingName {
  return { document, path: path.replace(/\[\d+\]$/, '') };
}

/** The outermost list that the setting lies in, or else the setting itself. */
export function outermostList({ document, path }: SettingName): SettingName {
  return { document, path: path.replace(/\[.*/s, '') };
}

/** The position in the outermost list of the entry that the setting lies in. */
export function entryIndex(name: SettingName): number | undefined {
  const index = parseSetting(name).steps.find(isIndex);

  return index === undefined ? undefined : Number(index.slice(1, -1));
}

/** The keys that lead to the setting, without the indexes of lists. */
export function keysOfSetting(name: SettingName): readonly string[] {
  return parseSetting(name).steps.filter((step) => !isIndex(step));
}

/** True if the setting's last key is this one, such as a sysctl's name. */
export function endsWithKey({ path }: Pick<SettingName, 'path'>, key: string): boolean {
  return path === key || path.endsWith(`.${key}`);
}

/** The setting for a message: `machine.time.servers`, `KubeletConfig image`, or with a dot as the separator, `KubeletConfig.image`. */
export function settingLabel({ document, path }: SettingName, separator = ' '): string {
  return [document === LEGACY_KIND ? '' : document, path].filter((part) => part !== '').join(separator);
}

/** The part of the config that the setting belongs to: a section such as `machine.kubelet`, or a kind of document. */
export function sectionOfSetting(name: SettingName): string {
  const { kind, steps } = parseSetting(name);
  if (kind !== LEGACY_KIND) return kind;

  return steps.slice(0, 2).join('.');
}
