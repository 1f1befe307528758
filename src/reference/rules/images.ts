/** Rules about versions, hardware, extensions and kernel arguments. */
import type { RuleEntries } from './rule-entry.ts';

export const IMAGE_RULES = {
  'board-boot': [
    'warning',
    "A board's official image does not boot with this disk, this platform or Secure Boot.",
    'Follow the hint, or use a community installer.',
  ],
  'embedded-config-readable': [
    'error or warning',
    'Anyone who knows the schematic id can read a machine config in it.',
    'Use your own Image Factory, or send the config by the API.',
  ],
  'embedded-config-too-new': [
    'error',
    'An embedded machine config needs Talos 1.12.',
    'Raise `talos`, or remove the embedded config.',
  ],
  'extension-architecture': [
    'error',
    "The extension does not exist for the node's architecture.",
    'Remove it from this node.',
  ],
  'extension-companion': ['any', 'An extension needs another one.', 'Add the one that the finding names.'],
  'extension-conflict': ['error or warning', 'Two extensions cannot run together.', 'Keep one.'],
  'extension-no-op': ['notice', 'The extension is empty in this Talos version.', 'Remove it.'],
  'extension-not-configured': [
    'error',
    "The extension's service waits for an ExtensionServiceConfig that is missing.",
    'Add the document in a patch, or use the feature for it.',
  ],
  'extension-not-for-nodes': ['warning', 'The extension is not meant for cluster nodes.', 'Remove it.'],
  'extension-opens': [
    'notice',
    'The extension opens a port or grants access on the node.',
    'Check that you intend it.',
  ],
  'extension-pin': ['error', "An extension's digest is malformed.", 'Write `NAME@sha256:` and 64 hexadecimal digits.'],
  'extension-pin-unverified': [
    'warning',
    "An extension's digest cannot be verified, because the node has its own installer image.",
    'Pin the installer by its digest.',
  ],
  'extension-renamed': ['notice', 'The extension has a different name in this Talos version.', 'Use the new name.'],
  'extension-twice': ['warning', 'An extension is listed twice.', 'Remove one.'],
  'extension-unavailable': [
    'error or warning',
    'The extension does not exist for this Talos version.',
    'Raise `talos`, or remove the extension.',
  ],
  'extension-unknown': [
    'error or warning',
    'The extension is not an official one.',
    'Fix the name. `ichor explain extensions` lists them.',
  ],
  'extension-wrong-platform': [
    'warning',
    "The extension's service does not start on this platform, so the boot never finishes.",
    'Remove it from this node.',
  ],
  'file-without-effect': [
    'warning',
    'A patch writes a list of extensions to a file that Talos does not read.',
    'Use `image.extensions`.',
  ],
  'gtt-hugepages': [
    'notice',
    'Huge pages reduce the memory that the GPU can use.',
    'Check that the node has enough memory for both the huge pages and the GPU.',
  ],
  'gtt-sizes-differ': [
    'warning',
    '`amdgpu.gttsize` and `ttm.pages_limit` specify different sizes.',
    'Make them equal.',
  ],
  'hardware-arch': [
    'error',
    'A hardware profile does not match the CPU architecture of the node.',
    'Correct `hardware` or `image.arch`.',
  ],
  'hardware-architecture': [
    'error',
    "The image of a hardware profile cannot be built for the node's architecture.",
    'Correct `hardware` or `image.arch`.',
  ],
  'hardware-needs-newer-talos': ['error or warning', 'The hardware needs a newer Talos.', 'Raise `talos`.'],
  'hardware-on-vm': [
    'warning',
    'A VM has a hardware profile that applies to the physical host, not to a guest.',
    'Remove it, unless the device is passed through.',
  ],
  'hardware-without-extension': ['notice', 'The hardware profile adds no extension.', 'Nothing to do.'],
  'image-pinned': [
    'any',
    "The node has a fixed installer or schematic, so the cluster file's extensions and kernel arguments are not built in.",
    'Remove the pin, or make the lists match it.',
  ],
  'install-extensions-ignored': [
    'warning',
    'Image Factory installers ignore `machine.install.extensions`.',
    'Use `image.extensions`.',
  ],
  'installer-tag-differs': [
    'error',
    "The installer's tag differs from the node's Talos version in the cluster file.",
    'Make them equal. Your own build may have a suffix, such as `-rpi5`.',
  ],
  'kernel-arg-enforced': ['error', 'A kernel argument removes or changes one that Talos needs to boot.', 'Remove it.'],
  'kernel-arg-gone': ['warning', 'The kernel argument has no effect in this Talos version.', 'Remove it.'],
  'kernel-arg-unknown': ['warning', 'Ichor does not know the kernel argument.', 'Check the spelling.'],
  'kernel-arg-wipes': [
    'error',
    'The kernel argument would wipe the disk at every boot.',
    'Pass it for one boot only, at the boot menu.',
  ],
  'kernel-args-ignored': [
    'error or warning',
    '`machine.install.extraKernelArgs` has no effect on a node that boots a unified kernel image (UKI).',
    'Use `image.kernelArgs`.',
  ],
  'kubelet-ahead': [
    'error',
    "A node's Kubernetes minor is newer than that of the control planes.",
    'Upgrade the control planes first.',
  ],
  'kubelet-behind': [
    'warning',
    "A node's Kubernetes minor is further behind the control planes than Kubernetes supports.",
    'Upgrade the node.',
  ],
  'kubernetes-outside-range': [
    'error or warning',
    'This Talos version does not support this Kubernetes version.',
    'Choose a version in the range that the finding names.',
  ],
  'meta-gateway-unreachable': [
    'error',
    'The gateway of the META network config is in none of its subnets.',
    'Correct the gateway or the prefix length.',
  ],
  'meta-invalid': [
    'error',
    'A META value cannot be put into the image, or Talos would refuse it.',
    'Correct the value that the message names.',
  ],
  'meta-layer': [
    'warning',
    'An entry of the META network config has a layer other than `platform`.',
    'Set `layer: platform`.',
  ],
  'meta-link-keeps-dhcp': [
    'warning',
    'The META network config gives a link an address, but DHCP stays on.',
    'List the link under `links`.',
  ],
  'meta-link-name': [
    'error',
    'The META network config names a link that the node does not have.',
    'Use the name that Talos gives the link.',
  ],
  'meta-no-address': [
    'error',
    '`image.staticAddress` cannot describe the network of the node.',
    'Set `address` and `mac`, or write key 10 under `image.meta`.',
  ],
  'meta-other-address': [
    'warning',
    "The address in META key 10 differs from the node's address. The node keeps both.",
    'Use the same address.',
  ],
  'meta-platform': ['error', 'META key 10 has no effect on this platform.', 'Remove it, or use `platform: metal`.'],
  'meta-public': [
    'notice',
    'Anyone who knows the schematic id can read META values at the public Image Factory.',
    'Use your own Image Factory to keep them private.',
  ],
  'meta-unknown-key': [
    'warning',
    'The META network config has a key that Talos ignores.',
    'Correct its spelling, or remove it.',
  ],
  'microcode-in-vm': ['notice', 'Microcode does nothing in a VM.', 'Remove the extension.'],
  'module-not-listed': [
    'error or warning',
    "An extension's kernel module is not loaded.",
    'Add it to `machine.kernel.modules`.',
  ],
  'module-parameter': [
    'warning',
    'A kernel module needs a parameter on Talos.',
    'Add the parameter that the finding names.',
  ],
  'nvidia-branch': [
    'error',
    'A node has NVIDIA extensions of two driver branches.',
    'Use `production` or `lts` for all.',
  ],
  'nvidia-pair': [
    'error or warning',
    'A node has only one of the NVIDIA driver and the container toolkit.',
    'Add the missing one, or use the `nvidia` feature.',
  ],
  'nvidia-two-drivers': ['error', 'A node has both the open and the proprietary NVIDIA kernel modules.', 'Keep one.'],
  'overlay-option': [
    'warning',
    "The board's overlay ignores an option, or the board does not boot with that option.",
    "Add lines to a Raspberry Pi's config.txt with `configTxtAppend`.",
  ],
  'overlay-unknown': [
    'error or warning',
    'The Image Factory has no such overlay.',
    'Correct it, or list the board under `hardware`.',
  ],
  'platform-mismatch': [
    'error or warning',
    'The installer does not match the platform of the node.',
    'Correct `platform` or the installer.',
  ],
  'secureboot-grub': ['error', 'Secure Boot needs systemd-boot, not GRUB.', 'Remove the bootloader setting.'],
  'service-config-without-extension': [
    'warning',
    'An ExtensionServiceConfig names a service that no extension of the image has.',
    'Add the extension, or fix the name.',
  ],
  'talos-known-bad': ['any', 'This Talos release has a known defect.', 'Use the release that the finding names.'],
  'talos-without-notes': [
    'notice',
    'This version of Ichor has no upgrade notes for the Talos release, so the plan cannot warn of its changes.',
    'Read its release notes.',
  ],
  'talos-newer-than-catalogue': [
    'notice',
    'This version of Ichor does not know the Talos version yet, and treats it like the newest minor that it knows.',
    'Update Ichor.',
  ],
  'talos-prerelease': ['warning', 'The Talos version is a pre-release.', 'Use a release for a cluster that matters.'],
  'talos-too-old': [
    'error',
    'The Talos version is older than Ichor supports.',
    'Upgrade with talosctl first, one minor at a time.',
  ],
  'two-boards': ['error or warning', 'A node lists two boards.', 'Keep one.'],
  'unknown-hardware': ['error', 'The catalogue has no such hardware profile.', '`ichor explain hardware` lists them.'],
  'unknown-platform': ['error or warning', 'Talos has no such platform.', 'Fix the name.'],
} as const satisfies RuleEntries;
