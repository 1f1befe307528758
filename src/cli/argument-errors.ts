/** Explains command-line errors, and suggests what to type instead. */
import { ArgumentScannerError, formatMessageForArgumentScannerError } from '@stricli/core';
import { messageOf } from '../base/errors.ts';
import { shellWord } from '../base/shell-word.ts';
import { equivalentFlagHint } from './other-verbs.ts';

export function describeArgumentError(
  reason: unknown,
  command: string | undefined,
  hasFlag: (flag: string) => boolean,
): { readonly message: string; readonly hint: string } {
  let hint = (command !== undefined && PROGRAM_HINTS[command]) || HELP_HINT;
  if (!(reason instanceof ArgumentScannerError)) return { message: messageOf(reason), hint };

  const message = formatMessageForArgumentScannerError(reason, {
    ArgumentParseError: ({ externalFlagNameOrPlaceholder: name, exception }) =>
      `${/^[a-z]/.test(name) && !name.includes('|') ? `--${name}: ` : ''}${messageOf(exception)}`,
    UnexpectedPositionalError: ({ expectedCount, input }) => {
      if (expectedCount === 0 && /\.ya?ml$/.test(input)) {
        if (hasFlag('file')) hint = `Specify the cluster file with --file ${shellWord(input)}.`;
        else if (hasFlag('to')) hint = `Use --to for the output path. ${HELP_HINT}`;
      }
      return expectedCount === 0
        ? `${JSON.stringify(input)}: this command takes flags only`
        : `${JSON.stringify(input)} is one argument too many, expected ${expectedCount}`;
    },
    UnsatisfiedPositionalError: ({ placeholder }) => `${placeholder} is missing`,
    UnsatisfiedFlagError: ({ externalFlagName }) => `--${externalFlagName} needs a value`,
    UnexpectedFlagError: ({ externalFlagName, previousInput, input }) =>
      `--${externalFlagName} is given twice: ${JSON.stringify(previousInput)} and ${JSON.stringify(input)}`,
    EnumValidationError: ({ externalFlagName, input, values }) =>
      `--${externalFlagName}: expected ${values.join(' or ')}, got ${JSON.stringify(input)}`,
    FlagNotFoundError: ({ input, corrections }) => {
      if (corrections.length > 0) hint = `Did you mean ${corrections.map((name) => `--${name}`).join(' or ')}?`;
      if (input === 'json' && hasFlag('output')) hint = 'Write `-o json`.';
      hint = equivalentFlagHint(command, input) ?? hint;
      return `there is no flag --${input} here`;
    },
    AliasNotFoundError: ({ input }) => `there is no flag -${input} here`,
  });

  return { message, hint };
}

const PROGRAM_HINTS: Readonly<Record<string, string>> = {
  talosctl: 'Write -- before the arguments for talosctl: `ichor talosctl NODE -- get members -o yaml`.',
  kubectl: 'Write -- before the arguments for kubectl: `ichor kubectl -- get pods -A`.',
};
const HELP_HINT = 'Run the command with --help to see its arguments and flags.';
