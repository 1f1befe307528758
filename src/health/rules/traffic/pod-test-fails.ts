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
  why: 'The test failed before the last change, in the doctor, or after the CNI was installed. It has not passed since, and no health check detects this.',
  remedy: [inspect('ichor doctor --probe'), ' repeats the test and looks for the cause. A passing test clears this.'],
  find: onCluster(({ olderFailedTests, probe }) => {
    const failed = faultsText(olderFailedTests);

    return probe === undefined && failed !== '' && { evidence: [failed], summary: () => failed.replace(/^p/, 'P') };
  }),
});
