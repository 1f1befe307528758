import { expect, test } from 'vitest';
import { gateRemovedIn } from './kubernetes-arguments.ts';

test.each([
  ['LoadBalancerIPMode', 'v1.34.4', undefined],
  ['LoadBalancerIPMode', 'v1.36.3', '1.35'],
  ['SidecarContainers', 'v1.37.0', '1.37'],
  // Talos' own checks name these as removed, and Kubernetes has them.
  ['UserNamespacesHostNetworkSupport', 'v1.36.3', undefined],
  ['AllowServiceLBStatusOnNonLB', 'v1.34.4', undefined],
])('the feature gate %s on %s', (gate, kubernetes, removedIn) => {
  expect(gateRemovedIn(gate, kubernetes)).toBe(removedIn);
});
