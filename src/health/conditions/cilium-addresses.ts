/** Explains why Cilium gives a LoadBalancer Service no address, or announces none. */
import { visibleText } from '../../base/visible-text.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import {
  CILIUM_L2_POLICIES,
  CILIUM_POOLS,
  listOfCilium,
  METALLB_POOLS,
} from '../../kubernetes/kinds/load-balancers.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { readLinks } from '../../observe/facts/identity.ts';
import { cniWants } from '../../spec/bootstrap/roles.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import type { HealthInput } from '../check.ts';
import { conditionOf, type ObjectCondition } from '../../kubernetes/kinds/fields.ts';
import type { Service } from '../../kubernetes/kinds/services.ts';

/** Cilium sets this condition on each Service that a pool could serve. Without any pool, it sets none. */
function allocationOf(service: Service): ObjectCondition | undefined {
  return conditionOf(service, 'cilium.io/IPAMRequestSatisfied');
}

/** Undefined if the cause is not known, as with another load balancer. */
export async function whyNoAddress(
  service: Service,
  { cluster, signal }: HealthInput,
  server: ObjectServer,
): Promise<string | undefined> {
  const allocation = allocationOf(service);
  if (allocation?.status === 'False')
    return allocation.reason === 'out_of_ips'
      ? 'its CiliumLoadBalancerIPPool is used up. Add addresses to the pool'
      : visibleText(allocation.message || allocation.reason);

  const isCiliums = cniWants(cluster.network.cni)?.product === 'cilium' && !service.spec.loadBalancerClass;
  if (!isCiliums || (await listOfCilium(server, CILIUM_POOLS, { signal })).length > 0) return undefined;

  const ofMetalLb = await listKind(server, METALLB_POOLS, { signal });
  return ofMetalLb.length > 0
    ? undefined
    : 'the cluster has no CiliumLoadBalancerIPPool. Create one with free addresses';
}

/** Neither the Service nor the policy shows this fault, so the policies are compared with the nodes' links. */
export async function whyUnannounced(
  services: readonly Service[],
  { cluster, nodes, signal }: HealthInput,
  server: ObjectServer,
): Promise<string | undefined> {
  if (!services.some((service) => allocationOf(service)?.status === 'True')) return undefined;

  const fault = 'no node announces the addresses of the LoadBalancer Services';
  const policies = await listOfCilium(server, CILIUM_L2_POLICIES, { signal });
  if (policies.length === 0) {
    // BGP or a static route may lead to the addresses.
    const values = cniWants(cluster.network.cni)?.values ?? {};
    const isOn = (part: string): boolean => String(valueAt(values, part, 'enabled')) === 'true';

    return isOn('l2announcements') && !isOn('bgpControlPlane')
      ? `${fault}: the cluster has no CiliumL2AnnouncementPolicy`
      : undefined;
  }

  // A policy without `interfaces` takes every link, and a node that does not answer may have the one that is named.
  const lists = policies.map(({ spec }) => spec.interfaces);
  const sessions = nodes.flatMap((node) => (node.kind === 'open' ? node.session : []));
  if (lists.some(({ length }) => length === 0) || sessions.length < nodes.length) return undefined;

  const links = (await Promise.all(sessions.map((session) => readLinks(session, { signal })))).flat();
  const patterns = lists.flat();
  if (patterns.some((pattern) => links.some(({ name }) => mayMatch(pattern, name)))) return undefined;

  const names = new Set(links.filter(({ physical }) => physical).map(({ name }) => name));
  return visibleText(
    `${fault}: \`interfaces\` of the CiliumL2AnnouncementPolicy has ${patterns.join(', ')}, and the nodes have ${[...names].join(', ')}`,
  );
}

/** Cilium reads the pattern as a Go regular expression. One that JavaScript cannot read may still match there. */
function mayMatch(pattern: string, name: string): boolean {
  try {
    return new RegExp(pattern).test(name);
  } catch {
    return true;
  }
}
