import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { defineRule } from '../../rule.ts';
import { conditional, type Remedy } from '../../remedy.ts';
import { confinedTo } from '../../search.ts';
import { ifQuoted } from '../settings.ts';
import type { With } from '../../needs.ts';

export const podSecurity = defineRule({
  id: 'pod-security',
  component: 'workloads',
  reads: ['pods'],
  needs: ['events', 'unreadyWorkloads'],
  uses: ['refusals'],
  title: 'Pod Security rejects pods',
  why: 'Outside kube-system, Talos enforces the baseline level, which forbids host paths and privileged pods.',
  settings: ifQuoted('cluster.apiServer.admissionControl', 'KubeAdmissionControlConfig'),
  remedy: remedyFor('NAME'),
  texts: { apiserver: ['violates PodSecurity'] },
  find: (evidence, matches) =>
    evidence.events
      .filter(({ object, message }) => matches(message) && !hasRecovered(object, evidence))
      .map(({ object, message, provisionerNamespace = 'NAME' }) => ({
        evidence: [`${object}: ${condenseMessage(message.replace(/.*(?=violates)/, ''))}`],
        ...confinedTo([object.replace(/^\S+ /, '')]),
        // The pod that is refused for a PVC is its provisioner's.
        remedy: remedyFor(
          object.startsWith('PersistentVolumeClaim ') ? provisionerNamespace : (object.split(/[ /]/)[1] ?? 'NAME'),
        ),
      })),
});

/** An event outlives its cause. Nothing tells whether a Job has got its pod since, so its event always counts. */
function hasRecovered(
  object: string,
  { unreadyWorkloads, refusals, sources }: With<'unreadyWorkloads' | 'refusals'>,
): boolean {
  const [, name] = /^(?:ReplicaSet|DaemonSet|StatefulSet) (.*)/.exec(object) ?? [];
  if (name === undefined || !sources.includes('objects')) return false;

  const lacking = [
    ...unreadyWorkloads.map((one) => one.name),
    ...refusals.map((one) => one.object.replace(/^\S+ /, '')),
  ];

  return !lacking.some((owner) => name.startsWith(owner));
}

function remedyFor(namespace: string): Remedy {
  return [
    'If the workload needs host paths or privileges, run ',
    conditional('kubectl label --overwrite namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged'),
    '. Its controller may take some minutes to try again.',
  ];
}
