import { isTrue } from '../../../kubernetes/port.ts';
import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { HOSTNAME } from '../../../talos/settings/rows/network.ts';
import { THE_FILE } from '../../file-terms.ts';

export const hostnameChanged = defineRule({
  id: 'hostname-changed',
  component: 'kubelet',
  reads: ['observation', 'system-workloads'],
  needs: ['nodeObjects'],
  title: "The node's hostname differs from the cluster file",
  why: 'Its kubelet registers a second Node under that name. The original Node and its pods become NotReady.',
  settings: [],
  remedy: [conditional('ichor apply'), ' restores the name after you confirm.'],
  find: onNodes(({ name, facts }, { nodeObjects }) => {
    const change = facts.config?.differences.find(HOSTNAME.is);
    const [running, wanted] = [change?.from, change?.to].map((hostname) => hostname?.split('.')[0]);

    // After an edit of the file, no Node has the new name yet.
    const left = nodeObjects.find((node) => node.name === wanted);
    if (running === undefined || running === wanted || left === undefined || isTrue(left.conditions, 'Ready'))
      return false;

    return {
      summary: (nodes) => `${nodes} runs under the hostname ${running}, so its Node ${wanted} is not Ready`,
      message: `The node's hostname was changed to ${running}`,
      evidence: [
        `its config has the hostname ${running}, but the cluster file specifies ${wanted}`,
        `the Node ${wanted} is not Ready`,
      ],
      involves: [running],
      remedy: [
        'Run ',
        { ...conditional('ichor apply'), confirm: [`rename:${name}`] },
        `, which reboots the node as ${wanted}. To keep the new name, rename the node in ${THE_FILE} instead.`,
      ],
    };
  }),
});
