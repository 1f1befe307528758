/**
 * Diffs a running config against a wanted one, down to single values and list entries. The same traversal lists the differences and applies
 * the chosen ones, so nothing unlisted is ever sent.
 */
import { fieldsOf, isRecord, withoutUndefined } from '../../base/record.ts';
import { configValues, isEmpty, isEmptySetting, isSameValue, withoutEmpty } from '../../talos/config-values.ts';
import { documentOf, encodeDocumentsFor, isPlainObject } from '../../talos/documents-text.ts';
import { etcdAsDocuments, etcdAsFields, isEtcdDocument } from '../../talos/etcd-documents.ts';
import { canonicalJson } from './digest.ts';
import { parseConfig, withWantedEphemerals, type Documents } from './canonical.ts';
import { SUCCESSORS } from '../../talos/settings/successors.ts';
import { editedItem, namesakeOf, type ItemPart } from './named-items.ts';
import { withDigestedForm } from './digested-form.ts';
import {
  SECRET,
  changedLinesText,
  mayShowDocument,
  type Shown,
  type Origin,
  type ValuePlace,
  hasFreeName,
  isPlainCommand,
  showValue,
} from '../../talos/settings/shown.ts';
import { wholeDocument, listOfEntry, settingLabel } from '../../talos/settings/setting.ts';
import { FIREWALL } from '../../talos/settings/rows/network.ts';
import type { ChangeEffect } from '../../talos/settings/effect.ts';

/** One differing setting. Values that may be secret are replaced by `(secret)`. */
export interface ConfigDifference {
  /** `v1alpha1` for the legacy document, else `Kind` or `Kind/name`. */
  readonly document: string;
  readonly path: string;
  readonly change: 'added' | 'removed' | 'changed';
  readonly from?: string;
  readonly to?: string;
  /** The lists and maps that `from` and `to` only summarise, an added document and a removed firewall rule, in full except for what may be secret. */
  readonly content?: {
    readonly from?: string;
    readonly to?: string;
    /** How the hidden text of a file changes: `2 lines added, 1 removed`. */
    readonly lines?: string;
    /** The name of the variable, for an entry of an `environment`. */
    readonly variable?: string;
    /** The single settings of a document that comes or goes, if it stands for v1alpha1 fields. Removed ones have no value. */
    readonly settings?: readonly { readonly path: string; readonly to?: string }[];
    /** The name of a list's item that one difference removes and another adds again. */
    readonly item?: string;
    /** What differs within that item. Only the difference that adds it has this. */
    readonly parts?: readonly ItemPart[];
  };
  /** The difference has no effect on the running node. */
  readonly isInert?: true;
  /** The setting comes from a newer Talos than Ichor knows, so its values are never shown. */
  readonly isUnknown?: true;
  /** An unknown setting waits until the node runs the Talos version of the file. */
  readonly awaitsUpgrade?: true;
  /** How the change takes effect on the node. Absent if not computed. */
  readonly effect?: ChangeEffect;
  /** A keyed digest that identifies the setting, even if the rest of the config changes. */
  readonly place?: string;
  /** The digests of the setting's paths in the node's older config format. Set for removals in a config that was rewritten for comparison. */
  readonly formerPlaces?: readonly string[];
  /** True if the setting may be removed: the file had it at the last apply, or the user passed `--prune`. */
  readonly mayGo?: boolean;
  /** The cluster file does not mention the setting; the wanted value is Talos' default. */
  readonly isDefault?: true;
  /** The cluster file does not ask for this change, and the difference already existed at the node's first apply. */
  readonly wasFound?: true;
  /** The cluster file does not ask for this change, and Ichor cannot read the record that tells whether the file once had the setting. */
  readonly isUndecided?: true;
  /** The change has broken a node before, so this unattended run does not send it. */
  readonly wasTakenBack?: true;
}

export interface SettingDifference extends Omit<ConfigDifference, 'place'> {
  readonly from?: Shown;
  readonly to?: Shown;
  /** A stable id for the setting, with list entries identified by name instead of position. It may contain a secret, so store only its digest. */
  readonly place: string;
}

export interface SettingChoice {
  /** Selects the differences to apply. */
  readonly takes: (difference: SettingDifference) => boolean;
  readonly ephemeral?: readonly string[];
  /** The node's Talos version, whose format is used for changed documents. */
  readonly talos: string;
}

/** Where the two configs of a comparison were read. */
export interface Origins {
  readonly from: Origin;
  readonly to: Origin;
}

