/** Builds the parts of the virtual machine. Only a request for that machine does so: `npm test` and CI never do. */
import { hasCommand } from '../../../tools/run-command.ts';
import type { VmKind } from '../cluster/site.ts';
import { ALL_TALOS } from '../cluster/versions.ts';
import { grubFiles } from './linux.ts';
import { ISOLINUX, OVMF } from './qemu.ts';
import { rootImage } from './root.ts';
import { talosProgram } from '../cluster/talos-programs.ts';

const COMMANDS = ['qemu-system-x86_64', 'mksquashfs', 'cpio', 'depmod', 'unxz', 'nft', 'sfdisk'];
const FOR_FIRMWARE = { uefi: [], bios: ['xorriso', ISOLINUX], 'secure-boot': ['sbsign', 'swtpm', 'swtpm_setup'] };

/** Takes minutes the first time. */
export async function prepareVm({ role, firmware }: VmKind): Promise<void> {
  const missing = [...COMMANDS, OVMF.code, ...FOR_FIRMWARE[firmware]].filter((name) => !hasCommand(name));
  if (missing.length > 0)
    throw new Error(
      `the virtual machine needs ${missing.join(', ')}: run \`npm run test:setup\` and \`apt-get install squashfs-tools cpio kmod xz-utils nftables fdisk xorriso isolinux syslinux-common swtpm-tools\``,
    );

  if (firmware === 'bios') grubFiles();
  for (const talos of ALL_TALOS) {
    await rootImage(talos, role);
    for (const name of ['init', 'installer'] as const) await talosProgram(name, talos);
  }
}
