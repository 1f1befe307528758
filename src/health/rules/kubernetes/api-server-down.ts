import type { Rule } from '../../rule.ts';
import { combineFinders, namesOf, onCluster, onNodes, controlPlaneEvidence } from '../../search.ts';
import { conditional, inspect, cure } from '../../remedy.ts';
import { quotesTimeout } from '../../../base/system.ts';
import { failedDials } from '../../messages/failed-dials.ts';
import { API_SERVER } from '../settings.ts';
import { hasStuckKubelet, missingStaticPods } from '../../../observe/facts/not-in-effect.ts';
import type { NodeEvidence } from '../../evidence.ts';

export const apiServerDown: Rule = {
  id: 'api-server-down',
  component: 'api',
  follows: [
    'machine',
    'link',
    'time',
    'peers',
    'disk',
    'images',
    'runtime',
    'etcd-member',
    'etcd',
    'kubelet',
    'control-plane',
  ],
  reads: ['observation'],
  normalDuring: ['boot', 'run', 'restart'],
  title: 'The API server does not answer',
  why: 'The API server needs up to two minutes to start. If it is running but unreachable, its `bind-address` or port is wrong, or a firewall blocks it.',
  settings: API_SERVER,
  remedy: [
    inspect('ichor logs NODE kube-apiserver'),
    ' shows its log, and ',
    inspect('ichor services NODE'),
    ' shows what the node waits for. If etcd is healthy and the API server stays down, run ',
    conditional('ichor reboot NODE'),
    '.',
  ],
  texts: { other: ['The connection to the server …:6443 was refused', ...failedDials(6443)] },
  find: combineFinders(
    onNodes(
      ({ facts }) =>
        hasStuckKubelet(facts.notInEffect) && {
          message: 'The kubelet does not start the corrected API server',
          evidence: ['The kubelet has reached no API server since it started, and so replaces no static pod.'],
          remedy: [
            'Restart the kubelet, which stops no pod: ',
            cure('ichor talosctl NODE -- service kubelet restart'),
            '.',
          ],
          settings: [],
          normalDuring: ['run'],
        },
    ),
    onCluster(
      (evidence) =>
        !evidence.isApiUp &&
        !evidence.nodes.some(({ facts }) => hasStuckKubelet(facts.notInEffect)) &&
        evidence.whyNoKubernetes !== undefined && {
          message: 'The Kubernetes API does not answer',
          mayPass: quotesTimeout(evidence.whyNoKubernetes),
          involves: namesOf(controlPlaneEvidence(evidence)),
          remedy: [
            'Wait two minutes after a start. ',
            inspect('ichor logs CONTROL_PLANE kube-apiserver'),
            ' shows the log of an API server. If that one runs, allow TCP port 6443 from this computer.',
          ],
          evidence: [`Kubernetes: ${evidence.whyNoKubernetes}`],
          ...adviceOnMissingPod(controlPlaneEvidence(evidence)),
        },
    ),
    onNodes(
      (node, { isApiUp }) =>
        isApiUp &&
        node.facts.apiServer?.isReady === false && {
          evidence: [node.facts.apiServer.why],
          mayPass: true,
          ...adviceOnMissingPod([node]),
        },
    ),
  ),
};

/** An API server whose pod does not exist has no log, and has never read its settings, so none of them is a suspect. */
function adviceOnMissingPod(nodes: readonly NodeEvidence[]): Pick<Rule, 'settings' | 'remedy'> | undefined {
  const [first] = nodes;
  const lacksPod = ({ facts }: NodeEvidence): boolean =>
    missingStaticPods(facts.notInEffect).includes('kube-apiserver');
  if (first === undefined || !nodes.every(lacksPod)) return undefined;

  return {
    settings: [],
    remedy: [
      `The kubelet of ${first.name} does not run the API server's pod. Wait two minutes after a start. `,
      inspect('ichor logs', first.name, 'kubelet'),
      ' shows why, such as a reservation that leaves too little CPU. If the config is right, run ',
      conditional('ichor talosctl', first.name, '--', 'service', 'kubelet', 'restart'),
      '.',
    ],
  };
}
