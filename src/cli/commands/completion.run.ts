import { join } from 'node:path';
import { proposeCompletions } from '@stricli/core';
import { readTextFileIfThere } from '../../base/text-file.ts';
import type { IchorContext } from '../context.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { print } from '../output.ts';
import type { Shell } from './completion.ts';

const SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: `_ichor() {
  local IFS=$'\\n'
  COMPREPLY=($(ichor __complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _ichor ichor`,
  zsh: `#compdef ichor
_ichor() {
  local -a proposals
  proposals=(\${(f)"$(ichor __complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( \${#proposals} )); then compadd -a proposals; else _files; fi
}
compdef _ichor ichor`,
  fish: `function __ichor_complete
  set -l words (commandline -opc) (commandline -ct)
  ichor __complete -- $words[2..-1] 2>/dev/null
end
complete -c ichor -f -a '(__ichor_complete)'
complete -c ichor -F -n 'test (count (__ichor_complete)) -eq 0'`,
};

export function runCompletion(this: IchorContext, _flags: object, shell: Shell): void {
  print(this, SCRIPTS[shell]);
}

export async function runComplete(this: IchorContext, _flags: object, ...words: readonly string[]): Promise<void> {
  const proposals = proposeNodes(this, words) ?? (await proposeWords(this, words));
  if (proposals.length > 0) print(this, proposals.join('\n'));
}

async function proposeWords(context: IchorContext, words: readonly string[]): Promise<readonly string[]> {
  // Imported lazily, because the command tree includes this command.
  const { applicationFor } = await import('../application.ts');
  const proposals = await proposeCompletions(await applicationFor(words), [...words], context);
  // stricli, the argument parser, also suggests the `--` separator, which is hardly ever wanted.
  return proposals.map((proposal) => proposal.completion).filter((completion) => completion !== '--');
}

/** Completes node names. The file is scanned instead of parsed, so that an invalid file still works. */
function proposeNodes(context: IchorContext, words: readonly string[]): readonly string[] | undefined {
  if (!NODE_PLACES.includes(words.at(-2) ?? '')) return undefined;

  const path = join(context.cwd, findFileFlag(words) ?? defaultFile(context.cwd));
  const text = textIfReadable(path);
  if (text === undefined) return [];

  const nodes = /^nodes:[ \t]*(?:#.*)?\r?\n((?:[ \t]+.*\n|\s*\n|#.*\n)*)/m.exec(`${text}\n`)?.[1] ?? '';
  const indent = /^([ \t]+)[^\s#]/m.exec(nodes)?.[1] ?? '  ';
  const names = [...nodes.matchAll(new RegExp(`^${indent}["']?([\\w.-]+)["']?:`, 'gm'))].map(([, name = '']) => name);

  // Complete the last name in a comma-separated list.
  const [, before = '', unfinished = ''] = /^(.*,)?([^,]*)$/.exec(words.at(-1) ?? '') ?? [];
  return names.filter((name) => name.startsWith(unfinished)).map((name) => `${before}${name}`);
}

/** An unreadable file gives no completions. The command itself will report the error. */
function textIfReadable(path: string): string | undefined {
  try {
    return readTextFileIfThere(path);
  } catch {
    return undefined;
  }
}

const NODE_PLACES: readonly string[] = [
  '--node',
  '-n',
  'wipe',
  'runbook',
  '--keep',
  'logs',
  'dmesg',
  'services',
  'events',
  'reboot',
  'shutdown',
  'rollback',
  'reset',
  'remove',
  'talosctl',
];

function findFileFlag(words: readonly string[]): string | undefined {
  const flag = words.findIndex((word) => word === '--file' || word === '-f');
  return flag === -1 ? undefined : words[flag + 1];
}
