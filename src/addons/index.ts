/** All that `lifecycle/core/` may know of add-ons: their names, and the ports that it hands to steps. Lint keeps it from the rest. */
import type { Cluster } from '../spec/model.ts';
import { recipesOf } from './recipes.ts';

export { isChainAddon } from './chain/recipes.ts';
export type { CniInGit } from './git/held-cni.ts';
export type { AddonInstaller } from './installer.ts';
export { podImages } from './pod-images.ts';

export function addonNames(cluster: Cluster): readonly string[] {
  return recipesOf(cluster).map(({ name }) => name);
}
