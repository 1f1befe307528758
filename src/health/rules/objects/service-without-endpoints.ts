import { DNS_SERVICE, nodesBehind, whyUnserved } from '../../object-facts.ts';
import type { Rule } from '../../rule.ts';

export const serviceWithoutEndpoints: Rule = {
  id: 'service-without-endpoints',
  part: 'services',
  follows: ['machine', 'images', 'kubelet', 'api', 'controllers', 'cni', 'admission', 'aggregation', 'workloads'],
  reads: ['objects'],
  normalDuring: ['boot', 'run'],
  title: 'A system Service has no endpoint',
  why: 'Connections to it are refused.',
  remedy: 'Compare its selector with the labels of its pods. Delete it if its software was removed.',
  severity: 'warning',
  find: (evidence) =>
    (evidence.kubernetes?.services ?? []).flatMap(({ name, clusterIps, selector }) => {
      // Monitoring charts add headless Services for components that a cluster may not have.
      const isChecked =
        name.startsWith('kube-system/') && name !== DNS_SERVICE && clusterIps.length > 0 && selector !== '';
      const why = isChecked ? whyUnserved(evidence, name) : undefined;
      return why === undefined ? [] : { involves: nodesBehind(evidence, name), evidence: [why] };
    }),
};
