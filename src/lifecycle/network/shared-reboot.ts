/** A move and a rename reboot their node anyway, so they take along the settings that only a boot applies. */
import { rebootForConfig, rebootingStepOf } from '../config/index.ts';
import { withoutSteps } from '../core/plan/plan.ts';
import type { Draft } from '../core/step/draft.ts';
import type { Step, Texts } from '../core/step/step.ts';

/** The settings of the `reboot-for-config` step that a step replaces. */
export type BootChanges = { bootChanges?: Texts; bootPlaces?: Texts };

/** What follows "with a reboot" in a step's description. */
export function bootText({ bootChanges }: BootChanges): string {
  return bootChanges === undefined ? '' : ` that also applies ${bootChanges.join(', ')}`;
}

export function withSharedReboots({ steps }: Draft): readonly Step[] {
  let shared: readonly Step[] = steps;
  for (const { id, node, args } of rebootForConfig.among(steps)) {
    const host = rebootingStepOf(steps, node);
    // New subnets of etcd need that step's own wait.
    if (host === undefined || args.peerSubnets !== undefined) continue;

    const taken: BootChanges = { bootChanges: args.changes, bootPlaces: args.places };
    shared = withoutSteps(shared, (step) => step.id !== id).map((step) =>
      step.id === host.id ? { ...step, args: { ...step.args, ...taken } } : step,
    );
  }

  return shared;
}
