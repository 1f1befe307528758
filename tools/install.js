// Makes node_modules match package-lock.json, and does nothing when it already does: so that both commands of the README work
// on a bare clone, and offline from the second time on.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createHash } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { join } from 'node:path';

export const root = fileURLToPath(new URL('../', import.meta.url));

export function ensurePackages() {
  const stampFile = join(root, 'node_modules/.ichor-lock');
  const stamp = createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');
  if (existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp) return;
  installPackages();
  writeFileSync(stampFile, stamp);
}

export function installPackages() {
  process.stderr.write('Installing the npm packages …\n');
  const result = spawnSync('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd: root,
    stdio: ['ignore', 'ignore', 'inherit'],
    // Who needs the packages builds what it needs itself.
    env: { ...process.env, ICHOR_PREPARE: 'no' },
  });
  if (result.status !== 0) {
    process.stderr.write(
      'npm ci failed (above). It needs a package registry the first time; after that everything works offline.\n',
    );
    process.exit(3);
  }
}

/** Runs a command with its output shown; ends this process with its code when it fails. */
export function run(command, args, env = {}) {
  const result = spawnSync(command, args, { cwd: root, stdio: 'inherit', env: { ...process.env, ...env } });
  if (result.error) {
    process.stderr.write(`${command}: ${result.error.message}\n`);
    process.exit(3);
  }
  if (result.status !== 0) process.exit(result.status ?? 130);
}

/** The same for commands that do not depend on each other: all run to their end. */
export async function runTogether(commands) {
  const ends = commands.map(([command, ...args]) =>
    once(spawn(command, args, { cwd: root, stdio: 'inherit' }), 'close'),
  );
  const failed = (await Promise.all(ends)).find(([status]) => status !== 0);
  if (failed !== undefined) process.exit(failed[0] ?? 130);
}
