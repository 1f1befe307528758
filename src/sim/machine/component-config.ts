/** Each control plane component's settings, and the config version that appears in its resource and static pod. */
import { seededHex } from '../seeded.ts';
import type { ConfigFacts } from './config.ts';

export type Component = 'kube-apiserver' | 'kube-controller-manager' | 'kube-scheduler';

export const COMPONENTS: readonly Component[] = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

export function componentSpec(facts: ConfigFacts, component: Component): Readonly<Record<string, unknown>> {
  const { images, endpoint, podCidrs, serviceCidrs, components } = facts;
  const { extraArgs, rest } = components[component];

  switch (component) {
    case 'kube-apiserver':
      return { image: images.apiServer, extraArgs, controlPlaneEndpoint: endpoint, localPort: 6443, ...rest };
    case 'kube-controller-manager':
      return {
        image: images.controllerManager,
        extraArgs,
        enabled: true,
        podCIDRs: podCidrs,
        serviceCIDRs: serviceCidrs,
        ...rest,
      };
    case 'kube-scheduler':
      return { image: images.scheduler, extraArgs, enabled: true, ...rest };
  }
}

export function componentImage({ images }: ConfigFacts, component: Component): string {
  return {
    'kube-apiserver': images.apiServer,
    'kube-controller-manager': images.controllerManager,
    'kube-scheduler': images.scheduler,
  }[component];
}

/** A config version, hashed from the component's settings. Real versions count up, so callers may only check whether two differ. */
export function componentVersion(facts: ConfigFacts, component: Component): number {
  return 1 + Number.parseInt(seededHex('config-version', JSON.stringify(componentSpec(facts, component)), 3), 16);
}
