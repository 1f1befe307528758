/** Output helpers. Data goes to stdout, and messages go to stderr. */
import pc from 'picocolors';
import { hasColour, type IchorContext, type OutputStream } from './context.ts';
import { safeJson, safeText } from './terminal/safe-text.ts';
import { wrapText } from './terminal/wrap.ts';

export type Colours = ReturnType<typeof pc.createColors>;

/** Colours for text on stderr; plain text when it is not a terminal. */
export function stderrColours(context: IchorContext): Colours {
  return pc.createColors(hasColour(context, context.process.stderr));
}

/** Colours for what is written to stdout. */
export function stdoutColours(context: IchorContext): Colours {
  return pc.createColors(hasColour(context, context.process.stdout));
}

export function say(context: IchorContext, text: string): void {
  const { stderr } = context.process;
  stderr.write(wrapFor(stderr, safeText(text.endsWith('\n') ? text : `${text}\n`, hasColour(context, stderr))));
}

/** Prints text, word-wrapped on a terminal. Use `print` for output that may be copied into a file. */
export function printProse(context: IchorContext, text: string): void {
  const { stdout } = context.process;
  stdout.write(wrapFor(stdout, safeText(text.endsWith('\n') ? text : `${text}\n`, hasColour(context, stdout))));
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
  stdout.write(safeText(text.endsWith('\n') ? text : `${text}\n`, hasColour(context, stdout)));
}

/** Returns the file that a flag names. Returns undefined, meaning stdout, if the flag is absent or `-`. */
export function namedFileOf(path: string | undefined): string | undefined {
  return path === '-' ? undefined : path;
}

/** Prints a line from a machine, escaping all control sequences including colours. */
export function printMachineText(context: IchorContext, line: string): void {
  context.process.stdout.write(safeText(`${line}\n`, false));
}

/** One JSON document, with BigInt (etcd ids, byte sizes) as decimal strings. Every document carries its version `v`. */
export function printJson(context: IchorContext, value: object): void {
  context.process.stdout.write(`${safeJson(JSON.stringify({ v: 1, ...value }, jsonValue, 2))}\n`);
}

/** Prints a JSON document on a single line. */
export function printJsonLine(context: IchorContext, value: object): void {
  context.process.stdout.write(`${safeJson(JSON.stringify({ v: 1, ...value }, jsonValue))}\n`);
}

export function jsonValue(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (value instanceof Map) return Object.fromEntries(value);
  return value;
}
