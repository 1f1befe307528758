/** Settings of Calico's Installation that Talos or the operator refuses (tigera/operator, pkg/controller/installation/validation.go). */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { listAt, textAt } from '../../talos/effective/accessors.ts';
import { badValueProblem, poolProblems, type ValuesProblem, type ValuesContext } from './values-problem.ts';

const POOLS = 'calicoNetwork.ipPools';

export function calicoProblems(context: ValuesContext): readonly ValuesProblem[] {
  const { values } = context;
  const pools = listAt(values, 'calicoNetwork', 'ipPools')
    .map((pool) => ({
      cidr: textAt(pool, 'cidr') ?? '',
      // An unset encapsulation counts as not VXLAN, because the Calico operator never defaults to VXLAN.
      encapsulation: textAt(pool, 'encapsulation') ?? '',
      isForPods: listAt(pool, 'allowedUses').join() !== 'LoadBalancer',
    }))
    .filter(({ isForPods }) => isForPods);
  const routed = pools.filter(({ encapsulation }) => !encapsulation.startsWith('VXLAN'));
  const ipam = textAt(values, 'cni', 'ipam', 'type') ?? textAt(values, 'cni', 'type') ?? 'Calico';
  const hasRoutes =
    textAt(values, 'calicoNetwork', 'bgp') === 'Enabled' ||
    textAt(values, 'calicoNetwork', 'clusterRoutingMode') === 'Felix';

  return [
    ...poolProblems(
      context,
      POOLS,
      pools.map(({ cidr }) => cidr),
    ),
    ipam === 'Calico' &&
      routed.length > 0 &&
      !hasRoutes &&
      badValueProblem(
        POOLS,
        'has a pool without VXLAN, which needs BGP',
        'Write `encapsulation: VXLAN` in the pool, or `calicoNetwork.bgp: Enabled`.',
      ),
    ipam === 'HostLocal' &&
      (pools.length === 0 || routed.length < pools.length) &&
      badValueProblem('cni.ipam.type', 'is HostLocal, which does not support VXLAN pools'),
    pools.some(({ cidr, encapsulation }) => cidr.includes(':') && encapsulation.startsWith('IPIP')) &&
      badValueProblem(POOLS, 'has an IPv6 pool with IPIP, which carries only IPv4', 'Write `encapsulation: VXLAN`.'),
    textAt(values, 'calicoNetwork', 'linuxDataplane') === 'BPF' &&
      !context.kubernetes.kubeProxy &&
      !context.kubernetes.manifests.some((text) => text.includes('kubernetes-services-endpoint')) &&
      badValueProblem(
        'calicoNetwork.linuxDataplane',
        'is BPF without kube-proxy, so the operator of a new cluster cannot reach the API',
        'Add the ConfigMap tigera-operator/kubernetes-services-endpoint as an inline manifest.',
      ),
    textAt(values, 'flexVolumePath')?.startsWith('/usr/') === true &&
      context.cluster.nodes.some(({ talos }) => isAtLeastMinor(talos, '1.14')) &&
      badValueProblem('flexVolumePath', 'is below /usr, which is read-only from Talos 1.14 on'),
  ].filter((problem) => problem !== false);
}
