import type { Rule } from '../../rule.ts';
import { controlPlaneEvidence, onNodes } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { isStarting } from '../../../observe/facts/node-state.ts';

/** A firewall spares open connections, so a closed port shows first when a member boots. */
const BEHIND_FIREWALL = [
  'etcd is running but not serving, and a control plane has an ingress firewall. ',
  inspect('ichor doctor'),
  ' tests whether port 2380 is blocked. If it is not, wait a few minutes.',
];

export const nodeStarting: Rule = {
  id: 'node-starting',
  component: 'machine',
  reads: ['observation'],
  title: 'The node is installing or starting',
  why: 'Its services, its Node and its pods come up one after another.',
  remedy: 'Wait a few minutes.',
  severity: 'warning',
  find: onNodes(({ facts: { stage, etcd, starts = {} }, now }, evidence) => {
    if (stage === undefined || !isStarting(stage, starts, now ?? evidence.at)) return false;

    const pods = stage.unmet.find(({ name }) => name === 'staticPods');
    const mayBeBlocked =
      etcd?.kind === 'silent' &&
      etcd.service === 'Running' &&
      !evidence.sources.includes('connections') &&
      controlPlaneEvidence(evidence).some(({ config }) => config?.hasFirewall === true);

    return {
      evidence: [
        `its stage is ${stage.stage}, and Talos does not report it as ready yet${pods === undefined ? '' : ` (${pods.reason})`}`,
      ],
      remedy: mayBeBlocked ? BEHIND_FIREWALL : undefined,
    };
  }),
};
