/** Runs the checks under `gates` once, before a whole cluster is wiped. For a single node, the engine runs them right before the drain. */
import { IchorError } from '../../../base/errors.ts';
import { skippedGates } from '../consent/consent.ts';
import { definePrecaution } from './precaution.ts';
import type { ClusterStep } from '../step/step.ts';

/** `first` is the node name that is passed to the checks. */
export const checkGates = definePrecaution<ClusterStep<{ first: string }>>({
  kind: 'check-gates',
  describe: () => 'check the gates in the cluster file',
  outcome: () => ({ does: [], before: 'the gates must pass' }),
  async run({ args }, { gates, confirmed, signal }) {
    if (gates === undefined) return 'gates are not checked on simulated machines';
    const why = await gates({ node: args.first, when: 'before', skips: skippedGates(confirmed) }, signal);
    if (why === undefined) return 'the gates pass';
    throw new IchorError('refused', `a gate in the cluster file does not pass: ${why}`, {
      hint: 'Nothing was wiped. Repair what the gate checks, or remove it from the file, and run this again.',
    });
  },
});
