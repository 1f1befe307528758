/**
 * Follows a Talos sequence's events until the node's API goes down. They are the only record of a failure, since Talos then reboots the node
 * unchanged.
 */
import { IchorError } from '../../../base/errors.ts';
import type { TalosNodeSession } from '../../../talos-api/port.ts';
import type { OpenNode } from './change-node.ts';

export interface RequestedSequence {
  /** The sequence's name, such as `upgrade`. */
  readonly name: string;
  readonly actorId: string;
}

export async function followSequence(
  { name: node, session, options }: Pick<OpenNode, 'name' | 'session' | 'options'>,
  { name, actorId }: RequestedSequence,
): Promise<void> {
  const why = await readSequenceFailure(session, actorId, options.signal);
  if (why === undefined) return;
  throw new IchorError('failed', `the ${name} of ${node} failed: ${why}`, {
    hint: `Talos reboots ${node} unchanged. Its console shows the cause. Fix that, then run this again.`,
  });
}

async function readSequenceFailure(
  session: TalosNodeSession,
  actorId: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    for await (const { payload } of session.events({ tailEvents: -1, actorId }, { signal }))
      if (payload.kind === 'sequence' && payload.error?.code === 'fatal') return payload.error.message;
  } catch {
    // The node went down or the connection broke. The next observation shows the result.
    signal.throwIfAborted();
  }
  return undefined;
}
