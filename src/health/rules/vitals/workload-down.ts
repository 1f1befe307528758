import { roughDuration } from '../../../base/duration.ts';
import { inspect, type Remedy } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { confinedTo, isUp, namesOf, nodeNamed } from '../../search.ts';
import type { DownWorkload } from '../../vitals/vitals.ts';

/** What to do about a pod in this state. */
const ADVICE: readonly (readonly [reason: RegExp, advice: string])[] = [
  [/OOMKilled/, 'Raise its memory limit.'],
  [/Image/, 'Correct the name of its image, or its access to the registry.'],
  [/Unschedulable/, 'Make room on a node, or relax its requests and selectors.'],
  [/ContainerCreating|ConfigError/, 'Restore the volume, Secret or ConfigMap that it is waiting for.'],
];
const HAS_STARTED = /CrashLoop|Error$|OOMKilled/;
const UNDO = 'If a recent change caused this, undo that change.';

export const workloadDown = defineRule({
  id: 'workload-down',
  component: 'services',
  follows: ['machine', 'disk', 'images', 'kubelet', 'controllers', 'cni', 'node', 'admission', 'workloads'],
  severity: 'warning',
  reads: ['vitals'],
  needs: ['downWorkloads'],
  normalDuring: ['boot', 'run'],
  title: 'A Deployment or StatefulSet has had no ready pod for three minutes',
  why: 'The workload had ready pods and was not scaled to zero, so the application is down.',
  remedy: [UNDO, ' ', inspect('kubectl -n NAMESPACE describe pod POD'), ' shows the details.'],
  find: (evidence) =>
    evidence.downWorkloads.map((workload) => {
      const { kind, name, since, pods } = workload;
      const message = `The ${kind} ${name} has no ready pod`;
      const states = pods.map(
        ({ name: pod, node, reason }) => `the pod ${pod}${node ? ` on ${node}` : ''} is ${reason}`,
      );
      const [first = 'it has no pods'] = states;
      const placed = pods.flatMap(({ node }) => (node === undefined ? [] : nodeNamed(evidence, node)));

      return {
        subject: `${kind} ${name}`,
        message,
        evidence: [first, ...states.slice(1)],
        summary: () => `The ${kind} ${name} has had no ready pod for ${roughDuration(evidence.at - since)}: ${first}`,
        involves: placed.length > 0 ? placed : namesOf(evidence.nodes.filter((node) => !isUp(node))),
        // A pod that has started is past the faults of images, admission and the pod network.
        follows: pods.some(({ reason }) => HAS_STARTED.test(reason))
          ? ['machine', 'disk', 'kubelet', 'workloads']
          : undefined,
        workloads: confinedTo([name]).workloads,
        remedy: remedyFor(workload),
        since,
      };
    }),
});

function remedyFor({ kind, name, pods: [pod] }: DownWorkload): Remedy {
  const [namespace = '', own = ''] = (pod?.name ?? name).split('/');
  const advice = ADVICE.find(([reason]) => reason.test(pod?.reason ?? ''))?.[1] ?? UNDO;
  const look = /CrashLoop|Error/.test(pod?.reason ?? '') && advice === UNDO ? ['logs', '--previous'] : ['describe'];

  return [
    `${advice} `,
    inspect('kubectl -n', namespace, ...look, `${pod ? 'pod' : kind.toLowerCase()}/${own}`),
    ' shows the details.',
  ];
}
