/** Timestamps a node's log lines, and filters them for diagnosis. */
import { stripVTControlCharacters } from 'node:util';
import type { LogLine } from '../evidence.ts';
import { clipText } from '../../base/clip-text.ts';

/** Matches timestamps in RFC 3339 (kernel, controllers, etcd, containerd) and in Go's standard log format (machined). */
const DATE = /(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d:\d\d:\d\d)/;
/** Matches the timestamp in the kubelet's JSON log lines. */
const EPOCH_MS = /^\{"ts":(\d{13})/;

/** Talos logs in UTC. A line without a timestamp inherits the previous line's. */
export function withTimestamps(lines: readonly string[]): readonly LogLine[] {
  let at = 0;
  return lines.map((line) => {
    const text = stripVTControlCharacters(line);
    const [, epoch] = EPOCH_MS.exec(text) ?? [];
    const [, year, month, day, time] = DATE.exec(text.slice(0, 80)) ?? [];
    if (epoch !== undefined) at = Number(epoch);
    else if (time !== undefined) at = Date.parse(`${year}-${month}-${day}T${time}Z`) || at;
    return { at, text };
  });
}

/** Matches routine lines: machined's log of API calls, and info or debug output. */
const ROUTINE =
  /\[\/[\w.]+\/\w+\]|\/authz\/|"level":"(?:info|debug)"|"v":\d+[,}]|level=(?:info|debug)|\s(?:INFO|DEBUG)\b|^\w+:\s+debug:/;
const KEPT_LINES = 100;
const MAX_LINE_LENGTH = 1_000;

/** The newest non-routine lines. The kernel log is not truncated, since a driver fails only once, at boot. */
export function notableLines(source: string, lines: readonly LogLine[]): readonly LogLine[] {
  const kept = lines.filter(({ text }) => text.trim() !== '' && (!ROUTINE.test(text) || text.includes('"err":')));
  return kept
    .slice(source === 'kernel' ? 0 : -KEPT_LINES)
    .map(({ at, text }) => ({ at, text: clipText(text, MAX_LINE_LENGTH) }));
}

const CONTROLLER = /controller (starting|failed)\b.*"controller": ?"([^"]+)"/;
/**
 * A restarted controller counts as recovered after this long. If the fault persists, the controller fails again sooner, unless it is waiting
 * on a timeout.
 */
const RETRY_MS = 5_000;

/** Drops the failure lines of each Talos controller that has since restarted without failing again. */
export function withoutRecovered(lines: readonly LogLine[], now = 0): readonly LogLine[] {
  const isRecovered = new Map<string, boolean>();
  for (const { at, text } of lines) {
    const [, event, name] = CONTROLLER.exec(text) ?? [];
    if (name !== undefined) isRecovered.set(name, event === 'starting' && now - at > RETRY_MS);
  }

  return lines.filter(
    ({ text }) =>
      isRecovered.get(CONTROLLER.exec(text)?.[2] ?? '') !== true ||
      /timeout|deadline|error downloading|panicked/i.test(text),
  );
}
