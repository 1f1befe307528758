/**
 * What the Image Factory makes of a version and a schematic: kernel, initramfs with Talos' own init, command line and UKI.
 * The root file system is not in the initramfs. Each version's root is in a CD drive, so that no boot or install copies 330 MB.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { stringify } from 'yaml';
import { metaKernelArgs } from '../../../src/talos/meta/transport.ts';
import { schematicId, type Schematic } from '../../../src/talos/schematic/schematic.ts';
import { FOLDER } from '../cluster/folder.ts';
import { each, writeFiles } from '../cluster/parts.ts';
import { osRelease } from '../cluster/root.ts';
import type { TalosVersion } from '../cluster/versions.ts';
import { linuxFiles, moduleFiles } from './linux.ts';
import { hasKvm, scsiTargetOfRoot } from './qemu.ts';
import { squash } from './root.ts';
import { policySections, sign } from './secure-boot.ts';
import { talosProgram } from '../cluster/talos-programs.ts';

export type BootFiles = Readonly<Record<'kernel' | 'initramfs' | 'cmdline' | 'uki', string>>;

export const SYSTEMD_BOOT = '/usr/lib/systemd/boot/efi';

const ADDRESSES = {
  '.osrel': '0x20000',
  '.cmdline': '0x30000',
  '.pcrsig': '0x40000',
  '.pcrpkey': '0x50000',
  '.linux': '0x100000',
  '.initrd': '0x1200000',
};

/** Talos' own kernel has these built in. efibc marks a kexec, by which Talos knows the booted entry. virtio_blk is left out, so that only the firmware sees the boot medium. */
const MODULES = `virtio_pci virtio_scsi sd_mod sr_mod virtio_net virtio_rng loop squashfs overlay configfs efivarfs efibc button evdev xfs vfat
  nls_cp437 nls_ascii nf_tables nf_conntrack br_netfilter veth nft_compat nft_chain_nat dm_crypt bonding 8021q`;

const ARGUMENTS =
  'talos.platform=metal console=ttyS0 printk.devkmsg=on slab_nomerge pti=on selinux=0 apparmor=0 oops=panic loglevel=5 talos.dashboard.disabled=1 talos.auditd.disabled=1';

/**
 * Talos demands that the first `pti` is on, and Linux follows the last. Linux avoids `cmpxchg16b`: under QEMU 7.2, its allocator's retry after
 * that instruction can find garbage in EFLAGS, which ends in a double fault.
 */
const FOR_EMULATION =
  'pti=off mitigations=off init_on_alloc=0 audit=0 nokaslr preempt=none nowatchdog cryptomgr.notests no_timer_check tsc=reliable ' +
  'lsm=yama cgroup.memory=nokmem,nosocket randomize_kstack_offset=off hardened_usercopy=off clearcpuid=cx16';

/** Context switches take half of an emulated processor. Every process inherits the timer slack of PID 1. Secure Boot locks debugfs. */
const FEWER_SWITCHES = `mount -t debugfs debugfs /sys/kernel/debug
echo NO_WAKEUP_PREEMPTION > /sys/kernel/debug/sched/features || true
echo 12000000 > /sys/kernel/debug/sched/base_slice_ns || true
umount /sys/kernel/debug
echo 30000000 > /proc/1/timerslack_ns`;

/** Like the real agent it waits for its port, which this machine lacks: the boot never finishes. */
const GUEST_AGENT = {
  name: 'qemu-guest-agent',
  container: { entrypoint: './qemu-ga' },
  depends: [{ path: '/dev/virtio-ports/org.qemu.guest_agent.0' }],
  restart: 'always',
};

/** Like the real service it waits for its ExtensionServiceConfig, and the boot waits with it. Its program only sleeps. */
const TUNNEL = {
  name: 'cloudflared',
  container: { entrypoint: '/sleep', args: ['2147483647'] },
  depends: [{ configuration: true }],
  restart: 'always',
};

/** Talos' imager gives this to an ISO, and to no other image (pkg/imager/imager.go). */
const OF_ISO = 'talos.halt_if_installed=1';

