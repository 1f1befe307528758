/** A Git repository in which the `secrets` commands run, in this process. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { CommandFolder, runInProcess } from './cli-in-process.ts';
import { GitRepository } from './git-repository.ts';

interface Call {
  readonly code?: number;
  readonly cwd?: string;
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface SecretsProject {
  readonly clone: GitRepository;
  readonly read: (name: string) => string;
  /** Demands the exit code, and returns all output. */
  readonly ichor: (words: string, call?: Call) => Promise<string>;
}

export function secretsProject(identity: string, files: Readonly<Record<string, string>>): SecretsProject {
  const home = new CommandFolder();
  onTestFinished(() => home.remove());
  const clone = new GitRepository(home.path('ops'));
  clone.write(files);

  return {
    clone,
    read: (name) => readFileSync(home.path('ops', name), 'utf8'),
    async ichor(words, { code = 0, cwd = '', stdin = 'Canary12345678', env } = {}) {
      const variables = { PATH: process.env['PATH'] ?? '', HOME: home.path(), SOPS_AGE_KEY: identity, ...env };
      const result = await runInProcess(words.split(' '), home.path('ops', cwd), variables, {
        readStdin: async () => stdin,
      });
      expect(result.code, `${words}: ${result.stdout}${result.stderr}`).toBe(code);
      return result.stdout + result.stderr;
    },
  };
}
