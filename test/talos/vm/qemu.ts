/** The hardware of the virtual machine: virtio-scsi disks, as Ichor gives its Proxmox VMs. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FOLDER } from '../cluster/folder.ts';
import { macOf, VM, type Firmware, type VmKind } from '../cluster/site.ts';
import { ALL_TALOS, type TalosVersion } from '../cluster/versions.ts';
import { rootImage } from './root.ts';

/** Has the disks, the firmware's variables, the boot medium and the monitor's socket. */
export const VM_FOLDER: string = join(FOLDER, 'vm');

export const OVMF = {
  code: '/usr/share/OVMF/OVMF_CODE_4M.fd',
  secureCode: '/usr/share/OVMF/OVMF_CODE_4M.secboot.fd',
  variables: '/usr/share/OVMF/OVMF_VARS_4M.fd',
} as const;

export const ISOLINUX = '/usr/lib/ISOLINUX/isolinux.bin';

/** The UDP ports between QEMU and switch.ts. */
export const SWITCH = { own: 8010, uplink: 8011, cards: [8012, 8013] } as const;

const flash = (code: string): string =>
  `-drive if=pflash,format=raw,readonly=on,file=${code} -drive if=pflash,format=raw,file=variables`;

/** Without graphics SeaBIOS uses the serial port as its screen and keyboard, and so does GRUB. */
const FIRMWARE_OPTIONS: Readonly<Record<Firmware, string>> = {
  uefi: `-machine smm=off ${flash(OVMF.code)}`,
  bios: '-machine smm=off,graphics=off',
  'secure-boot':
    `-machine smm=on -global driver=cfi.pflash01,property=secure,value=on ${flash(OVMF.secureCode)} ` +
    '-chardev socket,id=tpm,path=tpm/socket -tpmdev emulator,id=tpm,chardev=tpm -device tpm-crb,tpmdev=tpm',
};

/** The tap outlives a power cut. What is written to `keyboard` is typed at the serial console. */
const PLUG_IN = `ip link show tap0 > /dev/null 2>&1 || ip tuntap add tap0 mode tap
ip link set tap0 master bridge0 up
[ ! -d tpm ] || swtpm socket --tpm2 --tpmstate dir="$PWD/tpm" --ctrl type=unixio,path=tpm/socket --daemon --terminate
[ -p keyboard ] || mkfifo keyboard
exec "$@" <> keyboard`;

/** In a virtual machine, /dev/kvm can exist although the processor offers no virtualisation. */
export function hasKvm(): boolean {
  if (process.arch !== 'x64' || !existsSync('/dev/kvm')) return false;
  return /^flags\s*:.* (vmx|svm)\b/m.test(readFileSync('/proc/cpuinfo', 'utf8'));
}

/** The CD drives come after the two disks. */
export function scsiTargetOfRoot(talos: TalosVersion): number {
  return 2 + ALL_TALOS.indexOf(talos);
}

/** What the firmware tries after the system disk, or with `medium-first` before it. */
export type BootSource = 'medium' | 'medium-first' | 'network';

/** For the cluster's network namespace. */
export async function qemuCommand(source: BootSource, { role, firmware }: VmKind): Promise<readonly string[]> {
  const hasTwoCards = existsSync(join(VM_FOLDER, 'second-card'));
  const firstBoard = { mac: macOf(VM.name), uuid: '7d1c5a3e-94b2-4f68-a0c7-3e5b8d26f131' };
  const board = existsSync(join(VM_FOLDER, 'spare-board')) ? VM.spareBoard : firstBoard;
  const dataDisk = disk('data', 1, existsSync(join(VM_FOLDER, 'spare-disk')) ? 'drive-spare' : undefined);
  const options = [
    // Talos demands x86-64-v2. One emulated processor needs no locking, and a boot translates over 400 MB of code.
    hasKvm() ? '-accel kvm -cpu host -smp 2' : '-accel tcg,tb-size=2000 -cpu Nehalem,+aes,+pclmulqdq -smp 1',
    `-machine q35,sata=off,smbus=off,i8042=off -m ${role === 'worker' ? 3072 : 5120} -nodefaults -display none`,
    `-uuid ${board.uuid}`,
    '-serial stdio -monitor unix:monitor,server,nowait',
    FIRMWARE_OPTIONS[firmware],
    '-device virtio-rng-pci -device virtio-scsi-pci',
    hasTwoCards ? throughSwitch() : '-netdev tap,id=net0,ifname=tap0,script=no,downscript=no',
    // Without QEMU's ROM, which is iPXE, a network boot starts with the firmware's own PXE.
    `-device virtio-net-pci,id=card0,netdev=net0,mac=${board.mac},romfile=${source === 'network' ? ',bootindex=2' : ''}`,
    `${disk('system', 0)},bootindex=1`,
    ...(existsSync(join(VM_FOLDER, 'loose-cable')) ? [] : [dataDisk]),
    // The kernel has no USB drivers, so a SCSI disk stands in for a USB drive.
    ...(existsSync(join(VM_FOLDER, 'stick')) ? [`${disk('stick', 9)},id=stick`] : []),
    ...(source === 'network' ? [] : [`${medium(firmware)},bootindex=${source === 'medium-first' ? 0 : 2}`]),
    ...(hasTwoCards ? [`-device virtio-net-pci,id=card1,netdev=net1,mac=${VM.secondMac},romfile=`] : []),
  ].flatMap((line) => line.split(' '));

  for (const talos of ALL_TALOS) {
    const target = scsiTargetOfRoot(talos);
    options.push('-drive', `if=none,id=root${target},format=raw,media=cdrom,file=${await rootImage(talos, role)}`);
    options.push('-device', `scsi-cd,drive=root${target},scsi-id=${target}`);
  }

  return ['env', '-C', VM_FOLDER, 'sh', '-ec', PLUG_IN, 'sh', 'qemu-system-x86_64', ...options];
}

/** A BIOS tries only one hard disk, so its medium is a CD. */
function medium(firmware: Firmware): string {
  const [media, device] = firmware === 'bios' ? ['cdrom', 'scsi-cd,scsi-id=8'] : ['disk', 'virtio-blk-pci'];
  return `-drive if=none,id=medium,format=raw,media=${media},file=medium -device ${device},drive=medium`;
}

/** A hub joins the switch's uplink with the tap. */
function throughSwitch(): string {
  const cable = (id: string, port: number): string =>
    `-netdev socket,id=${id},udp=127.0.0.1:${SWITCH.own},localaddr=127.0.0.1:${port}`;
  return [
    ...SWITCH.cards.map((port, index) => cable(`net${index}`, port)),
    cable('uplink', SWITCH.uplink),
    '-netdev tap,id=tap,ifname=tap0,script=no,downscript=no,vnet_hdr=off',
    ...['uplink', 'tap'].map((id) => `-netdev hubport,id=to-${id},hubid=0,netdev=${id}`),
  ].join(' ');
}

/** `id` is the disk's serial number, which ends its link in /dev/disk/by-id. */
function disk(file: string, target: number, id = `drive-scsi${target}`): string {
  return `-drive if=none,id=${id},format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap,file=${file} -device scsi-hd,drive=${id},scsi-id=${target}`;
}
