import type { Rule } from '../../rule.ts';
import { crashesOf, namesOf, onNodes, planesOf } from '../../search.ts';

export const controlPlaneCrashes: Rule = {
  id: 'control-plane-crashes',
  part: 'control-plane',
  follows: ['machine', 'peers', 'disk', 'etcd-member', 'etcd', 'control-plane'],
  title: 'A component of the control plane keeps crashing',
  why: 'The API server needs etcd, and the others need the API server. Otherwise the last line names the reason.',
  remedy: '`ichor logs NODE kube-apiserver` shows its log, also while the Kubernetes API is down; likewise the others.',
  find: onNodes((node, evidence) => ({
    involves: node.facts.etcd?.kind === 'silent' ? namesOf(planesOf(evidence)) : [],
    evidence: crashesOf(node, /^kube-/),
  })),
};