const NODE_TO_FILE: Origins = { from: 'node', to: 'file' };
export const BOTH_OF_NODE: Origins = { from: 'node', to: 'node' };
export const BOTH_OF_FILES: Origins = { from: 'file', to: 'file' };

/** How the running config has to change to become the wanted one. */
export function settingDifferences(
  running: string,
  wanted: string,
  ephemeral: readonly string[] = [],
  origins = NODE_TO_FILE,
): readonly SettingDifference[] {
  const differences: SettingDifference[] = [];
  walkConfigs({ running, wanted, ephemeral, origins }, (difference) => {
    differences.push(difference);
    return false;
  });
  return differences;
}

/** Like `settingDifferences`, for display: omits `place`, which may contain secrets. */
export function diffConfigs(
  running: string,
  wanted: string,
  ephemeral?: readonly string[],
): readonly ConfigDifference[] {
  return settingDifferences(running, wanted, ephemeral).map(
    ({ place: _place, content: _content, ...summary }) => summary,
  );
}

/** Applies the chosen settings of the wanted config to the running one. Unchanged documents keep their exact text. */
export function withSettings(running: string, wanted: string, { takes, ephemeral = [], talos }: SettingChoice): string {
  const changed = walkConfigs({ running, wanted, ephemeral, origins: NODE_TO_FILE }, takes);
  if (changed.size === 0) return running;

  const texts = textsOf(convertedEtcd(running, etcdAsFields, talos));
  const names = [...new Set([...texts.keys(), ...changed.keys()])];
  const isReordered = [...changed.keys()].some((name) => name.startsWith(ORDERED) && !texts.has(name));
  const result = (isReordered ? inOrderOf(wanted, names) : names)
    .flatMap((name) => (changed.has(name) ? textOf(changed.get(name), talos) : (texts.get(name) ?? [])))
    .join('---\n');

  // Keep etcd's settings in the node's current form (fields or documents), unless a new setting requires the documents.
  const hasDocuments = [running, result].some((config) => configValues(config)?.some(isEtcdDocument));
  return hasDocuments ? convertedEtcd(result, etcdAsDocuments, talos) : result;
}

/** The config with etcd's settings as `cluster.etcd`, unless one of them needs the documents. */
export function withEtcdFields(config: string, talos: string): string {
  const converted = convertedEtcd(config, etcdAsFields, talos);
  return configValues(converted)?.some(isEtcdDocument) === true ? config : converted;
}

function convertedEtcd(config: string, convert: typeof etcdAsFields, talos: string): string {
  const texts = new Map(config.split(/^---\n/m).map((text) => [configValues(text)?.[0], text.replace(/\n?$/, '\n')]));
  const values = [...texts.keys()].filter(isRecord);
  const converted = convert(values);
  if (converted === values) return config;
  return converted.flatMap((value) => texts.get(value) ?? textOf(value, talos)).join('---\n');
}

/** The only kind whose document order matters: the API server consults its authorizers in order. */
const ORDERED = 'KubeAuthorizerConfig';

function authorizersIn(names: Iterable<string>): readonly string[] {
  return [...names].filter((name) => name.startsWith(`${ORDERED}/`));
}

/** Sorts authorizers as in the wanted config. Any others keep their positions. */
function inOrderOf(wanted: string, names: readonly string[]): readonly string[] {
  const order = authorizersIn(parseConfig(wanted).keys()).filter((name) => names.includes(name));
  const next = [...order];
  return names.map((name) => (order.includes(name) ? (next.shift() ?? name) : name));
}

function orderDifference(before: Documents, after: Documents): SettingDifference | undefined {
  const [from, to] = [[before, after] as const, [after, before] as const].map(([own, other]) =>
    authorizersIn(own.keys())
      .flatMap((name) => (other.has(name) ? name.slice(ORDERED.length + 1) : []))
      .join(', '),
  );
  if (from === undefined || to === undefined || from === to) return undefined;

  const names = { document: ORDERED, keys: ['name'], origin: 'node' } as const;
  const values = withDigestedForm({ from: showValue(names, from), to: showValue(names, to) }, names.keys, [from, to]);
  return { document: ORDERED, path: 'order', change: 'changed', ...values, place: settingId(ORDERED, ['order']) };
}

/** The ids of all documents, settings and list entries in a config. */
export function settingIdsIn(config: string): readonly string[] {
  return [...parseConfig(config)].flatMap(([document, value]) => [
    settingId(document, []),
    ...settingIdsUnder(document, [], withoutEmpty(value)),
  ]);
}

