import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { isControlPlaneSettled, nodesBehind, serviceNamed, STARTING_MS } from '../../object-facts.ts';
import { matcherOf, defineRule } from '../../rule.ts';
import { INSTALL_METRICS_SERVER, metricsUnavailable } from '../kubernetes/metrics-unavailable.ts';
import { conditional, type Remedy } from '../../remedy.ts';
import type { With } from '../../needs.ts';

export const apiServiceDown = defineRule({
  id: 'api-service-down',
  component: 'aggregation',
  follows: ['machine', 'link', 'peers', 'images', 'kubelet', 'cni'],
  reads: ['system-workloads'],
  needs: ['unavailableApis'],
  uses: ['services', 'settledMs', 'podErrors', 'apiErrors'],
  normalDuring: ['boot', 'run'],
  title: 'An APIService is not available',
  why: 'The API server forwards this API group to a Service. While that fails, discovery is incomplete, and no namespace can be deleted.',
  remedy: remedyFor('NAME'),
  texts: { other: ['unable to retrieve the complete list of server APIs', 'stale GroupVersion discovery'] },
  find: (evidence) =>
    evidence.unavailableApis.flatMap(({ name, service, reason, message, since }) => {
      const isLasting =
        reason.startsWith('Service') ||
        evidence.at - since > STARTING_MS ||
        (serviceNamed(evidence, service)?.isStarting === false && isControlPlaneSettled(evidence));
      const error = lastErrorBehind(evidence, service);
      const distrustsKubelets = error !== undefined && matcherOf(metricsUnavailable)(error.text);

      return isLasting
        ? {
            remedy: distrustsKubelets ? INSTALL_METRICS_SERVER : remedyFor(name),
            culprits: [`APIService ${name}`],
            involves: nodesBehind(evidence, service),
            evidence: [
              `${name}: ${condenseMessage(message)} (${reason})`,
              ...(error === undefined ? [] : [`pod ${error.pod}: ${condenseMessage(error.text)}`]),
            ],
          }
        : [];
    }),
});

/** Without an error of the Service's own pods, takes that of a system pod, which is usually named after its Service. */
function lastErrorBehind(
  { podErrors, apiErrors }: With<'podErrors' | 'apiErrors'>,
  service: string,
): { readonly pod: string; readonly text: string } | undefined {
  const named = podErrors.find(({ pod }) => pod.startsWith(`${service}-`));
  const text = named?.lines.at(-1)?.text;

  return (
    apiErrors.find((error) => error.service === service) ??
    (named === undefined || text === undefined ? undefined : { pod: named.pod, text })
  );
}

function remedyFor(name: string): Remedy {
  return [
    'Restore the pods behind the APIService. If that software was removed, run ',
    conditional('kubectl delete apiservice', name),
    '.',
  ];
}
