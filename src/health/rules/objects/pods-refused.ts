import { isSystem, refusalText, isDecidedRefusal } from '../../object-facts.ts';
import { defineRule } from '../../rule.ts';
import { deleteCommand, conditional } from '../../remedy.ts';
import { confinedTo } from '../../search.ts';

export const podsRefused = defineRule({
  id: 'pods-refused',
  component: 'admission',
  follows: ['manifests', 'permissions'],
  reads: ['objects'],
  needs: ['events'],
  uses: ['refusals'],
  normalDuring: ['boot', 'run'],
  title: "The API server rejects a workload's pods",
  why: 'A quota, a LimitRange or an admission policy forbids them, or their ServiceAccount or class is missing. Existing pods keep running, but cannot be replaced.',
  remedy: 'Change or delete the object in the message, or make the workload comply.',
  texts: {
    apiserver: [
      'exceeded quota',
      'failed quota',
      'error looking up service account',
      'denied the request',
      'denied request',
    ],
  },
  find: ({ refusals, events }) =>
    refusals.flatMap(({ object, message, by }) => {
      const hasOwnRule =
        message.includes('failed calling webhook') ||
        (message.includes('violates PodSecurity') &&
          events.some((event) => event.message.includes('violates PodSecurity')));

      // Ignore two harmless refusals: a policy may rightly reject the sample pod, and a full quota frees up when an existing pod is replaced.
      const isIntended = by === 'sample' || (by === 'dry-run' && /exceeded quota(?!.*limited: \S*=0\b)/.test(message));
      if (hasOwnRule || isIntended) return [];

      const quota = /(?:exceeded|failed) quota: ([\w.-]+)/.exec(message)?.[1];
      const [kind = '', namespace = '', name = ''] = object.split(/[ /]/);
      const culprit = quota && `ResourceQuota ${namespace}/${quota}`;

      return {
        ...(culprit !== undefined && {
          culprits: [culprit],
          remedy: [
            'Raise the quota, or delete it with ',
            deleteCommand(culprit),
            '. ',
            conditional('kubectl -n', namespace, 'rollout', 'restart', `${kind.toLowerCase()}/${name}`),
            ' then creates the pods at once.',
          ],
        }),
        ...confinedTo([object.replace(/^\S+ /, '')]),
        ...(isDecidedRefusal(message) && { follows: [], normalDuring: [] }),
        severity: by === 'controller' || isSystem(object) ? 'error' : 'warning',
        evidence: [`${object}${by === 'dry-run' ? ' (dry run)' : ''}: ${refusalText(message)}`],
      };
    }),
});
