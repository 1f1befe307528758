/** The gate is the fixed set of tests that `.ci/run` runs. Neither the time, the commit nor a cache changes it. */
import { readFileSync } from 'node:fs';

/** The Go programs that the gate builds, and its files of the projects `e2e` and `real`. It runs every unit and contract file. */
export function gateList(name: 'talosPrograms' | 'e2e' | 'real'): string[] {
  return readGate()[name];
}

/** How many tests of a contract file the gate runs. The longest path that the file's begins with decides. */
export function gateSampleSize(file: string): number | 'all' {
  const sizes: Record<string, number | 'all'> = readGate().contractSamples;
  const paths = Object.keys(sizes).filter((path) => file.startsWith(path));
  const [longest = ''] = paths.toSorted((one, other) => other.length - one.length);

  return sizes[longest] ?? 'all';
}

function readGate() {
  return JSON.parse(readFileSync('tools/stages/gate.json', 'utf8'));
}

export function isGate(env: Readonly<Record<string, string | undefined>> = process.env): boolean {
  return env['ICHOR_GATE'] === '1';
}
