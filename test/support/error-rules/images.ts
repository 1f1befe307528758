/** Errors about images and versions. */
import { document } from '../checked.ts';
import { BREAKS, CANNOT, REFUSED, RISK, type Rows } from './row.ts';

const PLAIN = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';
const OWN_FACTORY = 'image: { factory: factory.example }';
const ADDRESS =
  'addresses: [{ address: 10.0.4.111/32, linkName: eno1, family: inet4, scope: global, layer: platform }]';
const ROUTE = 'family: inet4, outLinkName: eno1, table: main, layer: platform';

export const IMAGE_ROWS: Rows = {
  'extension-conflict': [
    BREAKS,
    'talos: v1.12.2, hardware: [nvidia-production], image: { extensions: [nfs-utils] }',
    'talos: v1.12.3',
  ],
  'extension-not-configured': [
    BREAKS,
    'image: { extensions: [tailscale] }',
    `patches: [${document('ExtensionServiceConfig', 'name: tailscale, environment: [A=b]')}]`,
  ],
  'extension-pin': [
    CANNOT,
    'image: { extensions: ["i915@sha256:12"] }',
    `image: { extensions: ["i915@sha256:${PLAIN}"] }`,
  ],
  'extension-unavailable': [CANNOT, 'talos: v1.11.5, image: { extensions: [soci-snapshotter] }', OWN_FACTORY],
  'extension-unknown': [CANNOT, 'image: { extensions: [mine] }', OWN_FACTORY, 'talos: v1.13.99'],
  'hardware-arch': [BREAKS, 'hardware: [rpi_5], image: { arch: amd64 }', 'image: null'],
  'hardware-needs-newer-talos': [
    CANNOT,
    'talos: v1.11.5, hardware: [rpi_5]',
    'image: { installer: "registry.example/pi:v1.11.5-1" }',
  ],
  'image-pinned': [
    CANNOT,
    `image: { schematic: ${PLAIN}, extensions: [i915] }`,
    'image: { schematic: null, installer: "registry.example/own:v1.13.9" }',
  ],
  'installer-tag-differs': [
    CANNOT,
    'image: { installer: "registry.example/own:v1.13.8-2" }',
    'image: { installer: "registry.example/own:v1.13.9-k7" }',
    'image: { installer: "registry.example/own:v2" }',
  ],
  'kernel-arg-enforced': [BREAKS, 'image: { kernelArgs: [-pti] }', 'image: { kernelArgs: [mitigations=off] }'],
  'kernel-arg-wipes': [
    RISK,
    'image: { kernelArgs: [talos.experimental.wipe=system] }',
    'image: { kernelArgs: [-talos.experimental.wipe] }',
  ],
  'kernel-args-ignored': [
    REFUSED,
    'patches: [{ machine: { install: { extraKernelArgs: [quiet] } } }], w: null',
    'cp: { patches: [{ machine: { install: { grubUseUKICmdline: { $patch: delete } } } }] }',
  ],
  'kubelet-ahead': [BREAKS, 'w: { kubernetes: v1.35.0 }', 'w: { kubernetes: v1.34.9 }'],
  'kubernetes-outside-range': [REFUSED, 'kubernetes: v1.37.0', 'talos: v1.14.1'],
  'meta-gateway-unreachable': [
    BREAKS,
    `w: { image: { meta: [{ key: 10, value: "{ ${ADDRESS}, routes: [{ gateway: 10.0.4.1, ${ROUTE} }] }" }] } }`,
    `w: { image: { meta: [{ key: 10, value: "{ ${ADDRESS}, routes: [{ dst: 10.0.4.1/32, ${ROUTE} }, { gateway: 10.0.4.1, ${ROUTE} }] }" }] } }`,
  ],
  'meta-invalid': [CANNOT, `image: { staticAddress: true, schematic: ${PLAIN} }`, 'image: { schematic: null }'],
  'meta-link-name': [
    BREAKS,
    'w: { link: eth0, image: { staticAddress: true } }',
    'image: { kernelArgs: [net.ifnames=0] }',
  ],
  'meta-no-address': [CANNOT, 'w: { address: dhcp, image: { staticAddress: true } }', 'w: { address: 10.0.4.111 }'],
  'meta-platform': [CANNOT, 'platform: nocloud, image: { staticAddress: true }', 'platform: metal'],
  'module-not-listed': [
    BREAKS,
    'image: { extensions: [zfs] }',
    'patches: [{ machine: { kernel: { modules: [{ name: zfs }] } } }]',
  ],
  'nvidia-branch': [
    BREAKS,
    'hardware: [nvidia-production], image: { extensions: [nvidia-fabricmanager-lts] }',
    'hardware: [nvidia-lts]',
  ],
  'nvidia-pair': [
    BREAKS,
    'image: { extensions: [nvidia-container-toolkit-lts] }',
    'image: { extensions: [nonfree-kmod-nvidia-lts] }',
  ],
  'nvidia-two-drivers': [
    BREAKS,
    'image: { extensions: [nonfree-kmod-nvidia-lts, nvidia-open-gpu-kernel-modules-lts] }',
    'cp: { image: { extensions: [nonfree-kmod-nvidia-lts] } }, image: { extensions: [nvidia-open-gpu-kernel-modules-lts] }',
  ],
  'overlay-unknown': [
    CANNOT,
    'image: { overlay: { name: rpi5, image: siderolabs/sbc-raspberrypi } }',
    OWN_FACTORY,
    'talos: v1.13.99',
  ],
  'platform-mismatch': [
    BREAKS,
    `w: { platform: nocloud, address: unmanaged, image: { installer: "factory.talos.dev/metal-installer/${PLAIN}:v1.13.9" } }`,
    'w: { address: 10.0.4.111 }',
  ],
  'talos-too-old': [CANNOT, 'talos: v1.10.9, kubernetes: v1.33.4', 'talos: v1.11.0'],
  'two-boards': [CANNOT, 'hardware: [rpi_5, rpi_generic]', 'hardware: [rpi_5], w: { hardware: [rpi_generic] }'],
  'unknown-hardware': [CANNOT, 'hardware: [raspberry-pi-5]', 'hardware: [rpi_5]'],
  'unknown-platform': [CANNOT, 'platform: proxmox', 'platform: nocloud'],
};
