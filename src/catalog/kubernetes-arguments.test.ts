import { expect, test } from 'vitest';
import { gateRemovedIn } from './kubernetes-arguments.ts';

test.each([
  ['LoadBalancerIPMode', 'v1.34.4', undefined],
  ['LoadBalancerIPMode', 'v1.36.3', '1.35'],
  ['SidecarContainers', 'v1.37.0', '1.37'],
  // Talos' checks list these gates as removed, but Kubernetes still has them.
  ['UserNamespacesHostNetworkSupport', 'v1.36.3', undefined],
  ['AllowServiceLBStatusOnNonLB', 'v1.34.4', undefined],
])('the feature gate %s is reported as removed only if Kubernetes %s lacks it', (gate, kubernetes, removedIn) => {
  expect(gateRemovedIn(gate, kubernetes)).toBe(removedIn);
});
