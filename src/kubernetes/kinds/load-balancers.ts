/** The objects with which Cilium and MetalLB give addresses to LoadBalancer Services, and announce them. */
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';
import { fields, texts } from './fields.ts';
import { defineKind, listKind, type Kind } from './kind.ts';

export const CILIUM_POOLS = defineKind('cilium.io/v2', 'ciliumLoadBalancerIPPools', () => ({}));

export const CILIUM_L2_POLICIES = defineKind('cilium.io/v2', 'ciliumL2AnnouncementPolicies', () => ({
  spec: fields({ interfaces: texts }),
}));

export const METALLB_POOLS = defineKind('metallb.io/v1beta1', 'ipAddressPools', () => ({}));

/** Cilium serves each kind as v2, as v2alpha1 or as both, and a version that is not served gives an empty list. */
export async function listOfCilium<T>(
  server: Pick<ObjectServer, 'list'>,
  kind: Kind<T>,
  options: KubernetesCallOptions,
): Promise<readonly T[]> {
  const stable = await listKind(server, kind, options);

  return stable.length > 0 ? stable : listKind(server, { ...kind, apiVersion: 'cilium.io/v2alpha1' }, options);
}
