/** Compares the CNI that Ichor installs with the other network settings of the file. */
import { textAt } from '../../talos/effective/accessors.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes } from '../model.ts';
import { TEXT_SAMPLE } from '../variable-samples.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const cniRule: ConfigRule = { name: 'the CNI and kube-proxy fit together', check: checkCni };

function checkCni(cluster: ConfiguredCluster): readonly Finding[] {
  const { cni } = cluster.network;
  const [plane] = controlPlanes(cluster);
  const { kubeProxy, manifests } = (plane && cluster.configOf(plane)?.kubernetes) ?? {
    ...cluster.network,
    manifests: [],
  };
  const wants = cni.kind === 'none' ? cni.install : undefined;

  // Calico's eBPF data plane replaces kube-proxy.
  if (wants?.product === 'calico' && !kubeProxy && textAt(wants.values, 'calicoNetwork', 'linuxDataplane') !== 'BPF') {
    const message = 'with `cni: calico` and `kubeProxy: false`, nothing would serve Kubernetes services';
    const hint = 'Leave kube-proxy on, or use `cni: cilium`, which can replace it.';

    return [
      findingAt(cluster, { severity: missingProxySeverity(manifests), rule: 'no-kube-proxy', message, hint }, [
        'network',
        'kubeProxy',
      ]),
    ];
  }

  const replaces = wants?.product === 'cilium' ? wants.values?.['kubeProxyReplacement'] : undefined;
  if (replaces === undefined || String(replaces) === String(!kubeProxy)) return [];

  const message = kubeProxy
    ? 'Cilium would replace kube-proxy, but `network.kubeProxy` is true, so both would run'
    : 'neither Cilium nor kube-proxy would serve Kubernetes services';
  const hint = 'Remove `kubeProxyReplacement`. Ichor sets it to match `network.kubeProxy`.';
  const place = ['network', 'cni', 'cilium', 'values', 'kubeProxyReplacement'];

  return [
    findingAt(
      cluster,
      {
        severity: kubeProxy ? 'warning' : missingProxySeverity(manifests),
        rule: 'kube-proxy-replacement',
        message,
        hint,
      },
      place,
    ),
  ];
}

/** A missing kube-proxy is only a warning if the config's manifests appear to install another service proxy, or cannot be examined. */
export function missingProxySeverity(manifests: readonly string[]): Finding['severity'] {
  return manifests.some((text) => /kube-(proxy|router)/.test(text) || text.includes(TEXT_SAMPLE)) ? 'warning' : 'error';
}
