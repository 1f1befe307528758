/**
 * The rules for every screen of a plan or a run. Errors come first, then the plan, then its notes. Nothing is said twice or refers to another
 * line. A refusal ends with what to do, a ✓ line has one result, a run has one "Next:", and each printed command parses.
 */
import { stripVTControlCharacters } from 'node:util';
import { printedCommands, whyUnparsed } from './printed-commands.ts';

/** So many words in a row are a repeated statement, and no mere phrase. */
const REPEAT_WORDS = 8;

const PLAN_TITLE = /^Plan for \S+: /;
/** The first line of a plan without steps. */
const EMPTY_PLAN =
  /^(Nothing (to do|is planned)|No step is planned|Not changed on|Not in effect on|Waiting for your consent|Waits for its)/;
const NOTE = /^(Notes$|(\S+:\d+:\d+: )?(warning|notice): |[✗!] )/;
const ERROR = /^( {2}- )?(\S+:\d+:\d+: )?error: .*/;
const ENDING = /^(done|not done|changes pending): /;
const REFUSED = /^not done: (Ichor refused|an error keeps|the plan needs your consent)/;
const ADVICE = /^( {2}hint: |Next:|What to do$)/;
const POINTER = /\bsee (above|below|the (findings?|errors?|notes?|message))\b|\b(notes|findings|plan above) says?\b/i;
const ESCAPE = '\u001B';
/** Erases so many lines. */
const REDRAW = new RegExp(`${ESCAPE}\\[(\\d+)F${ESCAPE}\\[J`);
const TIME = /^\[[ \d]+(min|s|h)[ \w]*\] (\d+\/\d+ steps; )?/;

export interface Screen {
  /** All that one command has printed. */
  readonly text: string;
  /** It was printed in a terminal, so an indented line may continue the one above. */
  readonly isWrapped?: boolean;
}

/** Returns one sentence for each broken rule. */
export async function screenFaults({ text, isWrapped = false }: Screen): Promise<readonly string[]> {
  const lines = finalLines(text);
  const statements = statementsOf(lines, isWrapped);
  const hasPlan = lines.some((line) => PLAN_TITLE.test(line) || EMPTY_PLAN.test(line));

  const unparsed = await Promise.all(
    [...new Set(statements.flatMap(({ text: one }) => printedCommands(one)))].map(async (command) => {
      const why = await whyUnparsed(command);
      return why === undefined ? [] : `\`${command}\` does not parse: ${why}`;
    }),
  );

  const isOfRun = hasPlan || lines.some((line) => ENDING.test(line) || line === 'What to do');

  return [
    ...(hasPlan ? notesAbovePlan(lines) : []),
    ...(hasPlan || lines.some((line) => REFUSED.test(line)) ? byPlan(statements).flatMap(repeatsIn) : []),
    ...(isOfRun ? [...refusalFaults(lines), ...resultFaults(lines), ...extraNextLines(lines)] : []),
    ...statements.flatMap((statement) => (POINTER.test(statement.text) ? `points elsewhere: ${statement.text}` : [])),
    ...unparsed.flat(),
  ];
}

/** The lines that stay on a terminal after its live board has been redrawn. */
function finalLines(text: string): readonly string[] {
  const lines: string[] = [];
  for (const [index, part] of text.replaceAll('\r', '').split(REDRAW).entries()) {
    if (index % 2 === 1) lines.splice(-Number(part));
    else if (part !== '') lines.push(...stripVTControlCharacters(part).replace(/\n$/, '').split('\n'));
  }

  return lines;
}

function notesAbovePlan(lines: readonly string[]): readonly string[] {
  const start = lines.findIndex((line) => PLAN_TITLE.test(line) || EMPTY_PLAN.test(line));

  return lines.slice(0, start).flatMap((line) => (NOTE.test(line) ? `above the plan: ${line}` : []));
}

