import { OIDC_FAILURE, SETTLING_MS } from '../../object-facts.ts';
import { conditional, inspect, type Remedy } from '../../remedy.ts';
import { describeRepeats } from '../../repeated-errors.ts';
import { defineRule } from '../../rule.ts';
import { controlPlaneEvidence, namesOf, nodeNamed } from '../../search.ts';
import { NETWORK_POD_FAILURE } from './system-pod-errors.ts';

const RECENT_MS = 10 * 60_000;
/** Other rules judge these lines. */
const JUDGED = new RegExp(`plugin/errors|Corefile|${OIDC_FAILURE}`);

export const podRepeatsError = defineRule({
  id: 'pod-repeats-error',
  component: 'upkeep',
  follows: [
    'machine',
    'link',
    'peers',
    'etcd-member',
    'etcd',
    'control-plane',
    'api',
    'manifests',
    'permissions',
    'admission',
    'aggregation',
  ],
  severity: 'warning',
  reads: ['objects'],
  needs: ['podErrors', 'podLogs', 'pods', 'settledMs'],
  normalDuring: ['boot', 'run'],
  title: 'A system pod keeps logging an error',
  why: 'The doctor has no rule for this message. The pod is ready, but some of its work may fail.',
  remedy: remedyFor('NAMESPACE/POD', false),
  find(evidence) {
    const { podErrors, podLogs, pods, settledMs } = evidence;
    const withinMs = Math.min(RECENT_MS, settledMs - SETTLING_MS);

    return podErrors.flatMap(({ pod, node: name, lines }) => {
      if (pods.some((troubled) => troubled.name === pod)) return [];

      const node = nodeNamed(evidence, name);
      const now = evidence.nodes.find((one) => one.name === node)?.now ?? evidence.at;
      const isNetworkPod = podLogs.some((one) => one.pod === pod);
      const unknown = lines.filter(
        ({ at, text }) =>
          now - at < withinMs && !JUDGED.test(text) && !(isNetworkPod && NETWORK_POD_FAILURE.test(text)),
      );
      const repeats = describeRepeats(unknown, now);
      if (repeats.length === 0) return [];

      return {
        node,
        involves: namesOf(controlPlaneEvidence(evidence)),
        evidence: repeats.map((line) => `pod ${pod}, ${line}`),
        remedy: remedyFor(pod, pod.endsWith(`-${name}`)),
      };
    });
  },
});

/** Deleting a static pod's object does not restart it. */
function remedyFor(title: string, isStatic: boolean): Remedy {
  const [namespace = '', pod = ''] = title.split('/');
  return [
    inspect('kubectl -n', namespace, 'logs', pod),
    ' shows the lines around it. Fix the reported error, or undo the last change to the pod. Otherwise restart it with ',
    isStatic ? conditional('ichor reboot NODE') : conditional('kubectl -n', namespace, 'delete', 'pod', pod),
    '.',
  ];
}
