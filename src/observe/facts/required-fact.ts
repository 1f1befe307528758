/** Reads a fact without which a command cannot decide. */
import { IchorError } from '../../base/errors.ts';
import type { Fact } from './observation.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** Throws if the fact is unread. `what` names it for the user: `the disks of w-1`. Call it only before any change. */
export function requireFact<T>(fact: Fact<T>, what: string): T {
  if (fact.kind === 'read') return fact.value;
  throw new IchorError('unreachable', `${what} could not be read: ${fact.why}`, {
    hint: `${NOTHING_CHANGED} Run the command again. If this persists, \`ichor doctor\` looks for the cause.`,
  });
}
