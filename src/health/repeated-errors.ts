/** Tells the errors that a log keeps repeating from those that healthy machines and pods log too. */
import { condenseMessage } from '../observe/symptoms/problem.ts';
import type { LogLine } from './evidence.ts';

const MIN_REPEATS = 5;
/** A shorter series is one event, such as a boot or a lost connection. */
const MIN_SPAN_MS = 30_000;
/** So many lines fill the part of a pod's log that is read, which then cannot show when they began. */
const FLOOD = 25;
const MIN_PAUSE_MS = 10_000;
const MAX_SHOWN = 3;

/** Describes each series of like lines that still goes on, the longest first. A series has ended after twice its longest pause. */
export function describeRepeats(lines: readonly LogLine[], now: number): readonly string[] {
  const series = new Map<string, LogLine[]>();
  for (const line of lines) {
    const shape = line.text.replaceAll(/\w*\d\w*/g, '#');
    const own = series.get(shape) ?? [];
    own.push(line);
    series.set(shape, own);
  }

  return [...series.values()]
    .toSorted((left, right) => right.length - left.length)
    .flatMap((own) => {
      const first = own[0];
      const last = own.at(-1);
      if (first === undefined || last === undefined) return [];

      const pauses = own.map(({ at }, index) => at - (own[index - 1]?.at ?? at)).filter((ms) => ms > 0);
      const isLasting = pauses.length + 1 >= MIN_REPEATS && last.at - first.at >= MIN_SPAN_MS;
      const goesOn = now - last.at <= 2 * Math.max(MIN_PAUSE_MS, ...pauses);
      return goesOn && (isLasting || own.length >= FLOOD) ? `${own.length} times: ${condenseMessage(last.text)}` : [];
    })
    .slice(0, MAX_SHOWN);
}

/** The error levels of klog, logfmt, JSON logs, and CoreDNS or Calico. */
const POD_ERROR = /^[EF]\d{4} |\blevel=(error|fatal)\b|"level": ?"(error|fatal)"|\[(ERROR|FATAL)\]/i;

const HARMLESS_IN_PODS = [
  // A client has gone away, or a load balancer checks the port.
  /context canceled|client disconnected|broken pipe|connection reset by peer|use of closed network connection|TLS handshake error/i,
  /http: Handler timeout|http2: stream closed|post-timeout activity|Timeout or abort while handling/i,
  // Two writers have met, and the loser tries again.
  /the object has been modified|Operation cannot be fulfilled|because it is being terminated/,
  /required revision has been compacted|too old resource version/,
  // The fault is the caller's.
  /Unable to authenticate the request/,
  // Cilium, about a pod that has just ended.
  /endpoint (not found|is in the process of being removed)/i,
];

export function isPodError(text: string): boolean {
  return POD_ERROR.test(text) && !HARMLESS_IN_PODS.some((pattern) => pattern.test(text));
}

/** Assumed from what Linux is known to log on PCs that work. */
const HARMLESS_IN_KERNEL = [
  // Flaws of the firmware, and errors that the bus has corrected.
  /\bACPI\b|\[Firmware (Bug|Warn)\]|severity=Correct|AER:.*Correct|error status\/mask/,
  // No display, no disc, no sound.
  /EDID|\b(sr|fd)\d\b|snd_hda/,
  // Pods and their traffic. A pod that exceeds its memory limit has its own rule.
  /^(audit|overlayfs|IPVS|SELinux):|martian|\b(veth|lxc|cali)[\da-f]+|Memory cgroup out of memory/,
  /temperature above threshold|temperature is above threshold|temperature\/speed normal/,
];

/** The message of a line of Dmesg, if it is an error of the kernel. Talos writes its own lines there too, as `user`. */
export function kernelError(line: string): string | undefined {
  const [, level, text = ''] = /^kern: +(emerg|alert|crit|err|warning): \[[^\]]*\]: (.*)/s.exec(line) ?? [];
  const isError = level === 'warning' ? /error|fail|timed out|timeout|corrupt/i.test(text) : level !== undefined;
  return isError && !HARMLESS_IN_KERNEL.some((pattern) => pattern.test(text)) ? text : undefined;
}
