import { nodeNames } from '../../../base/node-names.ts';
import { RECOVERY_MS, sinceApiRestart } from '../../api-restart.ts';
import { formatSeconds } from '../../object-facts.ts';
import { defineRule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';

export const apiRestarted = defineRule({
  id: 'api-restarted',
  component: 'api',
  reads: ['observation', 'node-state'],
  uses: ['leaderless'],
  severity: 'warning',
  title: 'The API server has just restarted',
  why: 'The kubelets are reconnecting, and the scheduler and controller manager are restarting. Until they finish, no pods are scheduled, and `kubectl exec` may fail.',
  remedy: `Wait. The cluster recovers within ${RECOVERY_MS / 60_000} minutes of the restart.`,
  find: onCluster(({ nodes, at, leaderless }) => {
    const restarted = nodes.filter((node) => sinceApiRestart(node, at) !== undefined);
    const waiting = leaderless.map((name) => `${name} has no leader yet`);

    return (
      restarted.length > 0 && {
        summary: () => [`The API server has just restarted on ${nodeNames(namesOf(restarted))}`, ...waiting].join('; '),
        evidence: [
          ...restarted.map((node) => `it started on ${node.name} ${formatSeconds(sinceApiRestart(node, at) ?? 0)} ago`),
          ...waiting,
        ],
      }
    );
  }),
});
