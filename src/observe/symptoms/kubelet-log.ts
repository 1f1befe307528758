/** Reads the kubelet's log for what no resource of Talos shows. */
import * as z from 'zod';
import { readLog, type ProblemSource } from './problem.ts';

export interface KubeletLine {
  /** By the node's clock. Undefined for a line that is not the kubelet's own JSON. */
  readonly atMs: number | undefined;
  readonly text: string;
}

/** The last minutes, also of a kubelet that fails at everything. Talos makes it log JSON, with the time in milliseconds. */
export async function readKubeletLog(source: ProblemSource): Promise<readonly KubeletLine[]> {
  return (await readLog(source, { id: 'kubelet', tailLines: 300 })).map((text) => {
    const [, ms] = /^\{"ts":(\d+)/.exec(text) ?? [];
    return { atMs: ms === undefined ? undefined : Number(ms), text };
  });
}

/** Only an informational entry has a verbosity, `v`. */
const ENTRY = z.object({ ts: z.number(), msg: z.string(), v: z.number().optional(), err: z.string().optional() });

/** Reduces the kubelet's JSON lines to its errors, as plain text. Other lines stay as they are, and so does a log without an error. */
export function kubeletErrors(lines: readonly string[]): readonly string[] {
  const kept = lines.flatMap((line) => {
    const entry = parseEntry(line);
    if (entry === undefined) return line;

    return entry.v === undefined ? [entry.msg, entry.err ?? []].flat().join(': ') : [];
  });

  return kept.length === 0 ? lines : kept;
}

function parseEntry(line: string): z.output<typeof ENTRY> | undefined {
  try {
    return ENTRY.parse(JSON.parse(line));
  } catch {
    return undefined;
  }
}
