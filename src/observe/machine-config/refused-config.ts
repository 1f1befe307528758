/** Distinguishes a crash caused by the current config from a stale one: a node keeps reporting a crash for a while after its config is fixed. */
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import type { NodeProblem } from '../symptoms/problem.ts';
import { hasRefusedArgument } from '../symptoms/refused-setting.ts';
import { extraArgsIn, kubernetesImages } from './kubernetes-images.ts';

/** True if every config still passes the rejected argument to the same component version that rejected it. */
export function isRefusedIn(configs: readonly string[], { service = '', refused }: NodeProblem): boolean {
  if (refused === undefined) return false;
  const images = [refused.image, ...configs.map((config) => kubernetesImages(config).get(service))];
  const versions = new Set(images.flatMap((image) => imageVersion(image ?? '') ?? []));
  return versions.size <= 1 && configs.every((config) => hasRefusedArgument(extraArgsIn(config, service), refused));
}
