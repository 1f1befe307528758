/** The gate is the fixed set of tests that `.ci/run` runs. Neither the time, the commit nor a cache changes it. */
import { readFileSync } from 'node:fs';

/** The Go programs that the gate builds, and its files of the projects `e2e` and `real`. It runs every unit and contract file. */
export function gateList(name: 'talosPrograms' | 'e2e' | 'real'): string[] {
  return JSON.parse(readFileSync('tools/stages/gate.json', 'utf8'))[name];
}

export function isGate(env: Readonly<Record<string, string | undefined>> = process.env): boolean {
  return env['ICHOR_GATE'] === '1';
}
