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
  title: 'The API server is unreachable',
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
          evidence: ['The kubelet does not replace static pods until it has reached an API server.'],
          remedy: [
            'Restart the kubelet (pods keep running): ',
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
          message: 'The Kubernetes API is unreachable',
          mayPass: quotesTimeout(evidence.whyNoKubernetes),
          involves: namesOf(controlPlaneEvidence(evidence)),
          remedy: [
            'If the node has just started, wait two minutes. ',
            inspect('ichor logs CONTROL_PLANE kube-apiserver'),
            " shows the API server's log. If the server is running, allow TCP port 6443 from this computer.",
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
      `The kubelet of ${first.name} does not run the API server's pod. If the node has just started, wait two minutes. `,
      inspect('ichor logs', first.name, 'kubelet'),
      ' shows why, such as a reservation that leaves too little CPU. If the config is right, run ',
      conditional('ichor talosctl', first.name, '--', 'service', 'kubelet', 'restart'),
      '.',
    ],
  };
}
