/** Builds the parts of the virtual machine. Only a request for that machine does so: `npm test` and CI never do. */
import { existsSync } from 'node:fs';
import { hasCommand } from '../../../tools/run-command.ts';
import { buildReal } from '../../support/real.ts';
import { FIRMWARE } from './qemu.ts';
import { rootImage, rootVersions } from './root.ts';
import type { VmRole } from '../cluster/site.ts';

/** Takes minutes the first time. */
export async function prepareVm(role: VmRole): Promise<void> {
  const missing = ['qemu-system-x86_64', 'mksquashfs', 'cpio', 'depmod', 'unxz', 'nft', 'sfdisk'].filter(
    (name) => !hasCommand(name),
  );
  if (!existsSync(FIRMWARE.code)) missing.push(FIRMWARE.code);
  if (missing.length > 0)
    throw new Error(
      `the virtual machine needs ${missing.join(', ')}: run \`npm run test:setup\` and \`apt-get install squashfs-tools cpio kmod xz-utils nftables fdisk\``,
    );
  for (const talos of rootVersions(role)) {
    await rootImage(talos, role);
    for (const name of ['init', 'installer']) await buildReal(`${name}-${talos}`);
  }
}