/** Makes the files in the cluster's folder, once, and gives their paths. */
export async function bootFiles(
  talos: TalosVersion,
  schematic: Schematic,
  isSigned = false,
  use: 'iso' | 'other' = 'other',
): Promise<BootFiles> {
  const init = await talosProgram('init', talos);
  const variant = `${talos}${isSigned ? '-secureboot' : ''}${use === 'iso' ? '-iso' : ''}`;
  const folder = join(FOLDER, 'factory', schematicId(schematic).id, variant);
  const files = {
    kernel: linuxFiles().kernel,
    initramfs: join(folder, 'initramfs'),
    cmdline: join(folder, 'cmdline'),
    uki: join(folder, 'uki.efi'),
  };
  if (existsSync(files.uki)) return files;

  writeFiles(folder, { 'os-release': osRelease(talos), cmdline: { text: commandLine(talos, schematic, use) } });
  const tree = join(folder, 'tree');
  writeEarlyBoot(tree, talos, init);
  writeExtensions(tree, schematic);
  execFileSync('sh', ['-c', 'find . | cpio --quiet -o -H newc > ../initramfs'], { cwd: tree });
  rmSync(tree, { recursive: true });

  const measured = {
    '.linux': files.kernel,
    '.osrel': join(folder, 'os-release'),
    '.cmdline': files.cmdline,
    '.initrd': files.initramfs,
  };
  const sections: Readonly<Record<string, string>> = { ...measured, ...(isSigned && policySections(measured, folder)) };
  const added = Object.entries(ADDRESSES).flatMap(([name, address]) =>
    name in sections ? [`--add-section=${name}=${sections[name]}`, `--change-section-vma=${name}=${address}`] : [],
  );
  const unsigned = isSigned ? join(folder, 'unsigned.efi') : files.uki;
  execFileSync('objcopy', [...added, join(SYSTEMD_BOOT, 'linuxx64.efi.stub'), unsigned]);
  if (isSigned) sign(unsigned, files.uki);

  return files;
}

/** What every boot of this machine needs, whichever way its command line is made. */
export function machineArguments(): readonly string[] {
  // Linux cannot measure the rate of an emulated processor on a busy computer.
  const megahertz = Number(/^cpu MHz\s*: (.+)$/m.exec(readFileSync('/proc/cpuinfo', 'utf8'))?.[1] ?? 0);
  const emulation = hasKvm() ? [] : [FOR_EMULATION, `tsc_early_khz=${Math.round(megahertz * 1000)}`];
  return [ARGUMENTS, ...emulation].flatMap((words) => words.split(' '));
}

function commandLine(talos: TalosVersion, { customization }: Schematic, use: 'iso' | 'other'): string {
  return [
    ...machineArguments(),
    ...(use === 'iso' ? [OF_ISO] : []),
    ...metaKernelArgs(customization?.meta ?? [], `v${talos}`),
    ...(customization?.extraKernelArgs ?? []),
  ].join(' ');
}

function writeEarlyBoot(tree: string, talos: TalosVersion, init: string): void {
  const modules = moduleFiles(MODULES.split(/\s+/));
  const script = `mount -t sysfs sysfs /sys
for module in ${modules.map((file) => basename(file)).join(' ')}; do
  insmod /modules/$module || [ ! -d /sys/firmware/efi ]
done
ip link set lo up
until drive=$(ls /sys/bus/scsi/devices/0:0:${scsiTargetOfRoot(talos)}:0/block) && [ -n "$drive" ]; do sleep 1; done
ln -s /dev/$drive /rootfs.sqsh
${hasKvm() ? '' : FEWER_SWITCHES}
umount /sys /proc
exec /talos-init`;
  writeFiles(tree, {
    ...each('dev proc sys root', 'folder'),
    ...Object.fromEntries(modules.map((file) => [`modules/${basename(file)}`, { copy: file }])),
    'bin/busybox': { copy: join(linuxFiles().system, 'usr/bin/busybox') },
    'bin/sh': { link: 'busybox' },
    'talos-init': { copy: init },
    // busybox' shell finds its other commands through /proc.
    init: { script: `/bin/busybox mount -t proc proc /proc\n${script}` },
  });
}

/** Each extension has its name, and at most a stand-in for its service. As in the factory's images, the last layer carries the schematic. */
function writeExtensions(tree: string, schematic: Schematic): void {
  const { id, canonical } = schematicId(schematic);
  const names = schematic.customization?.systemExtensions?.officialExtensions ?? [];
  const layers = [
    ...names.map((name) => ({ name: basename(name), version: 'v1.0.0' })),
    { name: 'schematic', version: id, extraInfo: canonical },
  ].map((metadata, index) => ({
    image: `${index}.sqsh`,
    metadata: {
      ...metadata,
      author: 'Image Factory',
      description: 'A stand-in.',
      compatibility: { talos: { version: '>= v1.0.0' } },
    },
  }));

  for (const { image, metadata } of layers) {
    writeFiles(tree, { 'layer/usr/local': 'folder' });
    if (metadata.name === GUEST_AGENT.name)
      writeFiles(tree, { 'layer/usr/local/etc/containers/agent.yaml': { text: stringify(GUEST_AGENT) } });

    if (metadata.name === TUNNEL.name)
      writeFiles(tree, {
        'layer/usr/local/etc/containers/cloudflared.yaml': { text: stringify(TUNNEL) },
        'layer/usr/local/lib/containers/cloudflared/sleep': { copy: join(linuxFiles().system, 'usr/bin/busybox') },
      });

    squash(join(tree, 'layer'), join(tree, image));
  }

  writeFiles(tree, { 'extensions.yaml': { text: stringify({ layers }) } });
}
