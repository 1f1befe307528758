import { isInside } from '../../../spec/ip.ts';
import type { RunningView } from './resource.ts';

/** Talos takes any address in the pod or Service CIDR for one of Kubernetes, on whichever link it is. */
export function isOfKubernetes({ config }: RunningView['run'], ip: string): boolean {
  if (config?.facts.isComplete !== true) return false;
  return [...config.facts.podCidrs, ...config.facts.serviceCidrs].some((range) => isInside(ip, range));
}
