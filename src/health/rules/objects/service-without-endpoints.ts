import { dnsServiceName, nodesBehind, whyNoEndpoint } from '../../object-facts.ts';
import { defineRule } from '../../rule.ts';

export const serviceWithoutEndpoints = defineRule({
  id: 'service-without-endpoints',
  component: 'services',
  follows: ['machine', 'images', 'kubelet', 'api', 'controllers', 'cni', 'admission', 'aggregation', 'workloads'],
  reads: ['objects'],
  needs: ['services', 'ownDns'],
  normalDuring: ['boot', 'run'],
  title: 'A system Service has no endpoint',
  why: 'Connections to the Service are refused.',
  objects: { kinds: ['Service'] },
  remedy: "Compare the Service's selector with the pod labels. Delete the Service if its software was removed.",
  severity: 'warning',
  find: (evidence) =>
    evidence.services.flatMap(({ name, clusterIps, selector }) => {
      // Skip headless Services: monitoring charts add them for components that a cluster may not have.
      const isChecked =
        name.startsWith('kube-system/') &&
        name !== dnsServiceName(evidence) &&
        clusterIps.length > 0 &&
        selector !== '';
      const why = isChecked ? whyNoEndpoint(evidence, name) : undefined;

      return why === undefined ? [] : { involves: nodesBehind(evidence, name), evidence: [why] };
    }),
});
