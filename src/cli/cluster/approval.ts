/** Prompts the user to approve a run. */
import { once } from 'node:events';
import { createInterface } from 'node:readline/promises';
import { IchorError } from '../../base/errors.ts';
import type { IchorContext } from '../context.ts';

const YES = /^y(es)?$/i;

/** Asks whether to run the plan, after the `warning` if there is one. Without a terminal, throws an error whose hint is `instead`. */
export async function askToRun(context: IchorContext, instead: string, warning?: string): Promise<boolean> {
  const question = warning === undefined ? 'Run this plan?' : `${warning} Run this plan?`;
  if (context.prompts !== undefined) return YES.test(await context.prompts.text(question, 'no'));
  if (!canAsk(context))
    throw new IchorError('refused', 'there is no terminal to ask whether to run this plan', { hint: instead });
  return askYesOrNo(context, question);
}

export function canAsk(context: IchorContext): boolean {
  return context.process.stderr.isTTY === true && process.stdin.isTTY;
}

export interface Question {
  /** The meaning of an empty answer; default: no. */
  readonly byDefault?: boolean;
  /** Cancels the question. */
  readonly signal?: AbortSignal;
  /** The message after Ctrl-C. */
  readonly stopped?: string;
}

export async function askYesOrNo(context: IchorContext, question: string, options: Question = {}): Promise<boolean> {
  const { byDefault = false } = options;
  const given = await askForText(context, `${question} ${byDefault ? '[Y/n]' : '[y/N]'}`, options);
  return byDefault ? !/^no?$/i.test(given) : YES.test(given);
}

/** Resolves with the trimmed answer, which is empty at the end of the input. */
export async function askForText(
  context: IchorContext,
  question: string,
  { signal, stopped = 'stopped before anything was changed' }: Question = {},
): Promise<string> {
  if (context.prompts !== undefined) return (await context.prompts.text(context.redactor.redact(question), '')).trim();

  using ask = createInterface({ input: process.stdin, output: process.stderr });
  // Depending on its version, Node reports Ctrl-D as a close or as an error. Both give an empty answer.
  const endOfInput = once(ask, 'close').then(() => '');

  try {
    const answer = ask.question(`${context.redactor.redact(question)} `, {
      signal: signal === undefined ? context.signal : AbortSignal.any([context.signal, signal]),
    });
    return (await Promise.race([answer, endOfInput])).trim();
  } catch (reason) {
    // During a prompt, readline receives Ctrl-C instead of the process.
    if (!(reason instanceof Error) || reason.name !== 'AbortError') throw reason;
    if (reason.message.includes('Ctrl+D')) return '';
    throw new IchorError('interrupted', stopped, {
      hint: 'Run the same command again to continue.',
    });
  }
}

/** Returns a yes/no prompt function, or undefined if there is no terminal. */
export function createYesNoPrompt(context: IchorContext): ((question: string) => Promise<boolean>) | undefined {
  return canAsk(context) ? (question) => askYesOrNo(context, question) : undefined;
}
