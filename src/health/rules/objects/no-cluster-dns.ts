import { inspect, thenApply } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';
import { THE_FILE } from '../../file-terms.ts';

export const noClusterDns = defineRule({
  id: 'no-cluster-dns',
  component: 'lookups',
  follows: ['machine', 'kubelet', 'manifests', 'controllers', 'cni', 'node', 'workloads', 'services'],
  reads: ['system-workloads'],
  needs: ['whyNoDns', 'ownDns'],
  fails: 'status',
  normalDuring: ['boot', 'run'],
  title: 'The cluster has no working DNS',
  why: 'Pods cannot resolve any name, including Service names.',
  objects: { kinds: ['Service', 'Deployment'], of: 'coredns' },
  remedy: [
    `If the kubelet's \`clusterDNS\` is wrong, correct it. If CoreDNS is off in ${THE_FILE}, turn it on or install your own DNS server`,
    thenApply('. Then run '),
    '. Otherwise ',
    inspect('kubectl -n kube-system describe service kube-dns'),
    ' shows which pods it selects.',
  ],
  find: onCluster(({ whyNoDns: why, ownDns, nodes }) => {
    // A new cluster that waits for its CNI cannot have DNS yet.
    const runsPods = nodes.some(({ facts }) => facts.kubernetesNode?.ready === true);

    const { service, servers = [] } = ownDns ?? {};

    return (
      runsPods &&
      why !== undefined && {
        involves: namesOf(nodes),
        workloads: servers,
        evidence: [why],
        mayPass: true,
        ...(service !== undefined && {
          remedy: [
            inspect('kubectl -n', service.replace(/\/.*/, ''), 'get', 'pods'),
            ' shows the state of its pods. Restart those that fail, or correct the selector of the Service.',
          ],
        }),
      }
    );
  }),
});
