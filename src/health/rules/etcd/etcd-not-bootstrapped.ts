import type { Rule } from '../../rule.ts';
import { isUp, namesOf, onCluster, controlPlaneEvidence, preferringRestore } from '../../search.ts';
import { thenApply } from '../../remedy.ts';

export const etcdNotBootstrapped: Rule = {
  id: 'etcd-not-bootstrapped',
  component: 'etcd',
  follows: ['machine', 'time', 'images', 'etcd-member'],
  reads: ['observation'],
  title: 'etcd was not bootstrapped',
  why: 'The control planes are waiting for a bootstrap, because Talos never starts a new etcd cluster automatically. A cluster whose only member was wiped looks the same.',
  settings: [],
  remedy: ['For a new cluster', thenApply(', run '), '. If the cluster had data, restore it from a backup instead.'],
  texts: { talos: ['etcd is waiting to join the cluster'] },
  find: preferringRestore(
    onCluster((evidence) => {
      const planes = controlPlaneEvidence(evidence);
      return (
        planes.some(isUp) &&
        planes.filter(isUp).every(({ facts }) => facts.etcd?.kind === 'none') && {
          involves: namesOf(planes),
          evidence: planes.filter(isUp).map(({ name }) => `${name}: etcd has no data, and waits to join`),
        }
      );
    }),
  ),
};
