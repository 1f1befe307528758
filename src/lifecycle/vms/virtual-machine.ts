/** Restarts a VM with changed hardware, for use in step actions. */
import { IchorError } from '../../base/errors.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import type { PlannedChange } from '../../providers/proxmox/change.ts';
import { machinesOf, openNode, specOf } from '../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../core/step/step-context.ts';

/** Drains the node, shuts Talos down, changes these keys of its stopped VM, and starts the VM. */
export function restartWithChanges(node: string, planned: PlannedChange, context: StepContext): Promise<ActionOutcome> {
  const isServing = nodeIn(context.observation, node)?.reached.kind === 'secure';
  return machinesOf(context)
    .changeCold(specOf(context, node), planned, context, {
      async clear() {
        const clearing = isServing ? await context.clearNode() : undefined;
        return clearing?.kind === 'retry' ? clearing.why : undefined;
      },
      async shutDown() {
        const open = await openNode(node, context);
        // `force` skips only Talos' own drain.
        await open?.session.shutdown({ force: true }, open.options);
        if (open !== undefined) return true;
        if (isServing) throw new IchorError('unreachable', `${node} does not answer, and was not shut down`);
        return false;
      },
    })
    .finally(() => context.reach.release(node));
}
