import type { Rule } from '../../rule.ts';
import { namesOf, onNodes, controlPlaneEvidence } from '../../search.ts';

export const etcdCannotJoin: Rule = {
  id: 'etcd-cannot-join',
  component: 'etcd',
  follows: ['machine', 'link', 'time', 'peers', 'images', 'etcd-member', 'etcd'],
  reads: ['observation'],
  quotesLogs: true,
  normalDuring: ['boot', 'run'],
  title: 'The control plane has not joined etcd',
  why: 'A new control plane finds the members through the Kubernetes API at the endpoint. etcd accepts no new member while an existing one is down.',
  remedy: 'Wait two minutes. Then check that the node can reach the endpoint, and ports 2379 and 2380 of the members.',
  texts: { talos: ['no controlplane endpoints discovered yet'] },
  find: onNodes(
    (node, evidence) =>
      node.facts.etcd?.kind === 'none' &&
      controlPlaneEvidence(evidence).some(({ facts }) => facts.etcd?.kind === 'member') && {
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: [
          `its etcd is ${node.facts.etcd.service}, and has no data`,
          ...(node.facts.etcd.problem === undefined ? [] : [node.facts.etcd.problem]),
        ],
      },
  ),
};
