import type { Rule } from '../../rule.ts';
import { crashLoopsOf, namesOf, onNodes, controlPlaneEvidence } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { API_SERVER } from '../settings.ts';

export const apiServerCrashes: Rule = {
  id: 'api-server-crashes',
  component: 'control-plane',
  follows: ['machine', 'peers', 'disk', 'etcd-member', 'etcd', 'control-plane'],
  reads: ['symptoms'],
  title: 'The API server keeps crashing',
  why: 'The API server needs etcd. If etcd is healthy, the last log line gives the reason.',
  settings: API_SERVER,
  remedy: [
    inspect('ichor logs NODE kube-apiserver'),
    ' shows its log, even while the Kubernetes API is down. Correct any rejected setting.',
  ],
  renews: 'kube-apiserver',
  find: onNodes((node, evidence) => ({
    involves: node.facts.etcd?.kind === 'silent' ? namesOf(controlPlaneEvidence(evidence)) : [],
    ...crashLoopsOf(node, /^kube-apiserver/),
  })),
};
