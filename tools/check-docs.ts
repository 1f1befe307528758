/**
 * Guides as scripts: the marked blocks of a page become one shell script, so that a guide that no longer works fails a test.
 * docs/development.md ("Guides") lists the marks.
 */

export interface ShellBlock {
  readonly kind: 'shell';
  readonly line: number;
  readonly text: string;
  /** The status of its last command. */
  readonly exit: number;
  readonly needs: readonly string[];
  /** Each of them is somewhere in its output. */
  readonly expected: readonly string[];
}

export interface FileBlock {
  readonly kind: 'file';
  readonly line: number;
  readonly name: string;
  readonly text: string;
}

/** What the page shows of the output of a shell block. */
export interface OutputBlock {
  readonly kind: 'output';
  readonly line: number;
  /** The line of the shell block. */
  readonly of: number;
  readonly text: string;
  /** `from`, `until`, `match`, `head` and `tail`: which lines an update takes. */
  readonly options: Readonly<Record<string, string>>;
}

export type GuideBlock = ShellBlock | FileBlock | OutputBlock;

const BLOCK = /^(?:```(?<info>[^\n`]*)\n(?<body>[\s\S]*?)^```|<!-- (?<mark>run|expect)\n(?<hidden>[\s\S]*?)^-->)/gm;

export function readGuide(markdown: string): readonly GuideBlock[] {
  const blocks: GuideBlock[] = [];
  for (const { index, groups = {} } of markdown.matchAll(BLOCK)) {
    const line = markdown.slice(0, index).split('\n').length;
    const text = groups['body'] ?? groups['hidden'] ?? '';
    const options = optionsOf(groups['mark'] ?? groups['info'] ?? '');
    const name = options['file'];

    if (name !== undefined) blocks.push({ kind: 'file', line, name, text });
    else if ('run' in options) blocks.push(shellBlock(options, line, text));
    else if ('output' in options)
      blocks.push({ kind: 'output', line, of: lastShell(blocks, line).line, text, options });
    else if ('expect' in options) {
      const shell = lastShell(blocks, line);
      blocks[blocks.indexOf(shell)] = { ...shell, expected: [...shell.expected, ...text.trimEnd().split('\n')] };
    }
  }

  return blocks;
}

/**
 * Exits 0 when the last command of every block exited as the block says, and those before it with 0 or 2 (changes pending). Before each block it prints
 * `@@ LINE` on a line of its own.
 */
export function renderScript(blocks: readonly GuideBlock[]): string {
  const parts = blocks.map((block, index) => {
    if (block.kind === 'output') return '';
    if (block.kind === 'file') return `cat >'${block.name}' <<'END_OF_${index}'\n${block.text}END_OF_${index}\n`;

    const { line, text, exit } = block;
    return `echo '@@ ${line}'; failures=0
{
${text}}
status=$?; [ $status -eq ${exit} ] || { echo "line ${line}: ended with $status, not ${exit}"; exit 1; }
[ $failures -le ${exit === 0 || exit === 2 ? 0 : 1} ] || { echo "line ${line}: a command failed"; exit 1; }
`;
  });
  return `exec 2>&1
trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
trap '[ $? -eq 2 ] || failures=$((failures + 1))' ERR
${parts.join('')}`;
}

/** The lines that the guide expects or shows, and that the script did not print. Times, dates and random ids may differ. */
export function missingIn(blocks: readonly GuideBlock[], output: string): readonly string[] {
  return blocks.flatMap((block) => missingOf(block, output).map((text) => `line ${block.line}: "${text}"`));
}

/** The page with real output in each `output` block. A block that differs only in times, dates and random ids stays as it is. */
export function updateGuide(markdown: string, output: string): string {
  const lines = markdown.split('\n');
  for (const block of readGuide(markdown).toReversed()) {
    if (block.kind !== 'output') continue;
    const real = excerpt(printedBy(block.of, output), block);
    if (masked(real.join('\n')) !== masked(block.text))
      lines.splice(block.line, block.text.split('\n').length - 1, ...real);
  }

  return lines.join('\n');
}

export function programsOf(blocks: readonly GuideBlock[]): readonly string[] {
  return [...new Set(blocks.flatMap((block) => (block.kind === 'shell' ? block.needs : [])))];
}

function missingOf(block: GuideBlock, output: string): readonly string[] {
  if (block.kind === 'file') return [];
  if (block.kind === 'shell') return block.expected.filter((text) => !printedBy(block.line, output).includes(text));
  if (block.text.trim() === '') return ['(empty: run `npm run docs:update`)'];
  const printed = masked(printedBy(block.of, output));
  return block.text.split('\n').filter((text) => text !== CUT && !printed.includes(masked(text)));
}

function printedBy(line: number, output: string): string {
  return (output.split(`@@ ${line}\n`)[1] ?? '').split(/@@ \d+\n/)[0] ?? '';
}

const CUT = '…';

function excerpt(printed: string, { line, options }: OutputBlock): readonly string[] {
  const { from = '', until, match = '', head = Infinity, tail = Infinity } = options;
  const all = printed.trimEnd().split('\n');
  const start = all.findIndex((text) => text !== '' && new RegExp(from).test(text));
  const end = all.findIndex((text, index) => index > start && until !== undefined && new RegExp(until).test(text));
  const chosen = (start < 0 ? [] : all.slice(start, end < 0 ? undefined : end))
    .filter((text) => new RegExp(match).test(text))
    .slice(-Number(tail));
  const shown = chosen
    .slice(0, Number(head))
    .join('\n')
    .replace(/^\n+|\s+$/g, '');
  if (shown === '') throw new Error(`line ${line}: its options select nothing of:\n${printed}`);

  return [...shown.split('\n').map((text) => text.trimEnd()), ...(chosen.length > Number(head) ? [CUT] : [])];
}

/** What differs from run to run: dates, clock times, durations, local ports, keys and hashes. */
const VOLATILE = [
  /\d{4}-?\d\d-?\d\d(?:[T -]?\d\d[:-]?\d\d(?:[:-]?\d\d)?(?:\.\d+)?Z?)?/g,
  /\b\d+:\d\d(?::\d\d)?\b/g,
  /\b(?:\d+(?:\.\d+)? ?(?:ms|seconds?|s|minutes?|min|m|hours?|h)(?![a-z]) ?)+/g,
  /127\.0\.0\.1:\d+/g,
  /\bage1\w+|\b[0-9a-f]{12,}\b/g,
];

function masked(text: string): string {
  let result = text;
  for (const pattern of VOLATILE) result = result.replace(pattern, '#');
  return result.replace(/\s+/g, '');
}

function shellBlock(options: Readonly<Record<string, string>>, line: number, text: string): ShellBlock {
  const { exit = 0, needs } = options;
  return { kind: 'shell', line, text, exit: Number(exit), needs: needs?.split(',') ?? [], expected: [] };
}

function lastShell(blocks: readonly GuideBlock[], line: number): ShellBlock {
  const last = blocks.findLast((block) => block.kind !== 'output');
  if (last?.kind !== 'shell') throw new Error(`line ${line}: no command comes before this output`);
  return last;
}

/** `word`, `key=value` and `key="value with spaces"`. */
function optionsOf(info: string): Readonly<Record<string, string>> {
  const words = [...info.matchAll(/([\w-]+)(?:=(?:"([^"]*)"|(\S*)))?/g)];
  return Object.fromEntries(words.map(([, key, quoted, bare]) => [key, quoted ?? bare ?? '']));
}
