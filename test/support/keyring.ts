/** A computer with the real sops, a GnuPG key and an age plugin in software. It records each start of sops. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { onTestFinished } from 'vitest';

export const PLUGIN = {
  recipient: 'age1soft1d9hzqum0ve68wctjv5s97l90',
  identity: 'AGE-PLUGIN-SOFT-1D9HZQUM0VE68WCTJV5T6MZTM',
};

export function keyring(sops: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-keyring-'));
  const calls = join(folder, 'calls');
  const seen = join(folder, 'seen');
  const script = (name: string, text: string): void =>
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

  // Keeps the arguments, and the files before and after the call.
  script(
    'sops',
    `echo "$*" >>${calls}; [ "$1" = --config ] || exec ${sops} "$@"\nkeep() { cat "$(dirname "$2")"/* >>${seen}; }\nkeep "$@"; ${sops} "$@"; code=$?; keep "$@"; exit $code`,
  );
  script('age-plugin-soft', `exec ${process.execPath} ${resolve('test/support/age-plugin.js')}`);
  const env = { PATH: `${folder}:${process.env['PATH']}`, GNUPGHOME: folder };
  const shell = (command: string, more: object = {}, cwd = folder): string =>
    execFileSync('sh', ['-c', command], {
      env: { ...env, HOME: folder, ...more },
      cwd,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  onTestFinished(() => {
    shell('gpgconf --kill all');
    rmSync(folder, { recursive: true, force: true });
  });
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

  return {
    env,
    shell,
    /** Returns the fingerprint. */
    newPgpKey(name: string): string {
      shell(`gpg --batch --passphrase "" --quick-generate-key ${name} future-default`);
      return /^fpr:+(\w+)/m.exec(shell(`gpg --list-keys --with-colons ${name}`))?.[1] ?? '';
    },
    /** How often sops has unwrapped a data key since the last call. */
    takeOpenings(): number {
      const count = read(calls).match(/ updatekeys /g)?.length ?? 0;
      writeFileSync(seen, read(calls), { flag: 'a' });
      rmSync(calls, { force: true });
      return count;
    },
    /** All that was on a command line of sops, or in a file for it. */
    exposed: () => read(calls) + read(seen),
  };
}
