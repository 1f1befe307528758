/**
 * Marks a request that was refused because the user gave limited credentials on purpose. The reason for a failed read is stored and passed on
 * as text, so the mark is a fixed phrase. Only the connections with such credentials use it: with full rights, a refusal is a failure.
 */
import { messageOf } from './errors.ts';

export const NOT_PERMITTED = 'not permitted with these credentials';

export function isNotPermitted(why: string | undefined): boolean {
  return why?.includes(NOT_PERMITTED) === true;
}

/** For `catch` on a read that only adds to a larger answer: gives undefined if it was not permitted, and rethrows any other failure. */
export function unlessNotPermitted(reason: unknown): undefined {
  if (!isNotPermitted(messageOf(reason))) throw reason;
}
