/** How far a node's pull of its installer is: machined reports it in its own log every 15 s. */
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

const LINES = 30;

/** `downloading 6 layers (45 MiB/120 MiB) (37.50%)`; undefined where the log does not say. */
export async function readInstallerPull(session: TalosNodeSession, options: CallOptions): Promise<string | undefined> {
  let last: string | undefined;
  for await (const line of session.logs({ id: 'machined', tailLines: LINES }, options)) last = pullIn(line) ?? last;
  return last;
}

export function pullIn(line: string): string | undefined {
  return /pulling image \S+: (?<progress>.+?)\.*$/.exec(line)?.groups?.['progress'];
}
