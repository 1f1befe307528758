import { expect, test } from 'vitest';
import { NEXT_KUBERNETES } from '../../test/support/next-release.ts';
import { argumentProblem, gateRemovedIn } from './kubernetes-arguments.ts';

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

test.each([
  ['controllerManager', 'concurrent-service-syncs', 'v1.36.8', undefined],
  ['controllerManager', 'concurrent-service-syncs', 'v1.37.3', 'Kubernetes 1.37 and later do not know it'],
  ['kubelet', 'register-schedulable', 'v1.34.3', 'Kubernetes 1.34 and later do not know it'],
  ['scheduler', 'tls-curve-preferences', 'v1.34.3', 'Kubernetes 1.34 does not know it yet'],
  ['scheduler', 'tls-curve-preferences', 'v1.37.3', undefined],
  ['kubelet', 'max_pods', 'v1.37.3', undefined],
  ['apiServer', 'kubelet-port', 'v1.34.3', undefined],
  ['scheduler', 'never-an-argument', 'v1.37.3', 'no such argument exists'],
  ['scheduler', 'never-an-argument', 'v1.38.0', 'no such argument exists'],
  ['scheduler', 'never-an-argument', NEXT_KUBERNETES, undefined],
  ['apiServer', 'watch-cache-max-events', 'v1.38.0', undefined],
  ['controllerManager', 'cluster-domain', 'v1.37.3', 'Kubernetes 1.37 does not know it yet'],
  ['controllerManager', 'cluster-domain', 'v1.38.0', undefined],
  ['kubelet', 'cluster-domain', 'v1.37.3', undefined],
] as const)('the argument of the %s %s is judged for Kubernetes %s', (component, argument, kubernetes, why) => {
  expect(argumentProblem(component, argument, kubernetes)?.why).toBe(why);
});

test.each([
  ['apiServer', 'v1.13.9', undefined],
  ['apiServer', 'v1.14.1', 'Talos 1.14 and later manage it and reject overrides'],
  ['scheduler', 'v1.14.1', undefined],
] as const)('`tls-min-version` of the %s is judged for Talos %s', (component, talos, why) => {
  expect(argumentProblem(component, 'tls-min-version', 'v1.34.3', talos)?.why).toBe(why);
});
