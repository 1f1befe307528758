/** Pulls an image before the change that needs it, so that an unreachable registry stops the run early. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import type { OpenNode } from './change-node.ts';

export async function pullImage(
  { name, session, options }: OpenNode,
  image: string,
  store: 'cri' | 'system',
): Promise<void> {
  try {
    await session.imagePull(image, store, options);
  } catch (reason) {
    options.signal.throwIfAborted();
    if (isTalosError(reason, 'unreachable', 'in-progress', 'not-available-yet')) throw reason;
    throw new IchorError('failed', `${name} cannot pull ${image}: ${messageOf(reason)}`, {
      cause: reason,
      hint: 'Nothing was changed. Check that the version exists, and that the node reaches the registry: its name servers, its route there, `machine.registries`.',
    });
  }
}
