/** Builds the parts of the virtual machine. Only a request for that machine does so: `npm test` and CI never do. */
import { existsSync } from 'node:fs';
import { hasCommand } from '../../../tools/run-command.ts';
import { buildReal } from '../../support/real.ts';
import { ALL_TALOS } from '../cluster/versions.ts';
import { FIRMWARE } from './qemu.ts';
import { rootImage } from './root.ts';

/** Takes minutes the first time. Both versions are built, since the machine may be upgraded. */
export async function prepareVm(): Promise<void> {
  const missing = ['qemu-system-x86_64', 'mksquashfs', 'cpio', 'depmod', 'unxz'].filter((name) => !hasCommand(name));
  if (!existsSync(FIRMWARE.code)) missing.push(FIRMWARE.code);
  if (missing.length > 0)
    throw new Error(
      `the virtual machine needs ${missing.join(', ')}: run \`npm run test:setup\` and \`apt-get install squashfs-tools cpio kmod xz-utils\``,
    );
  for (const talos of ALL_TALOS) {
    await rootImage(talos);
    for (const name of ['init', 'installer']) await buildReal(`${name}-${talos}`);
  }
}
