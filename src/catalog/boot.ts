/** Boot media for the first and later boots: the firmware boot order they need, and their effect on an installed machine. */

export type BootMedium = 'disk' | 'usb' | 'pxe' | 'http' | 'iso' | 'redfish';

export interface BootPolicy {
  readonly primary?: BootMedium;
  readonly backup?: BootMedium;
  /** The machine always boots from the network, even after Talos is installed. */
  readonly persistent?: true;
  /** URL of the server for the machine's kernel, initramfs and scripts: `http://10.0.4.2:8080`. */
  readonly server?: string;
  /** Pins the content of the USB stick and ISO, so that changes to `talos` or extensions do not affect them. */
  readonly media?: { readonly talos?: string; readonly schematic?: string };
}

/** This kernel argument makes the Talos ISO halt if Talos is already installed. A schematic can remove the argument. */
export const HALT_ARGUMENT = 'talos.halt_if_installed';

/** From this minor on, maintenance mode can run one config and store another, so a medium installs any later Talos (docs/design/38). */
export const INSTALLS_ANY_TALOS = '1.13';

/** Booting Talos from a USB drive or other medium does not enter maintenance mode while the disk has a config. */
export const USB_BEHIND_DISK =
  'An attached USB drive can return a node to maintenance mode only if it comes after the disk in the boot order';

const MEDIUM_NAMES: Readonly<Record<BootMedium, string>> = {
  disk: 'a disk that already contains the image',
  usb: 'a USB stick',
  pxe: 'the network (PXE)',
  http: 'the network (UEFI HTTP boot)',
  iso: 'an ISO (a virtual drive)',
  redfish: 'virtual media of the BMC (Redfish)',
};

/** The names that firmware boot menus use. */
const FIRMWARE_NAMES: Readonly<Record<BootMedium, string>> = {
  disk: 'disk',
  usb: 'USB',
  pxe: 'network',
  http: 'network (HTTP)',
  iso: 'CD/DVD',
  redfish: 'virtual CD',
};

/** `isNetworkFirst` is the node's `power.netboot`, which implies PXE if the policy names no network boot. */
export function mediaOf({ primary, backup }: BootPolicy, isNetworkFirst = false): readonly BootMedium[] {
  const media = [primary, backup].filter((medium) => medium !== undefined);
  return isNetworkFirst && !media.some((medium) => isNetwork(medium)) ? [...media, 'pxe'] : media;
}

export function isNetwork(medium: BootMedium): boolean {
  return medium === 'pxe' || medium === 'http';
}

/** The disk comes first, unless the node declares otherwise. Firmware skips an empty disk, so later media boot only until Talos is installed. */
export function firmwareOrder(policy: BootPolicy, isNetworkFirst = false): readonly string[] {
  const media = mediaOf(policy, isNetworkFirst);
  const first = media.filter((medium) => isNetworkFirst && isNetwork(medium));
  const order: readonly BootMedium[] = policy.persistent === true ? media : [...first, 'disk', ...media];
  return [...new Set(order.map((medium) => FIRMWARE_NAMES[medium]))];
}

/** Reads a label such as `TALOS_V1_13_9`. */
export function versionOfIsoLabel(label = ''): string | undefined {
  const numbers = /^TALOS_V(\d+_\d+_\d+)/.exec(label)?.[1];
  return numbers && `v${numbers.replaceAll('_', '.')}`;
}

/** True if the schematic removes `HALT_ARGUMENT`. */
export function isHaltRemoved(kernelArgs: readonly string[]): boolean {
  return kernelArgs.some((argument) => argument === `-${HALT_ARGUMENT}` || argument === `-${HALT_ARGUMENT}=1`);
}

export interface BootFacts {
  readonly name: string;
  readonly talos: string;
  readonly secureboot: boolean;
  /** The node's `power.netboot`. */
  readonly isNetworkFirst?: boolean;
  readonly kernelArgs: readonly string[];
}