function refusalFaults(lines: readonly string[]): readonly string[] {
  // An error is never one of the notes, and a consent is never asked for above the reason for a refusal.
  const buried = lines.filter((line) => ERROR.test(line) && line.startsWith('  - '));
  const hasRun = lines.some((line) => TIME.test(line) || /^\d+\/\d+ steps, /.test(line));
  const firstError = lines.findIndex((line) => ERROR.test(line));
  const isRefusedPlan = lines.some((line) => line.startsWith('not done: Ichor refused') || line === 'What to do');
  const early = (hasRun || !isRefusedPlan ? [] : lines.slice(0, Math.max(0, firstError))).filter(
    (line) => PLAN_TITLE.test(line) || /^(Waiting for|Needs) your consent/.test(line),
  );

  const ending = lines.findLastIndex((line) => REFUSED.test(line));
  const lacksAdvice = ending >= 0 && !lines.slice(ending).some((line) => ADVICE.test(line));

  return [
    ...buried.map((line) => `an error among the notes: ${line}`),
    ...early.map((line) => `above the reason for the refusal: ${line}`),
    ...(lacksAdvice ? [`does not say what to do: ${lines[ending]}`] : []),
  ];
}

/** Looks at the ✓ lines of steps, in the log and on the board. Their node is followed by two spaces. */
function resultFaults(lines: readonly string[]): readonly string[] {
  return lines.flatMap((line) => (/^✓ .*? {2}.*; /.test(line.replace(TIME, '')) ? `several results: ${line}` : []));
}

function extraNextLines(lines: readonly string[]): readonly string[] {
  const marks = lines.filter((line) => ENDING.test(line) || line.startsWith('Next:'));

  return marks.flatMap((line, index) =>
    line.startsWith('Next:') && marks[index - 1]?.startsWith('Next:') === true ? `a second "Next:": ${line}` : [],
  );
}

interface Statement {
  readonly text: string;
  /** The nodes and objects that it names, or that the row above it does. */
  readonly subjects: ReadonlySet<string>;
}

function statementsOf(lines: readonly string[], isWrapped: boolean): readonly Statement[] {
  const statements: Statement[] = [];
  let above: readonly string[] = [];

  for (const line of lines) {
    const text = line.replace(TIME, '').trim();
    const last = statements.at(-1);
    const isIndented = /^ {4}/.test(line);
    if (!isIndented) above = namesIn(text);

    const subjects = new Set([...above, ...namesIn(text)]);
    const continues = isWrapped && last !== undefined && (isIndented || /^ {2}[a-z`(](?!.* {2})/.test(line));

    if (continues)
      statements.splice(-1, 1, { text: `${last.text} ${text}`, subjects: new Set([...last.subjects, ...subjects]) });
    else statements.push({ text, subjects });
  }

  return statements;
}

/** A run that shows another plan, such as that of its next stage, begins anew. */
function byPlan(statements: readonly Statement[]): readonly (readonly Statement[])[] {
  const starts = statements.flatMap(({ text }, index) => (index === 0 || PLAN_TITLE.test(text) ? index : []));

  return starts.map((start, index) => statements.slice(start, starts[index + 1]));
}

/** Two statements are about the same thing if one of them names nothing that the other does not. */
function repeatsIn(statements: readonly Statement[]): readonly string[] {
  const isWithin = (one: Statement, other: Statement): boolean =>
    [...one.subjects].every((name) => other.subjects.has(name));
  const seen = new Map<string, Statement[]>();

  return statements.flatMap((statement) => {
    // Each task for the user is a new one, whatever its words.
    const runs = statement.text.includes('by hand: ') ? [] : wordRuns(statement.text);
    const earlier = runs
      .flatMap((run) => seen.get(run) ?? [])
      .find((other) => isWithin(statement, other) || isWithin(other, statement));
    for (const run of runs) seen.set(run, [...(seen.get(run) ?? []), statement]);

    return earlier === undefined ? [] : `said twice:\n  ${earlier.text}\n  ${statement.text}`;
  });
}

function wordRuns(text: string): readonly string[] {
  const words = wordsOf(text);

  return words.slice(REPEAT_WORDS - 1).map((_, index) => words.slice(index, index + REPEAT_WORDS).join(' '));
}

function wordsOf(text: string): readonly string[] {
  // The process, computer and id of a run are its one name.
  return (
    text
      .toLowerCase()
      .replaceAll(/\(process [^)]*\)/g, 'run')
      .match(/\w(?:[\w./:'’-]*\w)?/g) ?? []
  );
}

/** Nodes, pods, paths, settings and versions have a dash, a dot or a slash in their names. A rule's id names no object. */
function namesIn(text: string): readonly string[] {
  return wordsOf(text.replaceAll(/\[[a-z-]+\]|`[^`]*`/g, '')).filter((word) => /[./-]/.test(word));
}
