/** Cilium releases whose agent exits at start on Linux 7.2 and later, with `failed to probe helper` (cilium/cilium issue 48016). */
import { compareVersions, isAtLeastMinor, minorOf, tryParseVersion } from './version.ts';

/** The first Talos minor with such a kernel. */
const SINCE_TALOS = '1.15';

/** The first release of each minor that starts. Older minors are out of support, and are assumed to have no fix. */
const FIXED = ['1.18.14', '1.19.8', '1.20.2'];

/** The nearest Cilium release that runs on this Talos. Undefined if `cilium` runs there, or is not an exact version. */
export function ciliumFixFor(cilium: string | undefined, talos: string): string | undefined {
  if (cilium === undefined || !/^v?1\.\d+\.\d+/.test(cilium) || tryParseVersion(cilium) === undefined) return undefined;
  if (tryParseVersion(talos) === undefined || !isAtLeastMinor(talos, SINCE_TALOS)) return undefined;
  const fixed = FIXED.find((release) => isAtLeastMinor(release, minorOf(cilium)));
  return fixed !== undefined && compareVersions(cilium, fixed) < 0 ? fixed : undefined;
}
