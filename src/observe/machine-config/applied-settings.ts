/**
 * Records which settings the cluster file had for each node at the last apply. This distinguishes a setting removed from the file from one
 * added on the node. Only keyed digests are stored, so the record reveals no config.
 */
import { settingId, splitSettingId } from './diff.ts';
import type { Digest } from './digest.ts';

/** Digests of setting paths, keyed by node. */
export type AppliedSettings = ReadonlyMap<string, ReadonlySet<string>>;

export interface AppliedRecord {
  /** The settings of the file. */
  readonly applied: AppliedSettings;
  /** Other settings that the node had at the first apply, from another tool or a person. A setting in neither list was added on the node later. */
  readonly found: AppliedSettings;
  /** Settings of the file that no run has seen on the node yet. `applied` lists them as soon as a run is about to send them. */
  readonly unconfirmed?: AppliedSettings;
  /** The entries of `applied-values.ts`. Ichor up to 0.6.0 drops them when it writes the record. */
  readonly values?: AppliedSettings;
  /** `applied` of the nodes that have left the file, and may return without a wipe. Ichor up to 0.7.0 drops them. */
  readonly departed?: AppliedSettings;
}

/** The length of a truncated digest: long enough to distinguish hundreds of settings, short enough to fit a thousand nodes in one object. */
export const MARK_DIGITS = 8;
/** The underscore prefix keeps these keys apart from node names. */
const KEYS = {
  applied: { all: '_all', node: '' },
  found: { all: '_found', node: '_found.' },
  unconfirmed: { all: '_unconfirmed', node: '_unconfirmed.' },
  values: { all: '_values', node: '_values.', digits: 2 * MARK_DIGITS },
  departed: { all: '_departed', node: '_departed.' },
} as const;

export function markOf(digest: Digest, place: string): string {
  return digest(place).slice(0, MARK_DIGITS);
}

/** The ids of a setting and of all that contains it, since one difference may stand for a whole list or document. */
export function enclosingIds(id: string): readonly string[] {
  const [document = '', ...steps] = splitSettingId(id);
  return Array.from({ length: steps.length + 1 }, (_, length) => settingId(document, steps.slice(0, length)));
}

/** Serialises the record as ConfigMap data. */
export function writeApplied({
  applied,
  found,
  unconfirmed = new Map(),
  values = new Map(),
  departed = new Map(),
}: AppliedRecord): Readonly<Record<string, string>> {
  return {
    ...serializeSettings(applied, KEYS.applied),
    ...(found.size === 0 ? {} : serializeSettings(found, KEYS.found)),
    ...(unconfirmed.size === 0 ? {} : serializeSettings(unconfirmed, KEYS.unconfirmed)),
    ...(values.size === 0 ? {} : serializeSettings(values, KEYS.values)),
    ...(departed.size === 0 ? {} : serializeSettings(departed, KEYS.departed)),
  };
}

export function readApplied(data: Readonly<Record<string, string>>): AppliedRecord {
  const listOf = (keys: Keys): AppliedSettings =>
    parseSettings(new Map(Object.entries(data).filter(([key]) => keysOf(key) === keys)), keys);
  const unconfirmed = listOf(KEYS.unconfirmed);
  const values = listOf(KEYS.values);
  const departed = listOf(KEYS.departed);

  return {
    applied: listOf(KEYS.applied),
    found: listOf(KEYS.found),
    unconfirmed: unconfirmed.size > 0 ? unconfirmed : undefined,
    values: values.size > 0 ? values : undefined,
    departed: departed.size > 0 ? departed : undefined,
  };
}

/** The settings of the file that the node is known to have had. */
export function confirmedMarks(record: AppliedRecord | undefined, node: string): ReadonlySet<string> {
  const unconfirmed = record?.unconfirmed?.get(node);
  return new Set([...(record?.applied.get(node) ?? [])].filter((mark) => unconfirmed?.has(mark) !== true));
}

function keysOf(key: string): Keys {
  return (
    [KEYS.found, KEYS.unconfirmed, KEYS.values, KEYS.departed].find(
      ({ all, node }) => key === all || key.startsWith(node),
    ) ?? KEYS.applied
  );
}

interface Keys {
  /** The key for settings that all nodes share, which are stored once. */
  readonly all: string;
  /** The key prefix before a node's name. */
  readonly node: string;
  readonly digits?: number;
}

function serializeSettings(settings: AppliedSettings, keys: Keys): Readonly<Record<string, string>> {
  const [first = new Set<string>(), ...others] = settings.values();
  const common = [...first].filter((mark) => others.every((marks) => marks.has(mark)));
  const shared = new Set(common);
  const own = [...settings].map(([node, marks]) => [
    `${keys.node}${node}`,
    joinMarks([...marks].filter((mark) => !shared.has(mark))),
  ]);

  return Object.fromEntries([[keys.all, joinMarks(common)], ...own]);
}

function parseSettings(data: ReadonlyMap<string, string>, keys: Keys): AppliedSettings {
  const common = marksIn(data.get(keys.all) ?? '', keys);
  return new Map(
    [...data]
      .filter(([key]) => key !== keys.all)
      .map(([key, text]) => [key.slice(keys.node.length), new Set([...common, ...marksIn(text, keys)])]),
  );
}

function joinMarks(marks: readonly string[]): string {
  return marks.toSorted().join('');
}

function marksIn(text: string, { digits = MARK_DIGITS }: Keys): readonly string[] {
  return text.match(new RegExp(`[0-9a-f]{${digits}}`, 'g')) ?? [];
}
