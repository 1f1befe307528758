import { nodesBehind, refusalText, serviceNamed, whyNoEndpoint } from '../../object-facts.ts';
import { onCluster } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const webhookDown = defineRule({
  id: 'webhook-down',
  component: 'admission',
  follows: ['machine', 'link', 'peers', 'images', 'kubelet', 'cni'],
  reads: ['objects'],
  needs: ['webhooks', 'services'],
  uses: ['refusals', 'endedRefusals'],
  normalDuring: ['boot', 'run'],
  isOfObject: true,
  title: 'An admission webhook is unreachable',
  why: 'Its `failurePolicy` is Fail, so the API server refuses every request that the webhook matches.',
  remedy:
    "Restore the webhook's pods, or correct its address and `caBundle`. If its software was removed, delete the webhook configuration with kubectl.",
  texts: { apiserver: ['failed calling webhook'] },
  find: onCluster((evidence, matches) => {
    const { webhooks, refusals, endedRefusals: ended } = evidence;
    const down = webhooks.filter(({ service }) => whyNoEndpoint(evidence, service) !== undefined);
    const starting = webhooks.filter(
      ({ service }) =>
        serviceNamed(evidence, service)?.isStarting === true && serviceNamed(evidence, service)?.ready.length === 0,
    );
    const failures = refusals.filter(
      ({ message }) => matches(message) && !starting.some(({ name }) => message.includes(`"${name}"`)),
    );

    if (down.length + failures.length === 0)
      return {
        severity: 'warning',
        message: 'The webhook that rejected pods is gone, but Kubernetes has not retried yet',
        evidence: ended.map(({ object, message }) => `${object}: ${refusalText(message)}`),
        remedy: 'Kubernetes retries within 17 minutes. To retry now, restart the workload with a rollout restart.',
      };

    return {
      ...(down.length > 0 && {
        remedy: [
          "Restore the webhook's pods. If its software was removed, run ",
          conditional(
            'kubectl delete',
            ...new Set(down.map(({ configuration }) => configuration.replace(' ', '/').toLowerCase())),
          ),
          '.',
        ],
      }),
      culprits: down.map(({ configuration }) => configuration),
      involves: down.flatMap(({ service }) => nodesBehind(evidence, service)),
      evidence: [
        ...down.map(
          ({ name, configuration, service }) => `${name} of ${configuration}: ${whyNoEndpoint(evidence, service)}`,
        ),
        ...failures.map(({ message }) => refusalText(message)),
      ],
    };
  }),
});
