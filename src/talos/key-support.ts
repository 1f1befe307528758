/** The key types of each Talos version. Source: pkg/machinery/config/contract.go. */
import { isAtLeastMinor } from '../catalog/version.ts';

/** True if talosctl of this version generates all four CAs with ECDSA P-384. */
export function hasP384Authorities(talos: string): boolean {
  return isAtLeastMinor(talos, '1.15');
}
