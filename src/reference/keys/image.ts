/** Keys of the Talos image, and of how a machine first boots it. */
import type { KeyEntries } from './key-entry.ts';

export const IMAGE_KEYS: KeyEntries = {
  platform: ['The Talos platform, such as `metal`, `nocloud` or `container`.', '`metal`', 'nocloud', 'upgrade'],
  hardware: [
    'Hardware profiles, which bring extensions, kernel arguments and health checks. `ichor explain hardware` lists them.',
    'none',
    '[intel]',
    'upgrade',
  ],
  image: [
    'The Talos image, beyond what `hardware` and `features` bring.',
    'none',
    '{ extensions: [iscsi-tools] }',
    'upgrade',
  ],
  'image.extensions': [
    'System extensions. `NAME@sha256:…` pins one. `ichor explain extensions` lists them.',
    'none',
    '[iscsi-tools, util-linux-tools]',
    'upgrade',
  ],
  'image.kernelArgs': [
    'Kernel arguments. A leading `-` removes one that Talos adds.',
    'none',
    '[intel_iommu=on]',
    'upgrade',
  ],
  'image.schematic': [
    'The id of an Image Factory schematic. It replaces the one that Ichor computes.',
    'computed from the file',
    '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba',
    'upgrade',
  ],
  'image.overlay': [
    'The overlay of a single-board computer. `hardware` sets it for known boards.',
    'none',
    '{ name: rpi_generic, image: siderolabs/sbc-raspberrypi }',
    'upgrade',
  ],
  'image.overlay.name': ['The name of the overlay.', 'required', 'rpi_generic', 'upgrade'],
  'image.overlay.image': ['The image that holds the overlay.', 'required', 'siderolabs/sbc-raspberrypi', 'upgrade'],
  'image.overlay.options': [
    'Options that the overlay defines.',
    'none',
    '{ configTxtAppend: dtoverlay=disable-bt }',
    'upgrade',
  ],
  'image.installer': [
    'An installer image that replaces that of the Image Factory. Its tag must be the Talos version.',
    'that of the Image Factory',
    'registry.lan/talos/installer:v1.13.9',
    'upgrade',
  ],
  'image.factory': ['The host or URL of the Image Factory.', '`factory.talos.dev`', 'factory.home.example', 'varies'],
  'image.secureboot': ['Uses the Secure Boot images.', '`false`', 'true', 'install'],
  'image.arch': ['The CPU architecture of the boot media.', '`amd64`', 'arm64', 'install'],
  boot: ['How a machine boots before Talos is installed.', 'none', '{ primary: pxe, backup: usb }', 'none'],
  'boot.primary': ['The boot medium.', 'none', 'pxe', 'none'],
  'boot.backup': ['The boot medium to use when the first one fails.', 'none', 'usb', 'none'],
  'boot.persistent': [
    'Boots from the network every time, also after the install. For `primary: pxe` or `http`, on a machine that cannot boot from its disk.',
    '`false`',
    'true',
    'none',
  ],
  'boot.server': [
    'The HTTP server that has the kernel, initramfs and iPXE scripts.',
    'none',
    'http://10.0.4.2:8080',
    'none',
  ],
  'boot.media': [
    'What your USB drives and ISOs hold, when you do not rewrite them after each upgrade.',
    'the image of the node',
    '{ talos: v1.13.9 }',
    'none',
  ],
  'boot.media.talos': ['The Talos version on the media.', 'that of the node', 'v1.13.9', 'none'],
  'boot.media.schematic': [
    'The schematic id of the media.',
    'that of the node',
    '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba',
    'none',
  ],
};
