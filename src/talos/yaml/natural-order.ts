/** The natural sort order that Go's YAML library uses for map keys: a9 before a10, and letters after everything else. */

const PLAIN_WORD = /^[a-zA-Z]*$/;

export function compareNatural(left: string, right: string): number {
  if (left === right) return 0;
  if (PLAIN_WORD.test(left) && PLAIN_WORD.test(right)) return left < right ? -1 : 1;
  return isLess([...left], [...right]) ? -1 : 1;
}

function isLess(left: readonly string[], right: readonly string[]): boolean {
  let isAfterDigit = false;
  const shorter = Math.min(left.length, right.length);

  for (let index = 0; index < shorter; index += 1) {
    const a = left[index] ?? '';
    const b = right[index] ?? '';
    if (a === b) {
      isAfterDigit = isDigit(a);
      continue;
    }

    const isLetterA = isLetter(a);
    const isLetterB = isLetter(b);
    if (isLetterA && isLetterB) return codeOf(a) < codeOf(b);
    if (isLetterA || isLetterB) return isAfterDigit ? isLetterA : isLetterB;

    return isLessNumber(left, right, index);
  }

  return left.length < right.length;
}

/** Compares the digit runs at the first difference: by value, then by length. */
function isLessNumber(left: readonly string[], right: readonly string[], index: number): boolean {
  const lead = (left[index] === '0' || right[index] === '0') && hasDigitBefore(left, index) ? 1n : 0n;
  const a = runFrom(left, index, lead);
  const b = runFrom(right, index, lead);
  if (a.value !== b.value) return a.value < b.value;
  if (a.end !== b.end) return a.end < b.end;
  return codeOf(left[index] ?? '') < codeOf(right[index] ?? '');
}

/** True if the digit run before `index` has a non-zero digit. */
function hasDigitBefore(text: readonly string[], index: number): boolean {
  for (let at = index - 1; at >= 0 && isDigit(text[at] ?? ''); at -= 1) {
    if (text[at] !== '0') return true;
  }
  return false;
}

function runFrom(
  text: readonly string[],
  start: number,
  lead: bigint,
): { readonly value: bigint; readonly end: number } {
  let value = lead;
  let end = start;

  while (end < text.length && isDigit(text[end] ?? '')) {
    value = value * 10n + BigInt(codeOf(text[end] ?? '') - 0x30);
    end += 1;
  }

  return { value, end };
}

function isDigit(character: string): boolean {
  return /^\p{Nd}$/u.test(character);
}

function isLetter(character: string): boolean {
  return /^\p{L}$/u.test(character);
}

function codeOf(character: string): number {
  return character.codePointAt(0) ?? 0;
}
