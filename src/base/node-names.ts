/** Formats lists of node names compactly. */

/** The minimum number of names that are collapsed into a range such as `w-[1-3]`. */
const MIN_RANGE_LENGTH = 3;
const SHORT_LIST = 22;
const MAX_WORDS = 6;

/**
 * Returns `cp-2 cp-3 cp-1`, `w-[1-40,42]`, or `all 5 nodes` if the count equals `total`. A short list keeps its order, which may be the
 * rollout order.
 */
export function nodeNames(names: readonly string[], total?: number): string {
  const { words, more } = shortened(names, total);
  return more === 0 ? words.join(' ') : `${words.join(' ')} and ${more} more`;
}

/** As `nodeNames`, for a sentence: `cp-2, cp-3 and cp-1`. */
export function nodesInProse(names: readonly string[], total?: number): string {
  const { words, more } = shortened(names, total);
  return joinWithAnd(more === 0 ? words : [...words, `${more} more`]);
}

export function joinWithAnd(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}

function shortened(names: readonly string[], total?: number): { words: readonly string[]; more: number } {
  if (names.length === total && total > MIN_RANGE_LENGTH) return { words: [`all ${total} nodes`], more: 0 };
  if (names.join(' ').length <= SHORT_LIST) return { words: names, more: 0 };

  const words = [...groupBy(names, (name) => NUMBERED.exec(name)?.[1] ?? `${name} `)].flatMap(([prefix, group]) =>
    group.length < MIN_RANGE_LENGTH ? group : `${prefix}[${ranges(group.map((name) => name.slice(prefix.length)))}]`,
  );
  if (words.length <= MAX_WORDS) return { words, more: 0 };

  return { words: names.slice(0, MIN_RANGE_LENGTH), more: names.length - MIN_RANGE_LENGTH };
}

const NUMBERED = /^(.*\D)\d{1,9}$/;

function ranges(numbers: readonly string[]): string {
  const runs: string[][] = [];
  for (const number of numbers.toSorted((left, right) => Number(left) - Number(right))) {
    const run = runs.at(-1);
    if (run !== undefined && Number(run.at(-1)) + 1 === Number(number)) run.push(number);
    else runs.push([number]);
  }

  return runs.map((run) => (run.length === 1 ? run[0] : `${run[0]}-${run.at(-1)}`)).join(',');
}

/** The groups, and the items in each, keep the order of `items`. */
export function groupBy<T, Key>(items: Iterable<T>, keyOf: (item: T) => Key): ReadonlyMap<Key, readonly [T, ...T[]]> {
  // The type says what that of `Map.groupBy` does not: no group is empty.
  return Map.groupBy(items, (item) => keyOf(item)) as Map<Key, [T, ...T[]]>;
}

/** Replaces a node's name only as a whole word, so that the name `a` does not match inside "ready". */
export function replaceNodeName(text: string, name: string, replacement: string): string {
  return text.replaceAll(/[\w-]+(?:\.[\w-]+)*/g, (word) => (word === name ? replacement : word));
}
