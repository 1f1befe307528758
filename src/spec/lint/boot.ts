/** Detects boot media that would run instead of the installed system, and boot policies that cannot work. */
import {
  HALT_ARGUMENT,
  INSTALLS_ANY_TALOS,
  isHaltRemoved,
  mediaOf,
  USB_BEHIND_DISK,
  type BootMedium,
} from '../../catalog/boot.ts';
import { compareVersions, isAtLeastMinor, minorOf } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { NodeSpec } from '../model.ts';
import { findingAt, type LintRule, type Problem } from './rule.ts';

export const bootRules: readonly LintRule[] = [
  {
    name: 'boot media match what the machine runs',
    check: (cluster) =>
      cluster.nodes.flatMap((node) =>
        [
          ...checkPersistent(node),
          ...checkRebootIntoMedia(node),
          ...checkUsbOrder(node),
          ...checkMedia(node),
          ...checkPolicy(node),
        ].map(({ key, ...problem }) =>
          findingAt(
            cluster,
            { ...problem, node: node.name },
            ['nodes', node.name, 'boot', key],
            ['nodes', node.name, 'boot'],
          ),
        ),
      ),
  },
];

type BootProblem = Problem & { readonly key: 'primary' | 'backup' | 'persistent' | 'media' };

const REMOVABLE_MEDIA: readonly BootMedium[] = ['usb', 'iso'];
const NETWORK_BOOT_METHODS: readonly BootMedium[] = ['pxe', 'http'];

/**
 * The ISO's `talos.halt_if_installed` stops an installed machine from booting the ISO. A schematic known only by id may have removed that
 * argument.
 */
function checkRebootIntoMedia({ name, boot, image, talos }: NodeSpec): readonly BootProblem[] {
  const { primary, media } = boot;
  if (primary === undefined || !REMOVABLE_MEDIA.includes(primary) || !isHaltRemoved(image.kernelArgs)) return [];

  const what = primary === 'usb' ? 'stick' : 'ISO';
  const version = media?.talos ?? talos;
  const skew =
    compareVersions(version, talos) === 0
      ? `after the next upgrade it will boot a different Talos version from the one on the disk`
      : `it boots Talos ${version} although ${talos} is on the disk`;

  return [
    {
      key: 'primary',
      ...byRule('boot-through-media'),
      message: `\`${name}\` boots by ${primary}, and \`image.kernelArgs\` removes ${HALT_ARGUMENT}. While the ${what} is first in the boot order, every reboot uses it, and ${skew}`,
      hint: `${primary === 'usb' ? `${USB_BEHIND_DISK}. ` : ''}Put the disk before the ${what} in the boot order, remove the ${what} once Talos is installed, or delete \`-${HALT_ARGUMENT}\` from the file.`,
    },
  ];
}

/** Users may misread `primary: usb` as "first in the boot order". Skipped if `checkRebootIntoMedia` already warns. */
function checkUsbOrder(node: NodeSpec): readonly BootProblem[] {
  const { name, boot, proxmox } = node;
  if (boot.primary !== 'usb' || proxmox !== undefined || checkRebootIntoMedia(node).length > 0) return [];

  return [
    {
      key: 'primary',
      ...byRule('usb-behind-disk'),
      message: `\`${name}\` boots by USB. ${USB_BEHIND_DISK}`,
      hint: 'Put the internal disk first in the boot order. The machine then boots from USB only when that disk is empty.',
    },
  ];
}

/**
 * `persistent` needs network boot, since only a server can track upgrades. A USB stick would halt an installed machine or run a different
 * Talos version.
 */
function checkPersistent({ name, boot }: NodeSpec): readonly BootProblem[] {
  const { persistent, primary } = boot;
  if (persistent !== true || (primary !== undefined && NETWORK_BOOT_METHODS.includes(primary))) return [];

  return [
    {
      key: 'persistent',
      ...byRule('boot-persistent-medium'),
      message: `\`${name}\` is set to boot from the network at every start (\`persistent\`), but ${primary === undefined ? '`boot.primary` is not set' : `its primary boot method is ${primary}`}`,
      hint: 'Write `boot: { primary: pxe, persistent: true }` (or http), or omit `persistent` so that an installed machine boots from its disk.',
    },
  ];
}

function checkMedia({ name, boot, talos }: NodeSpec): readonly BootProblem[] {
  const { media } = boot;
  if (media === undefined) return [];
  if (!mediaOf(boot).some((medium) => REMOVABLE_MEDIA.includes(medium)))
    return [
      {
        key: 'media',
        ...byRule('boot-media-unused'),
        message: `\`boot.media\` of \`${name}\` describes a USB stick or ISO, but the node boots from neither`,
        hint: 'Write `primary` or `backup` as usb or iso.',
      },
    ];

  const needed = isAtLeastMinor(talos, INSTALLS_ANY_TALOS) ? INSTALLS_ANY_TALOS : minorOf(talos);
  if (media.talos === undefined || isAtLeastMinor(media.talos, needed)) return [];

  return [
    {
      key: 'media',
      ...byRule('boot-media-older'),
      message: `\`${name}\` boots Talos ${media.talos}, which can install ${talos} only if it supports the node’s Kubernetes and settings`,
      hint: `Recreate the boot media with Talos ${needed} or later. Patch releases do not matter.`,
    },
  ];
}

function checkPolicy({ name, boot, power, proxmox }: NodeSpec): readonly BootProblem[] {
  const media = mediaOf(boot);
  const found: BootProblem[] = [];

  if (boot.primary !== undefined && boot.primary === boot.backup)
    found.push({
      key: 'backup',
      ...byRule('boot-backup-same'),
      message: `\`${name}\` has ${boot.primary} as both its primary and its backup boot method`,
    });

  if (media.includes('redfish') && power?.redfish === undefined)
    found.push({
      key: boot.primary === 'redfish' ? 'primary' : 'backup',
      ...byRule('boot-without-bmc'),
      message: `\`${name}\` boots by Redfish, but the address of its BMC is missing`,
      hint: 'Write `power: {redfish: {address: …}}`.',
    });

  if (media.includes('usb') && proxmox !== undefined)
    found.push({
      key: boot.primary === 'usb' ? 'primary' : 'backup',
      ...byRule('boot-usb-on-vm'),
      message: `\`${name}\` is a virtual machine, which has no USB stick`,
      hint: 'Use `iso` instead of `usb`.',
    });

  if (boot.server === undefined && media.some((medium) => NETWORK_BOOT_METHODS.includes(medium)))
    found.push({
      key: 'primary',
      ...byRule('boot-without-server'),
      message: `\`${name}\` boots from the network, but no boot server is set`,
      hint: '`ichor serve netboot` needs no such setting. For another boot server, write `boot: {server: "http://…"}`, or run `ichor export netboot --server URL`.',
    });

  return found;
}
