/** The boot medium of the virtual machine. Like the released ISO, it halts if Talos is on a disk. */
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { firstBootImageOf } from '../../../src/images/node-image.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { writeFiles, type Files } from '../cluster/parts.ts';
import { clusterFile, VM, type Firmware } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS, type TalosVersion } from '../cluster/versions.ts';
import { bootFiles, SYSTEMD_BOOT, type BootFiles } from './boot-files.ts';
import { ISOLINUX, VM_FOLDER } from './qemu.ts';

/** In the order of the menu. The second has the title that Talos' imager gives it (pkg/imager/imager.go). */
export const MEDIUM_ENTRIES = ['Talos ISO', 'Reset system disk'] as const;
export type MediumEntry = (typeof MEDIUM_ENTRIES)[number];

/** Writes a medium that starts Talos at once. */
export async function writeMedium(talos: TalosVersion, firmware: Firmware): Promise<void> {
  const files = await filesOfMedium(talos, firmware);

  if (firmware === 'bios') writeCd(files);
  else writeEfiDisk({ 'EFI/BOOT/BOOTX64.EFI': { copy: files.uki } });
}

/**
 * Writes a medium for UEFI with the ISO's boot menu, which waits for a key. In the ISO, the second entry is a profile of the UKI. Debian's
 * systemd-boot predates profiles, so an entry file gives the same command line.
 */
export async function writeMediumWithMenu(talos: TalosVersion): Promise<void> {
  const { uki, cmdline } = await filesOfMedium(talos, 'uefi');
  const [boot, reset] = MEDIUM_ENTRIES;
  const wipe = `${readFileSync(cmdline, 'utf8')} talos.experimental.wipe=system`;

  writeEfiDisk({
    'EFI/BOOT/BOOTX64.EFI': { copy: join(SYSTEMD_BOOT, 'systemd-bootx64.efi') },
    'EFI/talos.efi': { copy: uki },
    'loader/loader.conf': { text: 'timeout menu-force\n' },
    'loader/entries/boot.conf': { text: `title ${boot}\nsort-key 1\nefi /EFI/talos.efi\n` },
    'loader/entries/reset.conf': { text: `title ${reset}\nsort-key 2\nefi /EFI/talos.efi\noptions ${wipe}\n` },
  });
}

/** The network has no DHCP server, so the medium has the address that Ichor puts into META for `image.staticAddress`. */
async function filesOfMedium(talos: TalosVersion, firmware: Firmware): Promise<BootFiles> {
  const file = clusterFile({ controlPlanes: 1, workers: 0, hasVm: true, talos, kubernetes: KUBERNETES_VERSIONS.older });
  const cluster = await loadSound(stringify(file));
  const node = cluster.nodes.find(({ name }) => name === VM.name);
  if (node === undefined) throw new Error(`the cluster file lacks ${VM.name}`);

  return bootFiles(talos, firstBootImageOf(cluster, node).schematic ?? {}, firmware === 'secure-boot', 'iso');
}

function writeCd({ cmdline, kernel, initramfs }: BootFiles): void {
  const menu = `DEFAULT talos\nLABEL talos\nLINUX vmlinuz\nINITRD initrd\nAPPEND ${readFileSync(cmdline, 'utf8')}\n`;
  writeFiles(join(VM_FOLDER, 'iso'), {
    'isolinux.bin': { copy: ISOLINUX },
    'ldlinux.c32': { copy: '/usr/lib/syslinux/modules/bios/ldlinux.c32' },
    'isolinux.cfg': { text: menu },
    vmlinuz: { copy: kernel },
    initrd: { copy: initramfs },
  });

  remove('medium');
  run('xorriso', ...'-as mkisofs -quiet -o medium -b isolinux.bin -no-emul-boot -boot-info-table iso'.split(' '));
}

function writeEfiDisk(files: Files): void {
  const folders = new Set(Object.keys(files).map((path) => path.replace(/\/.*/, '')));
  remove('medium', ...folders);
  writeFiles(VM_FOLDER, files);

  run('mkfs.vfat', '-C', 'medium', '65536');
  run('mcopy', '-s', '-i', 'medium', ...folders, '::');
}

function remove(...names: readonly string[]): void {
  for (const name of names) rmSync(join(VM_FOLDER, name), { recursive: true, force: true });
}

function run(program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { cwd: VM_FOLDER, stdio: 'pipe' });
}
