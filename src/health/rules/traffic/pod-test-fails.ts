import { inspect } from '../../remedy.ts';
import { COMPONENTS, defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { faultsText } from '../../pod-probe/comparison.ts';

export const podTestFails = defineRule({
  id: 'pod-test-fails',
  component: 'lookups',
  follows: COMPONENTS.slice(COMPONENTS.indexOf('machine'), COMPONENTS.indexOf('lookups') + 1),
  reads: ['system-workloads'],
  needs: ['olderFailedTests'],
  severity: 'warning',
  title: 'The last pod test has failed',
  why: 'It had also failed before the last change, or the doctor or the first test of the CNI has found it. No health check sees such a fault, and no test has passed since.',
  remedy: [inspect('ichor doctor --probe'), ' repeats the test and looks for the cause. A test that passes ends this.'],
  find: onCluster(({ olderFailedTests, probe }) => {
    const failed = faultsText(olderFailedTests);

    return probe === undefined && failed !== '' && { evidence: [failed], summary: () => failed.replace(/^p/, 'P') };
  }),
});
