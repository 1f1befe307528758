/** Runs the built program beside a cluster file, on the simulated machines of `world.json`. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseWorld } from '../src/base/world.ts';
import { poll } from '../test/support/poll.ts';
import { benchEnvironment } from './measure.ts';

export interface Took {
  readonly stdout: string;
  readonly totalMs: number;
  /** Until the first output. */
  readonly firstMs: number;
}

export function ichor(folder: string, ...words: readonly string[]): Promise<Took> {
  return ichorEndingWith(0, folder, ...words);
}

export async function ichorEndingWith(expected: number, folder: string, ...words: readonly string[]): Promise<Took> {
  const begin = performance.now();
  const child = startIchor(folder, ...words);
  let stdout = '';
  let stderr = '';
  let firstMs: number | undefined;
  child.stdout?.on('data', (chunk: Buffer) => {
    firstMs ??= performance.now() - begin;
    stdout += chunk.toString();
  });
  child.stderr?.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  const [code] = await once(child, 'close');
  const totalMs = performance.now() - begin;
  if (code !== expected)
    throw new Error(`ichor ${words.join(' ')} ended with ${String(code)}: ${stdout.slice(-600)}${stderr}`);

  return { stdout, totalMs, firstMs: firstMs ?? totalMs };
}

export function startIchor(cwd: string, ...words: readonly string[]): ChildProcess {
  return spawn(process.execPath, [resolve('bin/ichor.js'), ...words], {
    cwd,
    env: {
      ...benchEnvironment(),
      ICHOR_WORLD: 'world.json',
      SOPS_AGE_KEY_FILE: join(cwd, 'age.key'),
      XDG_STATE_HOME: join(cwd, 'state'),
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

/** Resolves with the output so far. */
export function said(child: ChildProcess, text: string): Promise<string> {
  return new Promise((resolveSaid, reject) => {
    let output = '';
    const look = (chunk: Buffer): void => {
      output += chunk.toString();
      if (output.includes(text)) resolveSaid(output);
    };
    child.stdout?.on('data', look);
    child.stderr?.on('data', look);
    child.once('close', () => reject(new Error(`the simulator ended: ${output}`)));
  });
}

/** Until every machine has booted: power-on is nothing that is orchestrated here. */
export async function inMaintenance(worldFile: string, size: number): Promise<void> {
  const count = (): number =>
    existsSync(worldFile) ? Object.keys(parseWorld(readFileSync(worldFile, 'utf8'), worldFile).sockets).length : 0;
  await poll('the machines to boot', () => count() >= size);
}
