/** LoadBalancer Services have their requested addresses, and Gateways are programmed. */
import { reportedState } from '../../kubernetes/addons/state.ts';
import { GATEWAYS } from '../../kubernetes/kinds/gateways.ts';
import { reportedCondition, type ReportingObject } from '../../kubernetes/kinds/reported.ts';
import { skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { whyNoAddress, whyUnannounced } from './cilium-addresses.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';
import { SERVICES, type Service } from '../../kubernetes/kinds/services.ts';

/** The Cilium and MetalLB annotations that pin a Service's address, like the deprecated `loadBalancerIP` field. */
const ADDRESS_PIN_ANNOTATIONS = [
  'lbipam.cilium.io/ips',
  'io.cilium/lb-ipam-ips',
  'metallb.io/loadBalancerIPs',
  'metallb.universe.tf/loadBalancerIPs',
];

export const ingress: HealthCheck = {
  name: 'ingress',
  title: 'load balancers have addresses',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async ({ objects }) => {
      const { signal } = input;
      const [services, gateways] = await Promise.all([
        listKind(objects, SERVICES, { signal }),
        listKind(objects, GATEWAYS, { signal }),
      ]);
      const balanced = services.filter(({ spec }) => spec.type === 'LoadBalancer');
      if (balanced.length + gateways.length === 0) return skipped('no LoadBalancer service and no Gateway');

      const seen = [...balanced.map(serviceState), ...gateways.map(gatewayState)];
      const evidence = seen.map(({ line }) => line);
      const trouble = seen.find(({ isPending }) => isPending);
      if (trouble !== undefined) {
        const why = trouble.unassigned && (await whyNoAddress(trouble.unassigned, input, objects));
        return waiting(
          `${trouble.line}${why ? `: ${why}` : ' (`kubectl get services,gateways -A` shows them)'}`,
          evidence,
        );
      }

      const unannounced = await whyUnannounced(balanced, input, objects);
      return unannounced === undefined
        ? succeeded(`${seen.length} of ${seen.length} have an address`, evidence)
        : waiting(unannounced, evidence);
    }),
};

interface AddressReport {
  readonly line: string;
  readonly isPending: boolean;
  /** The Service, if it has no address at all. */
  readonly unassigned?: Service;
}

function serviceState(service: Service): AddressReport {
  const name = `Service ${namespacedName(service)}`;
  const addresses = service.status.loadBalancer.ingress.flatMap(({ ip, hostname }) => ip ?? hostname ?? []);
  const { annotations } = service.metadata;
  const pinned = [service.spec.loadBalancerIP, ...ADDRESS_PIN_ANNOTATIONS.map((key) => annotations[key])].flatMap(
    (value) => value?.split(',').map((part) => part.trim()) ?? [],
  );
  if (addresses.length === 0) return { line: `${name} has no address`, isPending: true, unassigned: service };

  const missing = pinned.filter((address) => !addresses.includes(address));
  if (missing.length > 0)
    return { line: `${name} has ${addresses.join(', ')} but should have ${missing.join(', ')}`, isPending: true };

  return { line: `${name} has ${addresses.join(', ')}`, isPending: false };
}

function gatewayState(gateway: ReportingObject): AddressReport {
  const isProgrammed = reportedCondition(gateway, 'Programmed')?.status === 'True';
  const state = reportedState(gateway);
  const why = state.kind === 'current' ? 'not programmed yet' : state.why;
  return { line: `Gateway ${namespacedName(gateway)}: ${isProgrammed ? 'programmed' : why}`, isPending: !isProgrammed };
}
