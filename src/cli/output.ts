/** The exits of the command line. Each redacts what it writes, and lint forbids other ways out. Data goes to stdout, and messages go to stderr. */
import { createColours, type Colours } from './terminal/colours.ts';
import { hasColour, type IchorContext, type OutputStream } from './context.ts';
import { safeJson, safeText } from './terminal/safe-text.ts';
import { wrapText } from './terminal/wrap.ts';
import { resolve } from 'node:path';
import { defaultFile } from '../app/project/default-file.ts';
import { withClusterNamed, withWorldNamed } from '../app/views/cluster-commands.ts';
import { replaceFile } from '../base/written-file.ts';

export type Output = Pick<IchorContext, 'process' | 'redactor'>;

/** Colours for text on stderr; plain text when it is not a terminal. */
export function stderrColours(context: IchorContext): Colours {
  return createColours(hasColour(context, context.process.stderr));
}

/** Colours for what is written to stdout. */
export function stdoutColours(context: IchorContext): Colours {
  return createColours(hasColour(context, context.process.stdout));
}

export function say(context: IchorContext, text: string): void {
  const { stderr } = context.process;
  stderr.write(wrapFor(stderr, lineFor(context, stderr, forCluster(context, text))));
}

/** Prints text, word-wrapped on a terminal. Use `print` for output that may be copied into a file. */
export function printProse(context: IchorContext, text: string): void {
  const { stdout } = context.process;
  stdout.write(wrapFor(stdout, lineFor(context, stdout, forCluster(context, text))));
}

/** Names the cluster in the commands of a message. A command that has read several cluster files names each one itself. */
export function forCluster(
  { clusterFiles, cwd = '.', world }: Partial<Pick<IchorContext, 'clusterFiles' | 'cwd' | 'world'>>,
  text: string,
): string {
  const [file, ...others] = clusterFiles ?? [];
  if (file === undefined || others.length > 0) return withWorldNamed(text, world);

  const named = resolve(cwd, file) === resolve(cwd, defaultFile(cwd)) ? undefined : file;

  return withWorldNamed(withClusterNamed(text, named), world);
}

/** The terminal's width, or undefined if the stream is not a terminal. */
export function columnsOf({ isTTY, columns }: OutputStream): number | undefined {
  return isTTY === true ? columns || 80 : undefined;
}

function wrapFor({ isTTY, columns }: OutputStream, text: string): string {
  return isTTY === true ? wrapText(text, columns) : text;
}

export function print(context: IchorContext, text: string): void {
  const { stdout } = context.process;
  stdout.write(lineFor(context, stdout, text));
}

/** Returns the file that a flag names. Returns undefined, meaning stdout, if the flag is absent or `-`. */
export function namedFileOf(path: string | undefined): string | undefined {
  return path === '-' ? undefined : path;
}

/** Prints a line from a machine, escaping all control sequences including colours. */
export function printMachineText(context: IchorContext, line: string): void {
  context.process.stdout.write(safeText(`${context.redactor.redact(line)}\n`, false));
}

/** One JSON document, with BigInt (etcd ids, byte sizes) as decimal strings. Every document carries its version `v`. */
export function printJson(context: IchorContext, value: object): void {
  context.process.stdout.write(`${safeJson(jsonText(context, { v: 1, ...value }, 2))}\n`);
}

/** Prints a JSON document on a single line. */
export function printJsonLine(context: Output, value: object): void {
  printJsonLines(context, [{ v: 1, ...value }]);
}

/** Prints a line for each value, in one write. It adds no version. */
export function printJsonLines(context: Output, values: readonly object[]): void {
  if (values.length > 0)
    context.process.stdout.write(values.map((value) => `${safeJson(jsonText(context, value))}\n`).join(''));
}

/** Saves a plan, an observation or a report. People pass these on, so they hold a digest in place of each value that is only for the screen. */
export function writeJsonFile(context: IchorContext, file: string, value: object): Promise<void> {
  const text = JSON.stringify(context.redactor.redactForStorage(value), jsonValue, 2);

  return replaceFile(resolve(context.cwd, file), `${text}\n`);
}

/** Replaces the last `count` lines on stderr. It writes once, so that the screen does not flicker. */
export function redrawLines(context: IchorContext, count: number, lines: readonly string[]): void {
  const { stderr } = context.process;
  const erase = count === 0 ? '' : `\u001b[${count}F\u001b[J`;
  const text = lines.map((line) => lineFor(context, stderr, line)).join('');
  if (count + lines.length > 0) stderr.write(erase + text);
}

export function clearScreen({ process: { stdout } }: IchorContext): void {
  if (stdout.isTTY === true) stdout.write('\u001b[H\u001b[2J');
}

function lineFor(context: IchorContext, stream: OutputStream, text: string): string {
  return safeText(context.redactor.redact(text.endsWith('\n') ? text : `${text}\n`), hasColour(context, stream));
}

function jsonText({ redactor }: Output, value: object, indent?: number): string {
  return JSON.stringify(redactor.redactJson(value), jsonValue, indent);
}

export function jsonValue(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (value instanceof Map) return Object.fromEntries(value);
  return value;
}
