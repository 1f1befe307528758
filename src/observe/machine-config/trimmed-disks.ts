/** A thin pool gets space back only when its guests trim. So a VM that Ichor manages asks for Talos' weekly trim, also after an upgrade. */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { NodeSpec } from '../../spec/model.ts';

/** The kinds of Talos' own documents that count as if the cluster file had them. */
export function impliedKinds({ proxmox, talos }: NodeSpec): readonly string[] {
  return proxmox?.api !== undefined && isAtLeastMinor(talos, '1.14') ? ['FilesystemTrimConfig'] : [];
}
