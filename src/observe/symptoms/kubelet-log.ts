/** Reads the kubelet's log for what no resource of Talos shows. */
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
