import { renderDuration } from '../../../base/duration.ts';
import type { Rule } from '../../rule.ts';
import { namesOf, onNodes, controlPlaneEvidence } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const etcdLearnerStuck: Rule = {
  id: 'etcd-learner-stuck',
  component: 'etcd',
  follows: ['link', 'peers', 'disk'],
  reads: ['observation'],
  title: 'The etcd member is stuck as a learner',
  why: 'The learner is not catching up with the leader, so Talos cannot promote it. Up to three minutes is normal.',
  settings: [],
  remedy: [
    "Check the node's disk, and port 2380 between the control planes. To start over, run ",
    conditional('ichor reset NODE'),
    ', then ',
    conditional('ichor apply'),
    '.',
  ],
  texts: { etcd: ['can only promote a learner member which is in sync with leader'] },
  find: onNodes(({ facts: { etcd }, now }, evidence) => {
    const since = etcd?.kind === 'member' ? etcd.learnerSince : undefined;
    const waitedMs = (now ?? evidence.at) - (since ?? Infinity);

    return (
      waitedMs > 5 * 60_000 && {
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: [`a learner for ${renderDuration(waitedMs)}`],
      }
    );
  }),
};
