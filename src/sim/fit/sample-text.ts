/** Suggests texts for glob patterns and regular expressions. The caller tests them. */

const MAC = /^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/;

/** Texts that may match all the globs. `model` is the field's usual value: if it is a MAC address, so is every suggestion. */
export function textsMatching(globs: readonly string[], model: string): readonly string[] {
  const patterns = [...globs, combined(globs)];
  if (MAC.test(model)) return patterns.flatMap((pattern) => overlays(pattern, model)).filter((text) => MAC.test(text));
  return ['', ...'0123456789', 'x'].flatMap((filler) => patterns.map((pattern) => pattern.replaceAll('*', filler)));
}

/** One glob with the longest start, every middle part, and the longest end. */
function combined(globs: readonly string[]): string {
  const split = globs.map((pattern) => pattern.split('*')).filter((parts) => parts.length > 1);
  const longestAt = (index: number): string =>
    split.map((parts) => parts.at(index) ?? '').toSorted((left, right) => right.length - left.length)[0] ?? '';
  return [longestAt(0), ...split.flatMap((parts) => parts.slice(1, -1)), longestAt(-1)].join('*');
}

/** The ways to write the glob's fixed parts over a MAC address, with the colons in their places. */
function overlays(pattern: string, model: string): readonly string[] {
  const [head = '', ...rest] = pattern.split(/\*+/);
  const shapeOf = (text: string): string => text.replaceAll(/[^:]/g, '0');
  if (!shapeOf(model).startsWith(shapeOf(head))) return [];
  if (rest.length === 0) return head.length === model.length ? [head] : [];

  const found: string[] = [];
  for (let end = head.length; end <= model.length; end += 1) {
    const start = head + model.slice(head.length, end);
    found.push(...overlays(rest.join('*'), model.slice(end)).map((tail) => start + tail));
  }

  return found;
}

const TOKENS = /\\.|\[(?:\\.|[^\]])+\]|\(\?\w+\)|\((?:\?:)?|\{\d+(?:,\d*)?\}|\.\*|./g;

/** A glob for some of the texts that a regular expression matches: the first alternatives, with the fewest repetitions. */
export function globOfRegex(regex: string): string {
  const text = readGroup([...(regex.match(TOKENS) ?? [])]);
  return `*${text}*`.replace(/^\*\^/, '').replace(/\$\*$/, '');
}

/** Consumes the tokens up to the end of the group. */
function readGroup(tokens: string[]): string {
  const pieces: string[] = [];
  for (let token = tokens.shift(); token !== undefined && token !== ')'; token = tokens.shift()) {
    if (token === '|') {
      readGroup(tokens);
      break;
    }
    if (token === '(' || token === '(?:') pieces.push(readGroup(tokens));
    else if (token === '*' || token === '?') pieces.pop();
    else if (/^\{\d/.test(token))
      pieces.push((pieces.pop() ?? '').repeat(Math.min(Number.parseInt(token.slice(1), 10), 256)));
    else if (token !== '+' && !token.startsWith('(?')) pieces.push(textOfToken(token));
  }

  return pieces.join('');
}

const CLASS_SAMPLES: Readonly<Record<string, string>> = {
  '.*': '*',
  '.': 'a',
  '\\d': '0',
  '\\w': 'a',
  '\\S': 'a',
  '\\D': 'a',
  '\\s': ' ',
  '\\b': '',
};

function textOfToken(token: string): string {
  if (token.startsWith('[^')) return ['z', '9', '_'].find((one) => !token.includes(one)) ?? '';
  const first = /^\[(\\?.)/.exec(token)?.[1] ?? token;
  return CLASS_SAMPLES[first] ?? first.slice(-1);
}
