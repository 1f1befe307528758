/** Reports a failed command as text on stderr. With `--output json`, also prints the error as JSON on stdout. */
import { text_en, type ApplicationText } from '@stricli/core';
import { ERROR_CODES, IchorError, messageOf } from '../base/errors.ts';
import { describeArgumentError } from './argument-errors.ts';
import { Exit, exitCodeOf, renderFailure } from './failure.ts';
import { equivalentCommandHint } from './other-verbs.ts';
import { safeText } from './terminal/safe-text.ts';
import { forCluster, printJsonLine, type Output } from './output.ts';
import { wayInFromPath } from '../app/project/other-files.ts';

export function failureTexts(
  words: readonly string[],
  hasFlag: (flag: string) => boolean,
  context?: Output & { readonly cwd?: string },
): ApplicationText {
  const emitJsonError = (error: ErrorOutput | undefined): void => {
    if (error === undefined || context === undefined || !wantsJson(words)) return;
    printJsonLine(context, { error });
  };

  // stricli prints the returned texts itself.
  const printable = (text: string): string => safeText(context?.redactor.redact(text) ?? text, false);
  const reportFailure = (reason: unknown): string => {
    emitJsonError(errorOutput(reason));
    return printable(forCluster(context ?? {}, renderFailure(reason)));
  };
  const wrongInput = ({ message, hint }: { readonly message: string; readonly hint: string }): string => {
    emitJsonError({ code: 'invalid-input', exit: 1, message, hint });
    return printable(`error: ${message}\n  hint: ${hint}`);
  };

  return {
    ...text_en,
    exceptionWhileRunningCommand: reportFailure,
    commandErrorResult: reportFailure,
    exceptionWhileLoadingCommandFunction: reportFailure,
    exceptionWhileParsingArguments: (reason) => wrongInput(describeArgumentError(reason, words[0], hasFlag)),
    noCommandRegisteredForInput: (args) => {
      const wayIn =
        words[0] === 'import' && context?.cwd !== undefined ? wayInFromPath(context.cwd, args.input) : undefined;
      if (wayIn !== undefined)
        return wrongInput({ message: `\`ichor import\` needs the kind of source before ${args.input}`, hint: wayIn });

      const here = equivalentCommandHint(args.input, words[0]);
      if (here !== undefined) return wrongInput({ message: `Ichor has no command \`${args.input}\``, hint: here });

      return wrongInput({
        message: text_en.noCommandRegisteredForInput(args),
        hint: '`ichor help all` lists the commands.',
      });
    },
  };
}

/** The last line of standard output of a command that failed; schema/output.schema.json describes it. */
interface ErrorOutput {
  readonly code: string;
  /** The exit code of the program. */
  readonly exit: number;
  readonly message: string;
  readonly hint?: string;
  readonly where?: IchorError['where'];
  readonly findings?: readonly unknown[];
}

/** Returns undefined for an `Exit` whose command has already printed its result. */
function errorOutput(reason: unknown): ErrorOutput | undefined {
  if (reason instanceof Exit) return reason.error && { ...reason.error, exit: reason.code };

  const exit = exitCodeOf(reason);
  if (!(reason instanceof IchorError)) {
    const code = exit === ERROR_CODES.internal.exit ? 'internal' : 'invalid-input';
    return { code, exit, message: messageOf(reason) };
  }

  const { code, message, hint, where } = reason;
  return { code, exit, message, hint, where };
}

/** True if the arguments request JSON. In some talosctl-compatible commands, `-o` names a file instead. */
function wantsJson(words: readonly string[]): boolean {
  const isFile = /^(config (generate|patch)|secrets (generate|import|decrypt)) /.test(`${words.join(' ')} `);
  return words.some((word, index) => {
    const next = words[index + 1];
    return (
      word === '--output=json' ||
      (word === '--output' && next === 'json') ||
      (!isFile && (word === '-o=json' || (word === '-o' && next === 'json')))
    );
  });
}