/** Instructions for setting up the firmware, one per line. Empty if the spec has no boot settings. */
export function bootAdvice(policy: BootPolicy, facts: BootFacts): readonly string[] {
  const media = mediaOf(policy, facts.isNetworkFirst);
  if (media.length === 0) return [];

  return [
    `first boot from ${media.map((medium) => `${MEDIUM_NAMES[medium]}${mediumCommandHint(medium, facts)}`).join(', else from ')}`,
    orderAdvice(policy, facts),
    ...stickAdvice(policy, facts),
    ...networkAdvice(policy, facts),
    ...recoveryAdvice(policy, facts),
  ];
}

function mediumCommandHint(medium: BootMedium, { name, isNetworkFirst }: BootFacts): string {
  // Exported files would start Talos at every boot.
  if (isNetworkFirst === true && isNetwork(medium)) return ' (ichor serve netboot)';

  const commands: Readonly<Record<BootMedium, string>> = {
    disk: `: ichor image download ${name} --asset diskImage`,
    usb: `: ichor image usb ${name}`,
    pxe: ': ichor export netboot',
    http: ': ichor export netboot',
    iso: `: ichor image download ${name} --asset iso`,
    redfish: `: ichor image urls --node ${name}`,
  };

  return ` (${commands[medium].slice(2)})`;
}

function orderAdvice(policy: BootPolicy, { isNetworkFirst }: BootFacts): string {
  if (policy.persistent === true)
    return `firmware order: ${firmwareOrder(policy).join(', then ')}, permanently: the machine boots from the network at every start`;
  if (isNetworkFirst === true)
    return `firmware order: ${firmwareOrder(policy, true).join(', then ')}, as \`power.netboot\` declares`;
  if (mediaOf(policy).every((medium) => medium === 'disk')) return 'firmware order: disk first';
  if (mediaOf(policy).every((medium) => medium === 'redfish'))
    return 'firmware order: disk first; the BMC boots virtual media once, and the order stays as it is';

  return `firmware order: ${firmwareOrder(policy).join(', then ')}. The firmware skips an empty disk, so the first boot uses the next entry. Once Talos is installed, the disk boots, and the other entries remain for recovery`;
}

function stickAdvice(policy: BootPolicy, { kernelArgs, talos }: BootFacts): readonly string[] {
  const media = mediaOf(policy);
  if (!media.includes('usb') && !media.includes('iso')) return [];

  const what = media.includes('usb') ? 'the stick' : 'the ISO';
  if (isHaltRemoved(kernelArgs))
    return [
      `${what} has no ${HALT_ARGUMENT}: if it is before the disk in the boot order, every reboot starts Talos ${policy.media?.talos ?? talos} from it, not the installed system`,
    ];

  return [
    `${what} can stay attached if the disk boots first; otherwise an installed machine halts at every reboot (${HALT_ARGUMENT}=1) until you remove ${what}`,
  ];
}

function networkAdvice(policy: BootPolicy, { secureboot, isNetworkFirst }: BootFacts): readonly string[] {
  const media = mediaOf(policy, isNetworkFirst);
  if (!media.includes('pxe') && !media.includes('http')) return [];

  const fromDisk =
    isNetworkFirst === true
      ? 'once Talos is installed, the machine boots its disk unless you order a network boot'
      : 'if the network is before the disk in the boot order, the machine runs the served image instead of the installed one';
  const what =
    policy.persistent === true
      ? 'once Talos is installed, `ichor serve netboot` boots the machine with its installed version'
      : fromDisk;

  return [
    `in the firmware: network stack on, ${media.includes('http') ? 'HTTP boot' : 'PXE over IPv4'} for the card with the node's MAC; ${what}`,
    ...(secureboot
      ? [
          'Secure Boot refuses a bare kernel: the server must serve the signed UKI through an iPXE build that the firmware trusts',
        ]
      : []),
  ];
}

/** Advice for pinned boot media, whose image differs from the installed one. */
function recoveryAdvice({ media }: BootPolicy, { talos }: BootFacts): readonly string[] {
  if (media === undefined) return [];
  const version = media.talos ?? talos;
  return [
    `stick and ISO stay at Talos ${version}${media.schematic === undefined ? '' : `, schematic ${media.schematic.slice(0, 12)}`}: they run in memory only and wait in maintenance mode; the installer image in the config installs ${talos}`,
  ];
}
