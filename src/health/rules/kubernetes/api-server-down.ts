import type { Rule } from '../../rule.ts';
import { combineFinders, namesOf, onCluster, onNodes, controlPlaneEvidence } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';
import { quotesTimeout } from '../../../base/system.ts';
import { API_SERVER } from '../settings.ts';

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
  restates: ['kubernetes-api'],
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
  find: combineFinders(
    onCluster(
      (evidence) =>
        evidence.kubernetes === undefined &&
        evidence.whyNoKubernetes !== undefined && {
          message: 'The Kubernetes API does not answer',
          mayPass: evidence.unread.some(quotesTimeout),
          involves: namesOf(controlPlaneEvidence(evidence)),
          remedy: [
            'Wait two minutes after a start. ',
            inspect('ichor logs CONTROL_PLANE kube-apiserver'),
            ' shows the log of an API server. If that one runs, allow TCP port 6443 from this computer. If it has not started since its settings were corrected, run ',
            conditional('ichor talosctl CONTROL_PLANE -- service kubelet restart'),
            '.',
          ],
          evidence: [`Kubernetes: ${evidence.whyNoKubernetes}`],
        },
    ),
    onNodes(
      ({ facts: { apiServer } }, { kubernetes }) =>
        kubernetes !== undefined && apiServer?.isReady === false && { evidence: [apiServer.why], mayPass: true },
    ),
  ),
};
