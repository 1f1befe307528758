/** Recognises image references that can be derived from cluster file keys. */
import { VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';

export const STOCK_IMAGE = /^(?:registry\.k8s\.io\/kube-[a-z-]+|ghcr\.io\/siderolabs\/kubelet):v[\d.]+$/;

/**
 * Compares installer references. An installer without a platform is an alias for metal. Other platforms differ, because each writes its name
 * into the boot entry.
 */
export function sameImage(was: unknown, is: unknown): boolean {
  const named = (reference: unknown): string =>
    String(reference)
      .replace('ghcr.io/siderolabs/installer:', `factory.talos.dev/installer/${VANILLA_SCHEMATIC_ID}:`)
      .replace(/\/installer(-secureboot)?\/(?=[0-9a-f]{64}:)/, '/metal-installer$1/');
  return typeof was === 'string' && typeof is === 'string' && named(was) === named(is);
}
