/** A repository on this computer that a test commits to, by the real `git`. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { dirname, join } from 'node:path';

export class GitRepository {
  readonly folder: string;
  /** Dates the commits, in seconds since 1970. Default: the real time. */
  clock: (() => number) | undefined;

  /** `clone` has the options and the source of `git clone`. Without it, the repository is empty. */
  constructor(folder: string, ...clone: readonly string[]) {
    this.folder = folder;
    mkdirSync(folder, { recursive: true });
    if (clone.length > 0) this.git('clone', '--quiet', ...clone, '.');
    else this.git('init', '--quiet', '--initial-branch=main');
  }

  git(...args: readonly string[]): string {
    const date = this.clock && `${this.clock()} +0000`;
    const dates = { GIT_AUTHOR_DATE: date, GIT_COMMITTER_DATE: date };
    const env = { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: devNull, GIT_CONFIG_NOSYSTEM: '1', ...dates };
    const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
    return execFileSync('git', [...author, ...args], { cwd: this.folder, env, encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  write(files: Readonly<Record<string, string | Uint8Array>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true });
      writeFileSync(join(this.folder, path), text);
    }
  }

  /** Returns the new commit. */
  commit(files: Readonly<Record<string, string | Uint8Array>> = {}, ...flags: readonly string[]): string {
    this.write(files);
    this.git('add', '--all');
    this.git('commit', '--quiet', '--allow-empty', '--message', 'Change', ...flags);
    return this.git('rev-parse', 'HEAD');
  }
}
