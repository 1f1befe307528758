/** Processor time of a server and of the processes that it has started, on Linux: what a busy computer does not change as much as the time that passes. */
import { readdirSync, readFileSync } from 'node:fs';

/** `sysconf(_SC_CLK_TCK)` is 100 on every Linux that Node.js runs on. */
const TICK_SECONDS = 0.01;

export function processorSeconds(pid: number): number {
  const processes = readdirSync('/proc').flatMap((name) =>
    /^\d+$/.test(name) ? (readProcess(Number(name)) ?? []) : [],
  );
  const own = new Set([pid]);

  // A child may have a lower number than its parent.
  for (let size = 0; size < own.size;) {
    size = own.size;
    for (const one of processes) if (own.has(one.parent)) own.add(one.pid);
  }

  return processes.filter((one) => own.has(one.pid)).reduce((sum, { ticks }) => sum + ticks, 0) * TICK_SECONDS;
}

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly ticks: number;
}

/** Undefined when it has ended meanwhile. */
function readProcess(pid: number): Process | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // Behind the name of the program, which may have spaces: state, parent, …, and from the 12th on times of its own and of children that ended.
    const fields = text
      .slice(text.lastIndexOf(')') + 2)
      .split(' ')
      .map(Number);
    const ticks = fields.slice(11, 15).reduce((sum, value) => sum + value, 0);

    return { pid, parent: fields[1] ?? 0, ticks };
  } catch {
    return undefined;
  }
}
