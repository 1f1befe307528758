/** Why the agents of a Cilium in the bootstrap chain could not start. Its values are the user's alone: Ichor adds none. */
import type { Forecast } from '../../addons/chain/forecast.ts';
import { loadsModules } from '../../addons/cilium.ts';
import type { Recipe } from '../../addons/recipe.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { valueLackingBpfRouting } from '../../spec/cilium-routing.ts';
import type { Finding } from '../../spec/finding.ts';

/** The values and settings that give the agents another address of the API than its Service. */
const API_ADDRESS = /k8sServiceHost|KUBERNETES_SERVICE_HOST|apiServerURLs|k8s-api-server|kubeConfigPath/;

/** `objects` are the rendered chart, and `forecast` is the cluster before it. */
export function ciliumFindings(
  { title, item, source, version }: Recipe,
  objects: readonly Manifest[],
  forecast: Forecast,
): readonly Finding[] {
  if (item === undefined || source.kind !== 'chart' || !/^(oci:.*\/)?cilium$/.test(source.chart)) return [];

  const rendered = JSON.stringify(objects);
  if (loadsModules(source.values) && rendered.includes('"SYS_MODULE"'))
    return [
      {
        ...byRule('bootstrap-fails'),
        certain: 'always',
        message: `the agents of ${title} ask for SYS_MODULE, which Talos grants to no pod`,
        hint: 'Set `securityContext.capabilities` without it, or use `cni: cilium`.',
      },
    ];

  const needing = valueLackingBpfRouting(source.values, version);
  // The chart may choose the routing by itself, as with `upgradeCompatibility`.
  if (needing !== undefined && !rendered.includes('"enable-host-legacy-routing":"false"'))
    return [
      {
        ...byRule('bootstrap-fails'),
        message: `the agents of ${title} need eBPF host routing for \`${needing}\`, and it is off by default from Cilium 1.21 on`,
        hint: 'Set `bpf.hostLegacyRouting: false` in its values.',
      },
    ];

  if (forecast.mayHaveKubeProxy || API_ADDRESS.test(JSON.stringify(source.values) + rendered)) return [];

  return [
    {
      ...byRule('bootstrap-fails'),
      certain: !forecast.mayHaveOtherWorkloads ? 'in-new-cluster' : undefined,
      message: `the agents of ${title} cannot reach the Kubernetes API: there is no kube-proxy, and their values specify no address`,
      hint: 'Set `k8sServiceHost: localhost`, `k8sServicePort: 7445` and `kubeProxyReplacement: true` in its values.',
    },
  ];
}
