/** Pulls an image before the change that needs it, so that an unreachable registry stops the run early. */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { isTransientText, retryDownload } from '../../../base/network-policy.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import type { OpenNode } from './change-node.ts';
import type { StepContext } from './step-context.ts';
import type { ImageStore } from '../../../talos-api/port.ts';

/**
 * Resolves with the image's name in the node's store. An image that is already present is not pulled again. A transient failure gets further
 * attempts, since Talos 1.14 makes only one (siderolabs/talos commit 6e3d0c55c).
 */
export async function pullImage(
  { name, session, options }: OpenNode,
  image: string,
  store: ImageStore,
  { clock }: Pick<StepContext, 'clock'>,
): Promise<string> {
  const { signal } = options;
  try {
    const pulled = await retryDownload(() => session.imagePull(image, store, options), { clock, signal }, wasTriedOnce);
    return pulled.name;
  } catch (reason) {
    signal.throwIfAborted();
    // These errors say nothing about the registry, and the engine repeats the step.
    if (isTalosError(reason, 'unreachable', 'in-progress', 'not-available-yet')) throw reason;

    const why = messageOf(reason);
    const check = isTransientText(why)
      ? 'Several attempts failed. Check that the registry is up and that the node can reach it.'
      : 'Check that the image exists and that the node can reach the registry. Look at its name servers, its routes and `machine.registries`.';
    throw new IchorError('failed', `${name} cannot pull ${image}: ${why}`, {
      cause: reason,
      hint: `${name} was not changed to this image, and finished steps stay in place. ${check} Then run this again.`,
    });
  }
}

/** Up to 1.13, Talos repeats a pull for 20 minutes by itself, and then lists the errors. */
function wasTriedOnce(message: string): boolean {
  return !message.includes('error(s) occurred');
}
