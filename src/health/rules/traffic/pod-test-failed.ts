import { faultsText } from '../../pod-probe/comparison.ts';
import { conditional, inspect } from '../../remedy.ts';
import { COMPONENTS, defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const podTestFailed = defineRule({
  id: 'pod-test-failed',
  component: 'lookups',
  follows: COMPONENTS.slice(COMPONENTS.indexOf('machine'), COMPONENTS.indexOf('lookups') + 1),
  reads: ['system-workloads'],
  needs: ['failedTests'],
  fails: 'status',
  normalDuring: ['run'],
  title: 'The pod test failed after a change',
  why: 'Pods that were started before the change may still work, so the other checks can pass. No test has passed since.',
  remedy: [inspect('ichor doctor --probe'), ' repeats the test and looks for the cause. A passing test clears this.'],
  find: onCluster(({ failedTests: failed, probe, sources }) => {
    // The rules of a fresh test know more.
    if (probe !== undefined || failed.length === 0) return false;

    // `status` lists no consequences, and must name the command that ends this.
    const isDoctor = sources.includes('logs');
    const suspects = failed[0]?.suspects;
    const undo = [
      `The failure began when ${suspects} changed. Undo that edit in the cluster file, and run `,
      conditional('ichor apply'),
      '.',
    ];

    return {
      evidence: [faultsText(failed)],
      follows: !isDoctor ? [] : undefined,
      remedy: suspects === undefined ? undefined : undo,
    };
  }),
});
