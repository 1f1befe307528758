/**
 * How to make a machine blank that has had Talos. The entries have the names that Talos' imager gives them for UEFI (pkg/imager/imager.go) and
 * for GRUB (pkg/imager/iso/grub.cfg, bootloader/grub/encode.go).
 */

/** In the boot menu of the ISO. It erases the whole system disk. */
export const ISO_RESET_ENTRY = '"Reset system disk" (with GRUB, "Reset Talos installation")';

/** In the boot menu of an installed disk. It erases the config and /var. */
export const DISK_RESET_ENTRY =
  '"Reset to maintenance mode" (with GRUB, "Reset Talos installation and return to maintenance mode")';

export const WIPE_OLD_TALOS: string = `To wipe an old Talos, start the ISO and choose ${ISO_RESET_ENTRY} in its boot menu. Then start the ISO again.`;

/** For a machine whose certificate the secrets do not fit. The harmless way comes first. */
export const FOREIGN_CERTIFICATE: string = `To keep its cluster, use the secrets that it was installed with: from Git, from a backup, or from the directory in which its configs were first generated. A wipe destroys that cluster's node and its data. ${WIPE_OLD_TALOS}`;

/** For a scan that may have missed machines. A halted machine opens no port, so the scan cannot tell it from one that is off. */
export const OFF_OR_HALTED = 'A missing machine may be off, or may have halted because Talos is already on its disk.';

export const MAY_HAVE_HALTED: string = `${OFF_OR_HALTED} ${WIPE_OLD_TALOS}`;