function settingIdsUnder(document: string, steps: readonly string[], value: unknown): readonly string[] {
  if (isRecord(value) && !isEmptySetting(value))
    return Object.entries(value).flatMap(([key, inner]) => settingIdsUnder(document, [...steps, key], inner));

  const entries = keyedEntries(value);
  if (entries === undefined) return [settingId(document, steps)];

  return entries.flatMap(([key, entry]) => {
    const inner = [...steps, `[${key}]`];
    return [settingId(document, inner), ...(isRecord(entry) ? settingIdsUnder(document, inner, entry) : [])];
  });
}

/** The value of each single setting, by its id. A list's own value is the order of its entries. */
export function settingValuesIn(config: string): ReadonlyMap<string, unknown> {
  const values = new Map<string, unknown>();
  const add = (document: string, steps: readonly string[], value: unknown): void => {
    if (isRecord(value) && !isEmptySetting(value)) {
      for (const [key, inner] of Object.entries(value)) add(document, [...steps, key], inner);
      return;
    }

    const entries = keyedEntries(value);
    values.set(settingId(document, steps), entries?.map(([key]) => key) ?? value);
    for (const [key, entry] of entries ?? []) add(document, [...steps, `[${key}]`], entry);
  };
  for (const [document, value] of parseConfig(config)) add(document, [], withoutEmpty(value));

  return values;
}

/** Undefined unless the value is a list whose entries have unique keys. Any other list counts as one setting. */
function keyedEntries(value: unknown): readonly (readonly [string, unknown])[] | undefined {
  const entries = Array.isArray(value) ? value.map((entry) => [entryKey(entry), entry] as const) : [];
  return entries.length === 0 || new Map(entries).size < entries.length ? undefined : entries;
}

function textOf(value: unknown, talos: string): readonly string[] {
  return isPlainObject(value) ? [encodeDocumentsFor([documentOf(value)], talos)] : [];
}

function textsOf(config: string): ReadonlyMap<string, string> {
  const texts = config.split(/^---\n/m).filter((text) => parseConfig(text).size > 0);
  const names = [...parseConfig(config).keys()];
  return new Map(texts.map((text, index) => [names[index] ?? '', text.endsWith('\n') ? text : `${text}\n`]));
}

type AcceptDifference = (difference: SettingDifference) => boolean;

interface Configs {
  readonly running: string;
  readonly wanted: string;
  readonly ephemeral: readonly string[];
  readonly origins: Origins;
}

/** Returns the documents changed by the accepted differences. An undefined value means that the document is removed. */
function walkConfigs(
  { running, wanted, ephemeral, origins }: Configs,
  take: AcceptDifference,
): ReadonlyMap<string, unknown> {
  const before = withWantedEphemerals(parseConfig(running), { wanted, ephemeral });
  const after = parseConfig(wanted);
  const changed = new Map<string, unknown>();

  for (const document of new Set([...before.keys(), ...after.keys()])) {
    const place = settingId(document, []);
    if (!after.has(document)) {
      const content = documentContent(document, before.get(document), { side: 'from', origin: origins.from });
      if (take({ document, path: '', change: 'removed', ...content, place })) changed.set(document, undefined);
    } else if (!before.has(document)) {
      const added = after.get(document);
      const content = documentContent(document, added, { side: 'to', origin: origins.to });
      if (take({ document, path: '', change: 'added', ...content, place })) changed.set(document, added);
    } else {
      const one = before.get(document);
      const next = walk({ document, origins, path: [], keys: [], steps: [] }, [one, after.get(document)], take);
      if (next !== one) changed.set(document, next);
    }
  }

  const order = orderDifference(before, after);
  if (order !== undefined && take(order)) changed.set(ORDERED, undefined);
  return changed;
}

interface SettingPath {
  readonly document: string;
  readonly origins: Origins;
  /** The path with list indexes, for display. */
  readonly path: readonly string[];
  /** The path without list indexes, for deciding what to redact. */
  readonly keys: readonly string[];
  /** The path with each list entry's identifying key. */
  readonly steps: readonly string[];
  readonly isInPlainCommand?: boolean;
}

type Sides = readonly [running: unknown, wanted: unknown];

