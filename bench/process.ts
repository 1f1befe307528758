/** Runs a program to its end, and measures it. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { benchEnvironment } from './measure.ts';

export interface Program {
  readonly command: string;
  readonly args: readonly string[];
}

export function ichor(...words: readonly string[]): Program {
  return { command: process.execPath, args: [resolve('bin/ichor.js'), ...words] };
}

/** How many milliseconds the program took; throws when it failed. */
export function run({ command, args }: Program, cwd: string): number {
  const start = performance.now();
  const result = spawnSync(command, args, { cwd, env: benchEnvironment(), encoding: 'utf8' });
  if (result.status !== 0)
    throw new Error(`${command} ${args.join(' ')} ended with ${result.status}: ${result.stderr.slice(-2000)}`);
  return performance.now() - start;
}

/** The processor time of all child processes that have ended. Linux counts it in hundredths of a second. */
export function childrenMs(): number {
  const [, fields = ''] = readFileSync('/proc/self/stat', 'utf8').split(') ');
  const [user = 0, system = 0] = fields.split(' ').slice(13, 15).map(Number);
  return (user + system) * 10;
}
