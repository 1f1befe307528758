/** The releases of the add-ons whose version `ichor init` writes. A file without a version does not follow these tables: see each recipe. */
import { isAtLeastMinor, minorOf, tryParseVersion } from './version.ts';

export interface AddonRelease {
  /** The newest known patch release of its minor. */
  readonly version: string;
  /** The oldest Kubernetes minor that Flux accepts, or that Cilium tests. */
  readonly kubernetesOldest: string;
  /** The newest Kubernetes minor that the project tests. */
  readonly kubernetesNewest: string;
}

/** Newest first. */
type AddonReleases = readonly [AddonRelease, ...AddonRelease[]];

/** The ranges of 1.19 and 1.20 are as users quote Cilium's requirements. */
export const CILIUM_RELEASES: AddonReleases = [
  { version: '1.20.6', kubernetesOldest: '1.33', kubernetesNewest: '1.36' },
  { version: '1.19.12', kubernetesOldest: '1.32', kubernetesNewest: '1.35' },
  { version: '1.18.18', kubernetesOldest: '1.30', kubernetesNewest: '1.33' },
];

export const FLUX_RELEASES: AddonReleases = [
  { version: '2.10.1', kubernetesOldest: '1.35', kubernetesNewest: '1.37' },
  { version: '2.9.6', kubernetesOldest: '1.33', kubernetesNewest: '1.36' },
  { version: '2.8.8', kubernetesOldest: '1.33', kubernetesNewest: '1.35' },
  { version: '2.7.5', kubernetesOldest: '1.32', kubernetesNewest: '1.34' },
  { version: '2.6.4', kubernetesOldest: '1.31', kubernetesNewest: '1.33' },
  { version: '2.5.1', kubernetesOldest: '1.30', kubernetesNewest: '1.32' },
  { version: '2.4.0', kubernetesOldest: '1.28', kubernetesNewest: '1.31' },
];

/** A release of the minor for which Calico's recipe is written. */
export const CALICO_RELEASE = '3.32.2';

/** The newest Kubernetes minor that the CNI's release is tested with. Undefined for one that Talos ships or that the user brings. */
export function newestKubernetesOf(cni: string | undefined): string | undefined {
  if (cni === 'cilium') return CILIUM_RELEASES[0].kubernetesNewest;
  return cni === 'calico' ? '1.36' : undefined;
}

/** Empty for a product without a table. */
export function addonReleases(product: string): readonly AddonRelease[] {
  if (product === 'cilium') return CILIUM_RELEASES;
  return product === 'flux' ? FLUX_RELEASES : [];
}

/** The newest release for which this Kubernetes is not too old. */
export function newestFitting(releases: readonly AddonRelease[], kubernetes: string): string | undefined {
  return releases.find(({ kubernetesOldest }) => isAtLeastMinor(kubernetes, kubernetesOldest))?.version;
}

/** The oldest Cilium for which this Kubernetes is not too new, or else the newest. */
export function oldestCiliumFor(kubernetes: string): string {
  const tested = CILIUM_RELEASES.findLast(({ kubernetesNewest }) =>
    isAtLeastMinor(kubernetesNewest, minorOf(kubernetes)),
  );
  return (tested ?? CILIUM_RELEASES[0]).version;
}

/** The minor that this Cilium must reach before Kubernetes goes to that version. Undefined if it has reached it. */
export function ciliumNeededFor(kubernetes: string, cilium: string): string | undefined {
  const needed = minorOf(oldestCiliumFor(kubernetes));
  return tryParseVersion(cilium) === undefined || isAtLeastMinor(cilium, needed) ? undefined : needed;
}
