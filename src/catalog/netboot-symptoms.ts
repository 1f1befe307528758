/** Symptoms of failed network boots, with their causes (most likely first) and fixes. */
import { WIPE_OLD_TALOS } from '../reference/start-over.ts';

export interface NetbootSymptom {
  readonly id: string;
  readonly title: string;
  /** The messages that identify this symptom on the machine's screen or in a server's log. */
  readonly texts: readonly string[];
  readonly causes: readonly SymptomCause[];
}

export interface SymptomCause {
  readonly why: string;
  readonly cure: string;
}

export const NETBOOT_SYMPTOMS: readonly NetbootSymptom[] = [
  {
    id: 'PXE-1',
    title: 'No DHCP server answers',
    texts: ['PXE-E51', 'PXE-E16', 'No valid offer received', 'No configuration methods succeeded'],
    causes: [
      {
        why: 'Machine and boot server are in different networks or VLANs, without a DHCP relay between them',
        cure: 'Put both into one network, or add a relay that forwards DHCP requests to the boot server as well.',
      },
      {
        why: 'A firewall on the boot server, or a container without the host’s network, blocks broadcasts',
        cure: 'Open UDP 67, 69 and 4011 and the HTTP port. If the boot server runs in a container, start it with `--network host`.',
      },
      {
        why: 'The switch port is still in its learning phase (STP) when the firmware asks',
        cure: 'Make the switch port an edge port (portfast), or let the firmware try again.',
      },
      {
        why: 'No DHCP server is running, and the boot server does not assign addresses',
        cure: 'Switch on the router’s DHCP server.',
      },
      {
        why: 'The cable is not plugged into the network card that boots',
        cure: 'Compare the MAC on the screen with the cluster file.',
      },
    ],
  },
  {
    id: 'PXE-2',
    title: 'The machine gets an address, but no boot file',
    texts: [
      'PXE-E53',
      'PXE-E55',
      'No boot filename received',
      'ProxyDHCP service did not reply to request on port 4011',
    ],
    causes: [
      { why: 'UDP port 4011 of the boot server is closed', cure: 'Open the port in the firewall.' },
      {
        why: 'The router advertises itself as a PXE server (option 60 "PXEClient") but is not one',
        cure: 'Remove option 60 from the router’s DHCP settings.',
      },
      {
        why: 'The router only offers a boot file for a different firmware type (options 66 and 67)',
        cure: 'Remove options 66 and 67, so that the boot server chooses the boot file.',
      },
    ],
  },
  {
    id: 'PXE-3',
    title: 'UEFI ignores the boot server’s ProxyDHCP offer',
    texts: ['Start PXE over IPv4', 'PXE-E16'],
    causes: [
      {
        why: 'Old or vendor-modified firmware ignores the second DHCP offer',
        cure: 'Update the firmware. Otherwise set the boot server and file on the router (`ichor export netboot` writes its settings), or boot over HTTP or from a USB drive.',
      },
      {
        why: 'The offer arrives after the firmware has stopped waiting',
        cure: 'Look for a relay or a slow link between the machine and the boot server.',
      },
    ],
  },
  {
    id: 'PXE-4',
    title: 'The boot file does not arrive',
    texts: ['PXE-E32', 'TFTP open timeout', 'PXE-E18', 'PXE-E99', 'PXE-E12', 'ipxe.org/4c0a6035'],
    causes: [
      {
        why: 'The firewall allows port 69, but not the UDP ports of the file transfer',
        cure: 'Allow UDP from the machines’ network to all high ports of the boot server, or load the helper for TFTP (nf_conntrack_tftp).',
      },
      {
        why: 'The boot server is behind NAT, as in a container’s own network, so replies come from another address',
        cure: 'Run the boot server in the host’s network.',
      },
      {
        why: 'The DHCP next-server setting does not point to the server that has the file',
        cure: 'Correct next-server on the router.',
      },
    ],
  },
  {
    id: 'PXE-5',
    title: 'The boot file is not on the server',
    texts: ['PXE-E3B', 'PXE-T01', 'File not found', 'PXE-E23', 'NBP filesize is 0'],
    causes: [
      {
        why: 'The DHCP server offers a file name that the TFTP server does not have',
        cure: 'Remove the filename from the DHCP server’s settings, or set it to a file that is served.',
      },
      {
        why: 'There is no iPXE for this kind of firmware',
        cure: 'Get iPXE from Debian’s ipxe package (BIOS and UEFI) or https://ipxe.org (also ARM64), and pass its directory with `--ipxe`.',
      },
    ],
  },
  {
    id: 'PXE-6',
    title: 'The boot file is for a different CPU architecture',
    texts: ['NBP file downloaded successfully', ': Unsupported', "can't be loaded"],
    causes: [
      {
        why: 'A DHCP server offers the same file for every machine',
        cure: 'Let the DHCP server choose the boot file by option 93, or remove its boot file setting.',
      },
      { why: 'Secure Boot silently rejects the file', cure: 'See PXE-11.' },
    ],
  },
  {
    id: 'PXE-7',
    title: 'iPXE keeps reloading itself',
    texts: ['iPXE initialising devices'],
    causes: [
      {
        why: 'The DHCP server offers the iPXE boot file to iPXE itself, which overrides the boot server’s script',
        cure: 'Remove the filename from the router, or offer the script to clients with the user class iPXE. `ichor serve netboot` overrides the router if it receives the machine’s broadcasts or is the next-server.',
      },
    ],
  },
  {
    id: 'PXE-8',
    title: 'iPXE cannot fetch by HTTPS',
    texts: ['Operation not supported', 'ipxe.org/3c', 'Permission denied', 'ipxe.org/0216eb'],
    causes: [
      {
        why: 'This iPXE was built without HTTPS, as BIOS builds are, and the Image Factory serves only HTTPS',
        cure: 'Fetch from a server in your network: `ichor serve netboot` serves the images itself.',
      },
      {
        why: 'The machine’s clock is wrong, so no certificate is valid',
        cure: 'Set the clock in the firmware.',
      },
    ],
  },
  {
    id: 'PXE-9',
    title: 'iPXE hangs, or finds no network card',
    texts: ['No more network devices', 'Link:down', 'iflinkwait: command not found'],
    causes: [
      {
        why: 'This iPXE build uses its own drivers, and none of them works with the card',
        cure: 'Use an iPXE build that relies on the firmware’s driver: snponly.efi, undionly.kpxe.',
      },
      { why: 'The link is slow to come up (2.5 Gbit/s, STP)', cure: 'Make the port of the switch an edge port.' },
      {
        why: 'An old iPXE in the card does not know a command',
        cure: 'Update the card’s firmware, or boot from another card.',
      },
    ],
  },
  {
    id: 'PXE-10',
    title: 'iPXE cannot fetch its script, the kernel or the initramfs',
    texts: ['ipxe.org/2d0c61', 'Could not boot', 'Exec format error', 'ipxe.org/2e008'],
    causes: [
      { why: 'The HTTP port of the boot server is closed', cure: 'Open the port in the firewall.' },
      {
        why: 'With matchbox: no group matches this machine, or the file of the group is not valid JSON and was skipped',
        cure: '`ichor serve netboot --matchbox DIR` reports such groups when it starts.',
      },
      {
        why: 'The router offers a BIOS boot file on another server, and UEFI cannot run it (Exec format error)',
        cure: 'Remove the filename and next-server from the router.',
      },
      { why: 'The image for this version is missing', cure: '`ichor image download` fetches it.' },
    ],
  },
  {
    id: 'PXE-11',
    title: 'Secure Boot rejects the downloaded file',
    texts: ['Access Denied', 'Security Violation', 'Secure Boot Violation', 'Image verification failed'],
    causes: [
      {
        why: 'iPXE and a bare kernel are not signed with a key that the firmware trusts',
        cure: 'Write `image: { secureboot: true }` for the node, so that it gets the signed image.',
      },
      {
        why: 'The keys of the Image Factory are not in the firmware',
        cure: 'Put the firmware into setup mode and boot the Secure Boot ISO once, which enrols the keys.',
      },
    ],
  },
  {
    id: 'PXE-12',
    title: 'The node runs the system from the network, not the installed one',
    texts: [],
    causes: [
      {
        why: 'The network is before the disk in the boot order, and the boot server boots every machine',
        cure: 'Put the disk first. `ichor serve netboot` also sends installed nodes to their disk.',
      },
      {
        why: 'The disk does not boot, so the firmware falls back to the network',
        cure: 'Check the disk’s boot entry in the firmware.',
      },
    ],
  },
  {
    id: 'PXE-13',
    title: 'The machine boots as another node, or with another version',
    texts: [],
    causes: [
      {
        why: 'The MAC is mistyped in the cluster file, or the machine boots from another card',
        cure: 'Compare the MAC with the one that the boot server lists.',
      },
      {
        why: 'With matchbox: the group without a selector matched the machine',
        cure: 'Do not assign that group an image that installs Talos.',
      },
    ],
  },
  {
    id: 'PXE-14',
    title: 'The kernel starts and finds no root file system',
    texts: ['unknown-block(0,0)', 'Unable to mount root fs', 'Initramfs unpacking failed', 'invalid magic'],
    causes: [
      {
        why: 'A script of your own lacks `initrd=initramfs.xz` on the kernel line',
        cure: 'Add the argument, which UEFI requires.',
      },
      { why: 'The machine has less than 2 GiB of memory', cure: 'Add memory.' },
      { why: 'The initramfs is truncated, or its version differs from the kernel’s', cure: 'Fetch both again.' },
    ],
  },
  {
    id: 'PXE-15',
    title: 'Talos starts and does not get its config',
    texts: ['failed to download config', 'error acquiring via platform metal'],
    causes: [
      {
        why: 'The URL in `talos.config` does not match the server’s address or port',
        cure: 'Correct the kernel line.',
      },
      { why: 'A firewall blocks the config server', cure: 'Open the port: 8443 for `ichor serve netboot --arm`.' },
    ],
  },
  {
    id: 'PXE-16',
    title: 'Talos stops because it is already installed',
    texts: ['halt_if_installed', 'already installed to disk but booted from another media'],
    causes: [
      {
        why: 'A USB drive or an ISO is before the disk in the boot order',
        cure: 'Remove the USB drive or ISO, or put the disk first.',
      },
      {
        why: 'A disk holds an older installation that should be replaced',
        cure: `${WIPE_OLD_TALOS} Or type \`reinstall NAME\` into the terminal of \`ichor serve netboot\`.`,
      },
    ],
  },
  {
    id: 'PXE-17',
    title: 'A virtual machine on Proxmox VE skips the network',
    texts: ['No bootable option'],
    causes: [
      {
        why: 'Recent UEFI firmware needs a random number generator to boot from the network',
        cure: 'Add a VirtIO RNG device to the virtual machine.',
      },
      { why: 'Its network card is not in the boot order', cure: 'Add the card to the boot order.' },
    ],
  },
  {
    id: 'PXE-18',
    title: 'Talos restarts because of a kernel argument',
    texts: ['KSPP kernel parameter'],
    causes: [
      {
        why: 'A command line written by hand, or a schematic, lacks `pti=on` or `slab_nomerge`',
        cure: 'Use the Image Factory’s command line, and append your own arguments.',
      },
    ],
  },
  {
    id: 'PXE-19',
    title: 'Nothing boots: neither the network nor the disk provides an operating system',
    texts: [
      'No bootable device',
      'No boot device',
      'Operating system not found',
      'Reboot and Select proper Boot device',
    ],
    causes: [
      {
        why: 'Network boot is off in the firmware, or the card is not in the boot order',
        cure: 'Switch on PXE (Network Stack on UEFI), and put the card after the disk.',
      },
      {
        why: 'No boot server has answered, or it was unreachable for more than three minutes during a download',
        cure: 'Run `ichor doctor netboot` on the boot server, and restart the machine. The earlier lines on its screen show which step failed.',
      },
      {
        why: 'The machine is not in the cluster file, and stopped waiting after ten minutes',
        cure: '`ichor add` lists the machine, and adds it to the cluster file.',
      },
      {
        why: 'The boot server considers the node installed, but its disk was wiped or replaced',
        cure: 'Type `boot NAME` into the terminal of `ichor serve netboot`.',
      },
    ],
  },
  {
    id: 'PXE-20',
    title: 'The network card works in iPXE, but Talos gets no address',
    texts: ['Realtek', 'r8169', 'rtl_nic', 'RTL81', 'Unable to load firmware'],
    causes: [
      {
        why: 'A Realtek card needs firmware that the plain Talos image lacks',
        cure: 'Write `image: { extensions: [realtek-firmware] }` for the node, and boot it again.',
      },
      {
        why: 'The firmware has left the card in a state that the Linux driver does not reset',
        cure: 'Unplug the machine for half a minute, or boot it from a USB drive (`ichor image usb`).',
      },
      {
        why: 'Talos has no driver for this card',
        cure: 'Use another card, and skip this one with the kernel argument `talos.network.interface.ignore=NAME`.',
      },
    ],
  },
];

