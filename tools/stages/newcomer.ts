// Runs the tests as a new contributor has them: in a copy, as an ordinary user, in a foreign locale, and without real programs. Under root on Linux there
// is no network either. The other stages cannot see a test that forgets to skip, because every program is installed for them.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { root } from '../install.js';
import { execute } from './commands.ts';

/** What every Linux and macOS with Git has. */
const PROGRAMS =
  `awk base64 basename bash cat chmod cp cut dirname env false git grep head ls mkdir mkfifo mktemp mv printf rm sed sh sleep sort
  tail tar touch tr true uname wc`.split(/\s+/);
const NOBODY = '65534';
const OFFLINE = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'] as const;
const AS_NOBODY = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];

export async function testAsNewcomer(vitest: readonly string[], niceness: number): Promise<void> {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'ichor-newcomer-')));
  const remove = () => rmSync(home, { recursive: true, force: true });
  process.once('exit', remove);
  copyCheckout(join(home, 'ichor'));
  providePrograms(home);
  const isRoot = process.getuid?.() === 0;
  if (isRoot) await execute(['chown', '-hR', `${NOBODY}:${NOBODY}`, home]);
  const env = [`HOME=${home}`, `PATH=${join(home, 'bin')}`, 'LANG=tr_TR.UTF-8', 'TZ=Asia/Kathmandu'];
  const inCopy = ['env', '-i', ...env, 'sh', '-c', 'cd ~/ichor && exec "$@"', 'sh'] as const;
  const run = (...command: readonly string[]): Promise<void> =>
    execute(isRoot ? [...OFFLINE, ...AS_NOBODY, ...inCopy, ...command] : [...inCopy, ...command], {}, niceness);

  await run('npm', 'test');
  const tests = ['env', `ICHOR_E2E_CLI=${home}/ichor/dist/cli/main.cjs`, 'node', ...vitest];

  // These need real programs, so each must skip. The others are only loaded: no test has an empty name.
  await run(...tests, '--project=real');
  await run(...tests, '--project=contract', '--project=e2e', '--testNamePattern=^$');
  remove();
}

/** With uncommitted changes and the packages, and without any cache or build. */
function copyCheckout(to: string): void {
  const git = (cwd: string, ...args: readonly string[]): string =>
    execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: Infinity });
  const files = git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0');
  for (const file of files.filter((name) => name !== '' && existsSync(join(root, name))))
    cpSync(join(root, file), join(to, file), { verbatimSymlinks: true });
  git(to, 'init', '--quiet');
  git(to, 'add', '--all');
  execFileSync('cp', ['-RP', join(root, 'node_modules'), to]);
  for (const cache of ['.vite', '.cache']) rmSync(join(to, 'node_modules', cache), { recursive: true, force: true });
}

function providePrograms(home: string): void {
  const find = (name: string): string => {
    const folder = process.env['PATH']?.split(delimiter).find((one) => existsSync(join(one, name)));
    if (folder === undefined) throw new Error(`The stage newcomer needs ${name} on the PATH.`);
    return realpathSync(join(folder, name));
  };
  mkdirSync(join(home, 'bin'));
  for (const name of [...PROGRAMS, 'node', 'npm']) symlinkSync(find(name), join(home, 'bin', name));
}
