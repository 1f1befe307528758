/** Finds the line that says why a Go program has ended. A stack trace follows it, and Talos quotes only the last 512 bytes of a log. */
import { condenseMessage } from './problem.ts';

/** The Go runtime, the JSON logs of etcd, logfmt and klog. */
const FATAL = /^(?:panic|fatal error): |"level": ?"(?:fatal|panic)"|\blevel=(?:fatal|panic)\b|^F\d{4} /;
const STACK_TRACE = /\.go:\d+ \+0x|goroutine \d+ \[|0x[\da-f]+\??, 0x|\.go:\d+"\}\s*$/;
/** Without a stack trace, a line that is further from the end may be of an earlier start. */
const LAST_LINES = 5;

export function isStackTrace(text: string): boolean {
  return STACK_TRACE.test(text);
}

/** `quote` is the end of the log at the crash, for a log that may go on after it. */
export function fatalLine(
  log: readonly string[],
  quote: string = log.slice(-LAST_LINES).join('\n'),
): string | undefined {
  const lines = isStackTrace(quote) ? log : log.slice(-LAST_LINES);
  return lines.findLast((line) => FATAL.test(line));
}

/** klog writes a value of several lines as `key=<`, the lines with a tab before each, and ` >`. Such an entry becomes one line. */
export function logEntries(lines: readonly string[]): readonly string[] {
  const entries: string[] = [];
  let isOpen = false;

  for (const line of lines) {
    const continues: boolean = isOpen && /^(\t| ?>)/.test(line);
    entries.push(continues ? `${entries.pop()} ${line.trim()}` : line);
    isOpen = line.trimEnd().endsWith('=<') || (continues && line.startsWith('\t'));
  }

  return entries;
}

/** A long line loses its start, which here says what it is. */
export function condenseFatal(line: string): string {
  const text = condenseMessage(line);
  return text.startsWith('…') ? `${/^(?:panic|fatal error): /.exec(line)?.[0] ?? ''}${text}` : text;
}
