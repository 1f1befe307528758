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
  if (names.length === total && total > MIN_RANGE_LENGTH) return `all ${total} nodes`;

  const plain = names.join(' ');
  if (plain.length <= SHORT_LIST) return plain;

  const words = [...groupBy(names, (name) => NUMBERED.exec(name)?.[1] ?? `${name} `)].flatMap(([prefix, group]) =>
    group.length < MIN_RANGE_LENGTH ? group : `${prefix}[${ranges(group.map((name) => name.slice(prefix.length)))}]`,
  );
  if (words.length <= MAX_WORDS) return words.join(' ');

  return `${names.slice(0, MIN_RANGE_LENGTH).join(' ')} and ${names.length - MIN_RANGE_LENGTH} more`;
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
  const groups = new Map<Key, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }

  return groups;
}

/** Replaces a node's name only as a whole word, so that the name `a` does not match inside "ready". */
export function replaceNodeName(text: string, name: string, replacement: string): string {
  return text.replaceAll(/[\w-]+(?:\.[\w-]+)*/g, (word) => (word === name ? replacement : word));
}
