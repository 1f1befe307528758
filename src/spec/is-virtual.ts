/** Decides whether a node is a VM, regardless of which tool created it. */
import { findHardware } from '../catalog/hardware/hardware.ts';
import type { NodeSpec } from './model.ts';

/**
 * True if the node has a `proxmox` block or a guest profile under `hardware`. The platform is no guide: VMs can boot `metal`, and physical
 * machines `nocloud`.
 */
export function isVirtual({ proxmox, hardware }: Pick<NodeSpec, 'proxmox' | 'hardware'>): boolean {
  const isGuest = (name: string): boolean => {
    const lookup = findHardware(name);
    return lookup.kind !== 'unknown' && lookup.profile.group === 'guest';
  };
  return proxmox !== undefined || hardware.some(isGuest);
}