/** Returns the resulting value, which is `running` itself if no difference was accepted. */
function walk(place: SettingPath, [running, wanted]: Sides, take: AcceptDifference): unknown {
  if (isSameValue(running, wanted)) return running;

  const isWhole = isEmptySetting(running) || isEmptySetting(wanted);
  if (!isWhole && mayBeMap(running) && mayBeMap(wanted)) return walkMap(place, [running, wanted], take);

  if (!isWhole && Array.isArray(running) && (Array.isArray(wanted) || isEmpty(wanted))) {
    const next = walkList(place, running, Array.isArray(wanted) ? wanted : [], take);
    if (next !== undefined) return next;
  }

  const change = isEmpty(running) ? 'added' : isEmpty(wanted) ? 'removed' : 'changed';
  return take(difference(place, change, [running, wanted])) ? wanted : running;
}

function walkMap(place: SettingPath, sides: Sides, take: AcceptDifference): unknown {
  const running = fieldsOf(sides[0]);
  const wanted = fieldsOf(sides[1]);
  const entries = new Map(Object.entries(running));
  let isChanged = false;

  for (const key of new Set([...Object.keys(running), ...Object.keys(wanted)])) {
    const { path, keys, steps } = place;
    const inner = { ...place, path: [...path, key], keys: [...keys, key], steps: [...steps, key] };
    const before = running[key];
    const next = walk(inner, [before, wanted[key]], take);
    if (next === before) continue;

    isChanged = true;
    if (isEmpty(next)) entries.delete(key);
    else entries.set(key, next);
  }

  return isChanged ? Object.fromEntries(entries) : sides[0];
}

/** Diffs two lists entry by entry. Returns undefined if the entries have no unique keys; the whole list then counts as one setting. */
function walkList(
  place: SettingPath,
  running: readonly unknown[],
  wanted: readonly unknown[],
  take: AcceptDifference,
): readonly unknown[] | undefined {
  const before = running.map(entryKey);
  const after = wanted.map(entryKey);
  if (new Set(before).size < before.length || new Set(after).size < after.length) return undefined;

  let isChanged = false;
  const isInPlainCommand = [running, wanted].every((words) => isPlainCommand(place, words));
  const at = (index: number, key: string): SettingPath => ({
    ...place,
    path: [...place.path, `[${index}]`],
    steps: [...place.steps, `[${key}]`],
    isInPlainCommand,
  });
  const taken = wanted.flatMap((entry, index) => {
    const key = after[index] ?? '';
    const present = running[before.indexOf(key)];
    if (before.includes(key)) {
      const next = walk(at(index, key), [present, entry], take);
      isChanged ||= next !== present;
      return [next];
    }

    if (!take(difference(at(index, key), 'added', [undefined, entry], namesakeOf(entry, wanted, running)))) return [];

    isChanged = true;
    return [entry];
  });
  const left = running.filter((entry, index) => {
    const key = before[index] ?? '';
    if (after.includes(key)) return false;
    const goes = take(difference(at(index, key), 'removed', [entry, undefined], namesakeOf(entry, running, wanted)));
    isChanged ||= goes;
    return !goes;
  });
  const common = (keys: readonly string[], others: readonly string[]): string =>
    canonicalJson(keys.filter((key) => others.includes(key)));
  if (common(before, after) !== common(after, before))
    isChanged = take(difference(place, 'changed', [running, wanted])) || isChanged;

  return isChanged ? [...taken, ...left] : running;
}

/** The key that identifies a list entry. It is a part of the ids that `ichor-applied` holds, so it must never change. */
export function entryKey(entry: unknown): string {
  const [variable] = (typeof entry === 'string' && /^[A-Za-z_]\w*(?==)/.exec(entry)) || [];
  if (variable !== undefined) return `${variable}=`;
  if (!isRecord(entry)) return canonicalJson(entry);
  const name = IDENTIFYING.find((key) => entry[key] !== undefined);
  return name === undefined ? canonicalJson(withoutEmpty(entry)) : `${name}=${canonicalJson(entry[name])}`;
}

export const IDENTIFYING: readonly string[] = [
  'name',
  'path',
  'destination',
  'mountPath',
  'interface',
  'deviceSelector',
  'vlanId',
];

/** `namesake` is the other list's item of the same name, if that name is no key of the entries. */
function difference(
  place: SettingPath,
  change: ConfigDifference['change'],
  sides: Sides,
  namesake?: unknown,
): SettingDifference {
  const { document, origins, path, steps } = place;

  // Where the file has a label, its former value is no more secret than the new one.
  const isOwnName = change === 'changed' && origins.to === 'file' && hasFreeName(place);
  const shown = describeSides(isOwnName ? { ...place, origins: BOTH_OF_FILES } : place, change, sides);
  const item = namesake === undefined ? undefined : editedItem(place, namesake, sides[1]);
  const values = item === undefined ? shown : { ...shown, content: { ...shown.content, ...item } };

  return {
    document,
    path: path.join('.').replaceAll('.[', '['),
    change,
    ...withDigestedForm(values, place.keys, sides),
    place: settingId(document, steps),
  };
}

