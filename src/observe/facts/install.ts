/** Reads the progress of the installer pull, which machined logs every 15 s. */
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

const LINES = 30;

/** Returns text such as `downloading 6 layers (45 MiB/120 MiB) (37.50%)`, or undefined if the log has none. */
export async function readInstallerPull(session: TalosNodeSession, options: CallOptions): Promise<string | undefined> {
  let last: string | undefined;
  for await (const line of session.logs({ id: 'machined', tailLines: LINES }, options)) last = pullIn(line) ?? last;
  return last;
}

export function pullIn(line: string): string | undefined {
  return /pulling image \S+: (?<progress>.+?)\.*$/.exec(line)?.groups?.['progress'];
}
