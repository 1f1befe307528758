/** Reads whether a machine's firmware enforces Secure Boot. Talos reports that in maintenance mode too. */
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { securityKind } from '../../talos-api/resources/security.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread, valueOf, type NodeObservation } from './observation.ts';

export const secureBootFact: FactReaders<'secureBoot'> = {
  async secureBoot({ session, options }) {
    const isEnforced = await readSecureBoot(session, options);
    return isEnforced === undefined ? unread('the machine does not report it') : read(isEnforced, 'SecurityStates');
  },
};

/** Returns undefined if the machine does not say. */
export async function readSecureBoot(session: TalosNodeSession, options: CallOptions): Promise<boolean | undefined> {
  const state = await readOne(session, securityKind, undefined, options).catch(() => options.signal?.throwIfAborted());
  return state?.isSecureBoot;
}

/** Returns false if the state was not read, since that must stop nothing. */
export function enforcesSecureBoot({ facts }: Pick<NodeObservation, 'facts'>): boolean {
  return valueOf(facts.secureBoot) === true;
}
