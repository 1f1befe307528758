/** A remedy is prose with commands in it. The printed sentence and the commands in JSON come from the same data, so they cannot differ. */
import { shellWord } from '../base/shell-word.ts';

export interface RemedyCommand {
  /**
   * `cure`: ends the fault as it stands, after the cures before it. `conditional`: needs the edit, decision or upper-case value that the remedy
   * names. `inspect`: only shows more.
   */
  readonly role: 'cure' | 'conditional' | 'inspect';
  /** The program and its arguments, unquoted. Never includes a consent. */
  readonly argv: readonly string[];
  /** The values of `--confirm` that the command needs. The text of the remedy has them. */
  readonly confirm?: readonly string[];
}

/** The `ichor apply` that follows an edit. Without a cluster file there is no such run, so it is dropped together with its `lead`. */
export interface ApplyOfEdit extends RemedyCommand {
  /** The words between the edit and the command: `, and run `. */
  readonly lead: string;
}

/** The word NODE, in prose or as an argument, stands for the node's name. */
export type Remedy = string | readonly (string | RemedyCommand)[];

/** `words` is split at spaces. Names from the cluster go into `values`, each of which stays one argument. */
export function cure(words: string, ...values: readonly string[]): RemedyCommand {
  return { role: 'cure', argv: [...words.split(' '), ...values] };
}

export function conditional(words: string, ...values: readonly string[]): RemedyCommand {
  return { ...cure(words, ...values), role: 'conditional' };
}

export function thenApply(lead = ', and run '): ApplyOfEdit {
  return { ...conditional('ichor apply'), lead };
}

export function isApplyOfEdit(part: string | RemedyCommand): part is ApplyOfEdit {
  return typeof part !== 'string' && 'lead' in part;
}

export function inspect(words: string, ...values: readonly string[]): RemedyCommand {
  return { ...cure(words, ...values), role: 'inspect' };
}

/** `object` is a title such as `ConfigMap kube-system/coredns`. */
export function deleteCommand(object: string): RemedyCommand {
  const [, kind = '', namespace, name = ''] = /^(\S+) (?:([^/]+)\/)?(.*)$/.exec(object) ?? [];
  const place = namespace === undefined ? [] : ['-n', namespace];
  return conditional('kubectl', ...place, 'delete', `${kind.toLowerCase()}/${name}`);
}

export function remedyText(remedy: Remedy): string {
  return resolveRemedies([{ remedy }]).text;
}

const MAX_PRINTED_COMMANDS = 3;

/**
 * Words the first remedy of a fault that was found in several places. Each of its fixing commands is repeated for the other places that have the
 * same prose, since fixing one node or object would leave the fault.
 */
export function resolveRemedies(found: readonly { readonly remedy: Remedy; readonly node?: string }[]): {
  readonly text: string;
  readonly commands: readonly RemedyCommand[];
} {
  const [first = { remedy: '' }] = found;
  const alike = found.filter(({ remedy }) => proseOf(remedy) === proseOf(first.remedy));
  const commands: RemedyCommand[] = [];
  let text = '';

  for (const [index, part] of [first.remedy].flat().entries()) {
    if (typeof part === 'string') {
      text += part.replaceAll(/\bNODE\b/g, () => shellWord(first.node ?? 'NODE'));
      continue;
    }

    if (isApplyOfEdit(part)) text += part.lead;
    const byLine = new Map<string, RemedyCommand>();

    for (const { remedy, node = 'NODE' } of part.role === 'inspect' ? [first] : alike) {
      const own = remedy[index];
      if (typeof own !== 'object') continue;

      const argv = own.argv.map((word) => (word === 'NODE' ? node : word));
      const consent = own.confirm === undefined ? [] : ['--confirm', own.confirm.join(',')];
      byLine.set(`\`${[...argv, ...consent].map(shellWord).join(' ')}\``, {
        role: own.role,
        argv,
        ...(own.confirm && { confirm: own.confirm }),
      });
    }

    commands.push(...byLine.values());
    text += [...byLine.keys()].slice(0, MAX_PRINTED_COMMANDS).join(' and ');
    if (byLine.size > MAX_PRINTED_COMMANDS) text += ` (likewise for ${byLine.size - MAX_PRINTED_COMMANDS} more)`;
  }

  return { text, commands };
}

function proseOf(remedy: Remedy): string {
  return [remedy]
    .flat()
    .filter((part) => typeof part === 'string')
    .join('');
}
