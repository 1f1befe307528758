/** Finds gate programs that cannot be started. Without this check, an upgrade would wait for the gate until its deadline. */
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, dirname, resolve } from 'node:path';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';

/** Where Node.js looks for a program when PATH is not set. */
const DEFAULT_PATH = '/usr/bin:/bin';

/** Resolves programs as `gates.ts` does: paths against the cluster file's folder, and bare names on the PATH. Runs nothing. */
export function gateProgramFindings({ cwd, env }: Pick<Host, 'cwd' | 'env'>, cluster: Cluster): readonly Finding[] {
  const folder = dirname(resolve(cwd, cluster.file));
  const searched = (env['PATH'] ?? DEFAULT_PATH).split(delimiter).map((one) => resolve(folder, one));

  return (cluster.gates ?? []).flatMap((gate) => {
    const commands = { command: 'command' in gate ? gate.command : undefined, before: gate.before, after: gate.after };
    return Object.entries(commands).flatMap(([key, words]) => {
      const problem = words?.[0] === undefined ? undefined : findProgramProblem(words[0], folder, searched);
      if (problem === undefined) return [];
      const message = `gate \`${gate.name}\` cannot run its \`${key}\`: ${problem.why}`;
      const finding = { ...byRule('gate-program-missing'), message, hint: problem.hint } as const;
      return [findingAt(cluster, finding, ['gates', gate.name, key])];
    });
  });
}

/** Quotes only the first word of `program`: the user may have written a whole command line that contains a secret. */
function findProgramProblem(
  program: string,
  folder: string,
  searched: readonly string[],
): { readonly why: string; readonly hint: string } | undefined {
  const isPath = /[/\\]/.test(program);
  const states = (isPath ? [folder] : searched).map((place) => executableStatus(resolve(place, program)));
  if (states.includes('executable')) return undefined;
  if (states.includes('file')) return { why: `${program} is not executable`, hint: 'Run `chmod +x` on the program.' };
  if (/\s/.test(program))
    return {
      why: `"${program.split(/\s/)[0]} …" is treated as a single program name`,
      hint: 'The command is not run in a shell. Write the program and each argument as separate items of the list.',
    };

  if (isPath) return { why: `${program} does not exist`, hint: 'The path is relative to the cluster file.' };

  const isBeside = executableStatus(resolve(folder, program)) !== 'missing';
  return {
    why: `${program} is not on the PATH`,
    hint: isBeside
      ? `Write ./${program} to run the program in the cluster file's directory.`
      : 'Install the program, or specify its path.',
  };
}

function executableStatus(path: string): 'executable' | 'file' | 'missing' {
  if (process.platform === 'win32' && [`${path}.exe`, `${path}.com`].some(isFile)) return 'executable';
  if (!isFile(path)) return 'missing';

  try {
    accessSync(path, constants.X_OK);
    return 'executable';
  } catch {
    return 'file';
  }
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
