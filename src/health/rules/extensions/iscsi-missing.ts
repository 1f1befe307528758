import { defineRule } from '../../rule.ts';
import { inPods } from '../../search.ts';
import { thenApply } from '../../remedy.ts';

export const iscsiMissing = defineRule({
  id: 'iscsi-missing',
  component: 'workloads',
  follows: ['extensions'],
  reads: ['pods'],
  needs: ['pods'],
  title: 'A storage driver needs iSCSI tools that the node lacks',
  why: 'On Talos, the iSCSI tools require the extensions iscsi-tools and util-linux-tools.',
  settings: [],
  remedy: [
    'Add the storage feature, or both extensions, to every node that uses its volumes',
    thenApply('. Then run '),
    '.',
  ],
  texts: { other: ['make sure you have iscsiadm'], assumed: ['iscsiadm: No such file', 'iscsiadm: not found'] },
  find: inPods,
});
