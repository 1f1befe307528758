import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { benchEnvironment } from './measure.ts';

/** Rejects unless the command ends with `exit`. The last line of the shell's `times` has the user and system time of its children. */
export async function processorSeconds(cwd: string, words: readonly string[], exit: number): Promise<number> {
  const script = '"$@" >&2; code=$?; times; exit $code';
  const child = spawn('sh', ['-c', script, 'sh', ...words], {
    cwd,
    env: { ...benchEnvironment(), XDG_STATE_HOME: join(cwd, 'tmp/state') },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let times = '';
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (times += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [code] = await once(child, 'close');
  if (code !== exit) throw new Error(`${words.join(' ')} ended with ${String(code)}: ${output.slice(-1_500)}`);

  const parts = [...times.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  return parts.reduce((sum, [, minutes, seconds]) => sum + Number(minutes) * 60 + Number(seconds), 0);
}
