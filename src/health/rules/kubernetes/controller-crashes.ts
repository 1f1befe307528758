import { sinceApiRestart } from '../../api-restart.ts';
import type { Rule } from '../../rule.ts';
import { crashLoopsOf, onNodes } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { CONTROLLER_MANAGER, SCHEDULER, staticPodSettings } from '../settings.ts';
import { failingService } from '../../facts.ts';

const CONTROLLERS = /^kube-(scheduler|controller-manager)/;

const AFTER_HANDOVER = [
  'The component lost its connection to the API server. If the API server has just restarted, wait five minutes. Otherwise find out why it or etcd is slow. ',
  inspect('ichor logs NODE kube-apiserver'),
  ' shows its log.',
];

export const controllerCrashes: Rule = {
  id: 'controller-crashes',
  component: 'controllers',
  follows: ['etcd', 'control-plane', 'api'],
  reads: ['symptoms'],
  title: 'The scheduler or the controller manager keeps crashing',
  why: 'Both exit when they lose the API server. Once the API server is back, the kubelet may take five minutes to restart them.',
  settings: [...CONTROLLER_MANAGER, ...SCHEDULER],
  remedy: [
    inspect('ichor logs NODE kube-scheduler'),
    ' and ',
    inspect('ichor logs NODE kube-controller-manager'),
    ' show their logs. Correct any rejected setting.',
  ],
  find: onNodes((node, { at }) => {
    const found = crashLoopsOf(node, CONTROLLERS);
    const { evidence } = found;
    const crashes = (node.problems ?? []).filter(({ message }) => evidence.includes(message));
    if (crashes.every(({ isHandover }) => isHandover))
      return { ...found, normalDuring: ['boot', 'run', 'restart'], remedy: AFTER_HANDOVER };

    // The log may be gone, or may not show that the API server was lost. A run counts the crashes itself, and reverts a real loop.
    const mayFollowRestart =
      sinceApiRestart(node, at) !== undefined && crashes.every(({ refused }) => refused === undefined);

    return {
      ...found,
      settings: staticPodSettings(evidence),
      renews: failingService(node, CONTROLLERS),
      normalDuring: mayFollowRestart ? ['run'] : undefined,
    };
  }),
};
