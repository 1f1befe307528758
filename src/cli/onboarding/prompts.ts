/** Terminal prompts. Ctrl-C ends the command, and control characters in text from machines are escaped. */
import { select, text } from '@clack/prompts';
import { IchorError } from '../../base/errors.ts';
import { safeText } from '../terminal/safe-text.ts';

export interface Prompts {
  /** Prompts for text. `problemOf` validates the answer, and returns an error message if it is invalid. */
  text(question: string, proposal: string, problemOf: (answer: string) => string | undefined): Promise<string>;
  /** The first option is the default. */
  select<Value>(question: string, options: readonly (readonly [label: string, value: Value])[]): Promise<Value>;
}

export function terminalPrompts(signal: AbortSignal): Prompts {
  const common = (question: string) => ({ message: safeText(question, false), output: process.stderr, signal });
  const stopped = new IchorError('interrupted', 'stopped before anything was written');
  return {
    async text(question, proposal, problemOf) {
      const answer = await text({
        ...common(question),
        initialValue: safeText(proposal, false),
        validate: (typed = '') => problemOf(typed.trim()),
      });
      if (typeof answer === 'symbol') throw stopped;
      return answer.trim();
    },
    async select(question, options) {
      const answer = await select({
        ...common(question),
        options: options.map(([label], value) => ({ label: safeText(label, false), value })),
      });
      const chosen = typeof answer === 'symbol' ? undefined : options[answer];
      if (chosen === undefined) throw stopped;
      return chosen[1];
    },
  };
}
