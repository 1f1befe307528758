/** Terminal prompts. Ctrl-C ends the command, and control characters in text from machines are escaped. */
import { password, select, text } from '@clack/prompts';
import { IchorError } from '../../base/errors.ts';
import { safeText } from '../terminal/safe-text.ts';

export interface Prompts {
  /** Enter alone gives the proposal, and typing replaces it. A secret answer is not shown. */
  text(question: string, proposal: string, options?: { readonly isSecret: boolean }): Promise<string>;
  /** The first option is the default. */
  select<Value>(question: string, options: readonly (readonly [label: string, value: Value])[]): Promise<Value>;
}

type AnswerCheck = (answer: string) => string | undefined | Promise<string | undefined>;

/** Repeats the question, with the problem on a line above it, until the answer has none. */
export async function ask(
  prompts: Prompts,
  question: string,
  proposal: string,
  problemOf: AnswerCheck,
): Promise<string> {
  let preface = '';
  for (;;) {
    const answer = await prompts.text(preface + question, proposal);
    const problem = await problemOf(answer);
    if (problem === undefined) return answer;
    preface = `${problem}\n   `;
  }
}

/** The answer for an empty value, since Enter alone takes the proposal. */
export const NONE = 'none';

/** Asks for a list, and checks each of its items. */
export async function askList(
  prompts: Prompts,
  question: string,
  proposal: readonly string[],
  problemOf: (item: string) => string | undefined,
): Promise<readonly string[]> {
  const itemsOf = (text: string): readonly string[] =>
    text === NONE ? [] : [...new Set(text.split(/[\s,]+/).filter(Boolean))];
  return itemsOf(
    await ask(prompts, question, proposal.join(', ') || NONE, (text) => itemsOf(text).map(problemOf).find(Boolean)),
  );
}

export function terminalPrompts(signal: AbortSignal): Prompts {
  const common = (question: string) => ({ message: safeText(question, false), output: process.stderr, signal });
  const stopped = new IchorError('interrupted', 'stopped before anything was written');

  return {
    async text(question, proposal, options) {
      const answer = await (options?.isSecret === true ? password : text)({
        ...common(question),
        placeholder: safeText(proposal, false),
        defaultValue: safeText(proposal, false),
      });
      if (typeof answer === 'symbol') throw stopped;

      // An empty password comes back as undefined.
      return (answer ?? '').trim() || proposal;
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