/** Finds symptoms by id, or by text from a machine's screen. */
export function findNetbootSymptoms(words: string): readonly NetbootSymptom[] {
  const wanted = words.toLowerCase();
  const byId = NETBOOT_SYMPTOMS.filter(({ id }) => id.toLowerCase() === wanted);
  if (byId.length > 0) return byId;

  return NETBOOT_SYMPTOMS.filter(({ texts }) =>
    texts.some(
      (text) => wanted.includes(text.toLowerCase()) || (wanted.length >= 4 && text.toLowerCase().includes(wanted)),
    ),
  );
}

const BOOT_SIGN = /\bi?pxe|tftp|\bNBP\b|\bU?EFI\b|BdsDxe|\bBoot\d{4}|\bnet\d:/i;
/** Marks the texts that only a firmware, iPXE or a booting kernel prints. */
const BOOT_TEXT =
  /bootable|boot (file|device|violation)|booted|DHCP|offer|configuration methods|network devices|iflinkwait|unknown-block|root fs|initramfs|halt_if|KSPP|platform metal|operating system/i;

/** For a message of unknown origin. A phrase such as "Permission denied" counts only beside a sign of a boot. */
export function findNetbootSymptomsInMessage(message: string): readonly NetbootSymptom[] {
  const found = findNetbootSymptoms(message);
  // An installer names paths on the EFI partition.
  if (BOOT_SIGN.test(message) && !/\/(boot|sys)\/\S*efi/i.test(message)) return found;
  const plain = message.toLowerCase();
  return found.filter(({ texts }) => texts.some((text) => BOOT_TEXT.test(text) && plain.includes(text.toLowerCase())));
}
