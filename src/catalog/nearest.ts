/** Suggests the known word that the user probably meant, by edit distance. Suggestions are only displayed, never acted on. */

/**
 * The candidate closest to `word`, or undefined when none is close enough to be useful. Case and the separators `-`, `_`, ` ` do not count.
 * Of equally close candidates the first one wins.
 */
export function nearest(word: string, candidates: Iterable<string>): string | undefined {
  return nearestSeveral(word, candidates, 1)[0];
}

/** Up to `limit` useful candidates, closest first. */
export function nearestSeveral(word: string, candidates: Iterable<string>, limit: number): readonly string[] {
  const wanted = normalizeWord(word);
  if (wanted === '') return [];

  const scored: { candidate: string; distance: number }[] = [];
  for (const candidate of new Set(candidates)) {
    const distance = distanceTo(wanted, normalizeWord(candidate));
    if (distance !== undefined) scored.push({ candidate, distance });
  }

  return scored
    .toSorted((left, right) => left.distance - right.distance)
    .slice(0, limit)
    .map(({ candidate }) => candidate);
}

/** Finds a candidate exactly one typo away. Use it when the candidate list is incomplete, so that mere similarity proves nothing. */
export function oneTypoAway(word: string, candidates: Iterable<string>): string | undefined {
  return word.length < 5 ? undefined : [...candidates].find((candidate) => editDistance(word, candidate) === 1);
}

function normalizeWord(word: string): string {
  return word.toLowerCase().replaceAll(/[-_ ]/g, '');
}

/**
 * Scores a candidate (lower is closer), or returns undefined if it is too different. A prefix or suffix match (`iscsi` in `iscsi-tools`) ranks
 * after all misspellings.
 */
function distanceTo(wanted: string, candidate: string): number | undefined {
  const longer = Math.max(wanted.length, candidate.length);
  const limit = Math.max(1, Math.floor(longer / 3));
  const isPart = wanted.length >= 3 && (candidate.startsWith(wanted) || candidate.endsWith(wanted));
  if (!isPart && Math.abs(wanted.length - candidate.length) > limit) return undefined;

  const distance = editDistance(wanted, candidate);
  if (distance <= limit) return distance / longer;

  return isPart ? 1 + distance / longer : undefined;
}

/** Optimal string alignment: insertions, deletions, replacements and swaps of neighbours each cost one. Plain Levenshtein counts a swap twice. */
function editDistance(left: string, right: string): number {
  let beforeLast: readonly number[] = [];
  let last: readonly number[] = Array.from({ length: right.length + 1 }, (_, index) => index);

  for (let row = 1; row <= left.length; row += 1) {
    const current: number[] = [row];
    for (let column = 1; column <= right.length; column += 1) {
      const same = left[row - 1] === right[column - 1];
      let cost = Math.min(at(last, column) + 1, at(current, column - 1) + 1, at(last, column - 1) + (same ? 0 : 1));
      const swapped =
        row > 1 && column > 1 && left[row - 1] === right[column - 2] && left[row - 2] === right[column - 1];
      if (swapped) cost = Math.min(cost, at(beforeLast, column - 2) + 1);
      current.push(cost);
    }

    beforeLast = last;
    last = current;
  }

  return at(last, right.length);
}

function at(row: readonly number[], index: number): number {
  return row[index] ?? Number.POSITIVE_INFINITY;
}
