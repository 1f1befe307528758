import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { cure } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const twoProxies = defineRule({
  id: 'two-proxies',
  component: 'cni',
  severity: 'warning',
  reads: ['system-workloads'],
  needs: ['ciliumReplacesKubeProxy', 'workloads'],
  title: "kube-proxy runs beside Cilium's replacement for it",
  why: 'Both write forwarding rules for the same Services. Switching kube-proxy off in the config does not delete its DaemonSet.',
  settings: [],
  remedy: [
    'Run ',
    cure('kubectl -n kube-system delete daemonset kube-proxy'),
    `, and keep \`kubeProxy: false\` in ${THE_FILE}.`,
  ],
  find: onCluster(
    ({ ciliumReplacesKubeProxy, workloads }) =>
      ciliumReplacesKubeProxy &&
      workloads.some(({ name }) => name === 'kube-proxy') && {
        evidence: ['cilium-config has kube-proxy-replacement: true, and the DaemonSet kube-proxy exists'],
      },
  ),
});