function describeSides(
  { document, keys, origins, isInPlainCommand = false }: SettingPath,
  change: ConfigDifference['change'],
  [from, to]: Sides,
): Pick<SettingDifference, 'from' | 'to' | 'content'> {
  const before = { document, keys, origin: origins.from, isInPlainCommand };
  const after = { document, keys, origin: origins.to, isInPlainCommand };

  const content = withoutUndefined({
    from: contentOf(before, from),
    to: contentOf(after, to),
    lines: changedLinesText(keys, from, to),
    variable: keys.at(-1) === 'environment' ? variableOf(to ?? from) : undefined,
  });

  return {
    from: change !== 'added' ? showValue(before, from) : undefined,
    to: change !== 'removed' ? showValue(after, to) : undefined,
    content: Object.keys(content).length > 0 ? content : undefined,
  };
}

/** Only a name such as `TS_ROUTES` is shown. Any other text before an equals sign may be the start of an encoded secret. */
function variableOf(entry: unknown): string | undefined {
  return typeof entry === 'string' ? /^[A-Z]+(?:_[A-Z]+)+(?==)/.exec(entry)?.[0] : undefined;
}

/** The setting's name for people: `ExtensionServiceConfig/tailscale environment TS_ROUTES`. */
export function shownName(difference: ConfigDifference): string {
  const variable = difference.content?.variable;

  return variable === undefined ? settingLabel(difference) : `${settingLabel(listOfEntry(difference))} ${variable}`;
}

/** Undefined if the summary says as much. */
function contentOf(place: ValuePlace, value: unknown): Shown | undefined {
  if (value === undefined || value === null || value === '') return undefined;

  const summary = showValue(place, value);
  if (typeof value === 'object' && !summary.startsWith('(')) return undefined;

  const content = showValue(place, value, 'content');
  return content === SECRET || content === summary ? undefined : content;
}

interface DocumentSide {
  readonly side: 'from' | 'to';
  readonly origin: Origin;
}

/**
 * What a whole document holds, if it comes or goes. A manifest may hold any Secret. Of the removed documents, only the firewall's are shown, since
 * another may hold a secret that left the file with it.
 */
function documentContent(
  document: string,
  value: unknown,
  { side, origin }: DocumentSide,
): Pick<ConfigDifference, 'content'> {
  const { apiVersion: _, kind, name: __, ...fields } = fieldsOf(withoutEmpty(value));
  if (typeof kind !== 'string' || 'manifest' in fields || Object.keys(fields).length === 0) return {};

  const isShown = mayShowDocument(kind) && (side === 'to' || FIREWALL.has(wholeDocument(document)));
  const whole = isShown ? { [side]: showValue({ document, keys: [], origin }, fields, 'content') } : undefined;
  if (!SUCCESSORS.some((successor) => successor.kind === document))
    return whole === undefined ? {} : { content: whole };

  const settings: { path: string; to?: string }[] = [];
  const root = { document, origins: { from: origin, to: origin }, path: [], keys: [], steps: [] };
  walk(root, [undefined, fields], (setting) => {
    const { path, to = SECRET } = withContentShown(setting);
    settings.push(side === 'from' ? { path } : { path, to: isShown ? to : SECRET });
    return false;
  });

  return { content: { ...whole, settings } };
}

/** The difference as people review it: with its content in place of the summaries. */
export function withContentShown<Difference extends ConfigDifference>(one: Difference): Difference {
  return {
    ...one,
    ...(one.content?.from !== undefined && { from: one.content?.from }),
    ...(one.content?.to !== undefined && { to: one.content?.to }),
  };
}

export function settingId(document: string, steps: readonly string[]): string {
  return JSON.stringify([document, ...steps]);
}

/** Splits a setting id into its document name and path segments. */
export function splitSettingId(place: string): readonly string[] {
  const steps: unknown = JSON.parse(place);
  return Array.isArray(steps) ? steps.map(String) : [];
}

function mayBeMap(value: unknown): boolean {
  return value === undefined || value === null || isRecord(value);
}
