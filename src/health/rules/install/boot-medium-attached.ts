import type { ObservedDisk } from '../../../observe/facts/observation.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

/** The CD drives of hypervisors whose new VMs try the disk first. */
const DRIVE_BEHIND_DISK = /QEMU|VMware/i;

export const bootMediumAttached: Rule = {
  id: 'boot-medium-attached',
  component: 'upkeep',
  reads: ['observation'],
  severity: 'warning',
  title: 'The boot media is still attached',
  why: 'The Talos ISO halts on an installed machine. If the firmware boots it first, the node stays down after a power cut. The reboot after an install skips the firmware, which hides this problem.',
  remedy:
    'Remove the USB drive or ISO. The node can keep running. To leave it attached, put the disk first in the boot order, and set `boot: { backup: usb }` (or `iso`).',
  find: onNodes(({ isContainer, wanted, facts: { disks = [], systemDisk } }) => {
    if (isContainer || wanted.keepsBootMedium === true || systemDisk == null) return false;

    const media = disks.filter((disk) => disk.devPath !== systemDisk.devPath && mayStopBoot(disk));
    return {
      evidence: media.map(
        ({ devPath, model, isoLabel }) => `${devPath} (${model ?? 'unknown model'}) holds ${isoLabel ?? 'Ventoy'}`,
      ),
      summary: (nodes) =>
        `A bootable USB drive or ISO is still attached to ${nodes}, which can halt the next cold boot`,
    };
  }),
};

/** True for a Talos ISO, and for Ventoy, which waits in its menu. Other images, such as iPXE or a cloud-init drive, are there on purpose. */
function mayStopBoot({ isoLabel = '', contents, cdrom, model = '' }: ObservedDisk): boolean {
  if (cdrom && DRIVE_BEHIND_DISK.test(model)) return false;
  return /^talos/i.test(isoLabel) || contents.includes('VTOYEFI');
}
