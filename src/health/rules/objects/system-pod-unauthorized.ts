import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { apiServerArgs } from '../settings.ts';

/** A refused client retries at least once a minute. */
const RECENT_MS = 60_000;
/** An API server that has just started refuses valid tokens for some seconds. */
const LASTING_MS = 30_000;

export const systemPodUnauthorized: Rule = {
  id: 'system-pod-unauthorized',
  component: 'permissions',
  follows: ['time', 'etcd', 'control-plane', 'api'],
  reads: ['node-state'],
  quotesLogs: true,
  fails: 'status',
  normalDuring: ['boot', 'run'],
  title: 'The API server refuses the tokens of system pods',
  why: 'The issuer or the key of service account tokens has changed. The pods stay ready but see no changes, so new Services and pods are unreachable.',
  settings: [...apiServerArgs('service-account-issuer', 'api-audiences'), 'KubeServiceAccountConfig.issuer.issuerURL'],
  remedy: [
    'To get pods with valid tokens, run ',
    conditional('kubectl -n kube-system rollout restart daemonsets,deployments'),
    '. Also restart your own pods that use the Kubernetes API. If Services still fail, reboot the nodes, because kube-proxy can keep its broken rules.',
  ],
  find: onNodes(({ refusedPods = [], now }, evidence) => ({
    evidence: refusedPods.flatMap(({ pod, lines }) => {
      const last = lines.at(-1);
      if (last === undefined || (now ?? evidence.at) - last.at > RECENT_MS) return [];
      const hasLasted = lines.some(({ at }) => last.at - at >= LASTING_MS && last.at - at <= LASTING_MS + RECENT_MS);
      return hasLasted ? `pod ${pod}: ${condenseMessage(last.text)}` : [];
    }),
  })),
};
