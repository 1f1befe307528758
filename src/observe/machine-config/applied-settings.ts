/**
 * Records which settings the cluster file had for each node when it was last applied. A setting that was taken out of the file since can then be
 * told from one that somebody has made on the node. Only keyed digests are kept: nobody can read a config from them.
 */
import type { Digest } from './digest.ts';

/** Digests of places, by node. */
export type AppliedSettings = ReadonlyMap<string, ReadonlySet<string>>;

export interface AppliedRecord {
  /** The settings of the file. */
  readonly applied: AppliedSettings;
  /**
   * What else the node had when the file was first applied to it: another tool, or a person, had made that before. What is on the node and in
   * neither list was made there since.
   */
  readonly found: AppliedSettings;
}

/** Digits kept of a digest: enough to tell hundreds of settings apart, and few enough for a thousand nodes in one object. */
export const MARK_DIGITS = 8;
/** No node can have such names. */
const KEYS = { applied: { all: '_all', node: '' }, found: { all: '_found', node: '_found.' } } as const;

export function markOf(digest: Digest, place: string): string {
  return digest(place).slice(0, MARK_DIGITS);
}

/** As data of a ConfigMap. */
export function writeApplied({ applied, found }: AppliedRecord): Readonly<Record<string, string>> {
  return { ...written(applied, KEYS.applied), ...(found.size === 0 ? {} : written(found, KEYS.found)) };
}

export function readApplied(data: Readonly<Record<string, string>>): AppliedRecord {
  const isOfFound = (key: string): boolean => key === KEYS.found.all || key.startsWith(KEYS.found.node);
  const entries = Object.entries(data);
  return {
    applied: readFrom(new Map(entries.filter(([key]) => !isOfFound(key))), KEYS.applied),
    found: readFrom(new Map(entries.filter(([key]) => isOfFound(key))), KEYS.found),
  };
}

interface Keys {
  /** Of what all nodes have: it is written once. */
  readonly all: string;
  /** Before a node's name. */
  readonly node: string;
}

function written(settings: AppliedSettings, keys: Keys): Readonly<Record<string, string>> {
  const [first = new Set<string>(), ...others] = settings.values();
  const common = [...first].filter((mark) => others.every((marks) => marks.has(mark)));
  const shared = new Set(common);
  const own = [...settings].map(([node, marks]) => [
    `${keys.node}${node}`,
    joined([...marks].filter((mark) => !shared.has(mark))),
  ]);
  return Object.fromEntries([[keys.all, joined(common)], ...own]);
}

function readFrom(data: ReadonlyMap<string, string>, keys: Keys): AppliedSettings {
  const common = marksIn(data.get(keys.all) ?? '');
  return new Map(
    [...data]
      .filter(([key]) => key !== keys.all)
      .map(([key, text]) => [key.slice(keys.node.length), new Set([...common, ...marksIn(text)])]),
  );
}

function joined(marks: readonly string[]): string {
  return marks.toSorted().join('');
}

function marksIn(text: string): readonly string[] {
  return text.match(new RegExp(`[0-9a-f]{${MARK_DIGITS}}`, 'g')) ?? [];
}
