// Runs the commands of a stage, with their output shown.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, getPriority, setPriority } from 'node:os';
import { root } from '../install.js';

// Without a handler, these signals would skip the `exit` listeners that end the commands.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.once(signal, () => process.exit(128 + constants.signals[signal]));

export type Command = readonly [program: string, ...args: string[]];

/** Rejects if the command fails. The command ends with this process. */
export async function execute(
  [command, ...args]: Command,
  env: NodeJS.ProcessEnv = {},
  niceness?: number,
): Promise<void> {
  const child = spawn(command, args, {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, ...env },
  });
  if (niceness !== undefined && child.pid !== undefined) setPriority(child.pid, Math.max(niceness, getPriority()));
  const kill = () => child.kill();
  process.once('exit', kill);
  const [code, signal] = await once(child, 'exit').finally(() => process.off('exit', kill));
  if (code !== 0) throw new Error(`\`${child.spawnargs.join(' ')}\` ended with ${signal ?? `exit code ${code}`}.`);
}

/** A failure is reported only when the result is awaited. */
export function inBackground<T>(result: Promise<T>): Promise<T> {
  result.catch(() => undefined);
  return result;
}
