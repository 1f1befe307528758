/** Common mistakes with boards, IPv6, KubeSpan, etcd arguments and clusters without workers. Each is paired with a valid file. */
import { expect, test } from 'vitest';
import { checked, document, verdict } from '../../../test/support/checked.ts';
import { IPV6_ONLY } from '../../../test/support/error-rules/network.ts';

const PI = 'image: { overlay: { name: rpi_5, image: siderolabs/sbc-raspberrypi } }';

test.each([
  ['w: { install: { disk: /dev/mmcblk0 } }', ''],
  ['image: { overlay: { options: { configTxtAppend: dtoverlay=disable-bt } } }', ''],
  ['image: { arch: amd64 }', 'error hardware-arch'],
  ['talos: v1.11.5', 'error hardware-needs-newer-talos'],
  ['image: { overlay: { image: someone/sbc-pi5 } }', 'warning overlay-unknown'],
  ['image: { overlay: { options: { configTxt: dtoverlay=disable-bt } } }', 'warning overlay-option'],
  ['image: { overlay: { options: { configTxtAppend: [a, b] } } }', 'warning overlay-option'],
  ['image: { overlay: { options: { dtoverlay: disable-bt } } }', 'warning overlay-option'],
  ['hardware: [rpi_generic]', 'warning two-boards'],
  ['image: { secureboot: true }', 'warning board-boot'],
  ['w: { install: { disk: nvme } }', 'warning board-boot'],
  [
    'w: { install: { disk: nvme } }, hardware: [rpi_5], image: { overlay: null, installer: "r.example/pi:v1.13.9-1" }',
    '',
  ],
  [
    'hardware: [rpi_5], image: { overlay: null, installer: "ghcr.io/siderolabs/installer:v1.13.9" }',
    'warning image-pinned',
  ],
])('a Raspberry Pi with %s gives "%s"', async (variation, expected) => {
  expect(String(await verdict(PI, variation))).toBe(expected);
});

test.each([
  ['raspberry-pi-5', 'rpi_5'],
  ['rpi4', 'rpi_generic'],
  ['cm4', 'rpi_generic'],
  ['Radxa Rock 5B', 'rock5b'],
  ['rk1', 'turingrk1'],
])('the hardware %s suggests %s', async (name, board) => {
  expect(await checked(`hardware: [${name}]`)).toMatchObject([{ hint: `Did you mean \`${board}\`?` }]);
});

const DUAL = 'network: { pods: ["fd01::/56", 10.244.0.0/16], services: ["fd02::/112", 10.96.0.0/12] }';
const BOTH = `${DUAL}, w: null, cp: { links: [{ mac: "00:23:24:00:00:01", addresses: [10.0.4.101/24] }] }`;

test.each([
  ['talos: v1.14.1', ''],
  ['network: { nameservers: null }', 'warning ipv6-only-servers'],
  ['network: { nameservers: [1.1.1.1] }', 'warning ipv6-only-servers'],
  ['network: { timeservers: [10.0.4.1] }', 'warning ipv6-only-servers'],
  ['network: { gateway: "fd09::1" }', 'warning gateway-outside-subnet'],
  ['w: { gateway: "fd09::1" }', 'warning gateway-out-of-reach'],
  ['network: { pods: null }', 'warning dual-stack'],
  ['patches: [{ machine: { kubelet: { nodeIP: { validSubnets: [10.0.4.0/24] } } } }]', 'warning no-address-selected'],
  ['cp: { patches: [{ cluster: { etcd: { advertisedSubnets: [0.0.0.0/0] } } }] }', 'warning no-address-selected'],
  [DUAL, 'warning dual-stack'],
  [BOTH, ''],
  [`${BOTH}, patches: [{ machine: { kubelet: { nodeIP: { validSubnets: ["fd00::/64"] } } } }]`, 'warning dual-stack'],
])('an IPv6 cluster with %s gives "%s"', async (variation, expected) => {
  expect(String(await verdict(IPV6_ONLY, variation))).toBe(expected);
});

test.each([
  ['talos: v1.14.1', ''],
  ['talos: v1.13.9', 'warning kubespan-mtu'],
  ['talos: v1.13.9, network: { cni: cilium }', ''],
  ['talos: v1.13.9, w: null', ''],
  [`patches: [${document('KubeSpanConfig', 'mtu: 1500')}]`, 'warning kubespan-mtu'],
  [`w: { patches: [${document('KubeSpanConfig', 'enabled: false')}] }`, 'warning kubespan-partial'],
  [`patches: [${document('KubeSpanConfig', 'filters: { endpoints: ["!10.0.0.0/8"] }')}]`, 'warning kubespan-endpoints'],
  [`patches: [${document('KubeSpanConfig', 'filters: { endpoints: [0.0.0.0/0, "!10.0.0.0/8"] }')}]`, ''],
  [
    `network: { cni: calico }, patches: [${document('KubeSpanConfig', 'advertiseKubernetesNetworks: true')}]`,
    'warning kubespan-cni',
  ],
  ['network: { cni: { cilium: { values: { encryption: { enabled: true } } } } }', 'warning kubespan-cni'],
  [
    'talos: v1.13.9, network: { cni: none }, patches: [{ cluster: { discovery: { registries: { service: { disabled: true } } } } }]',
    'warning kubespan-without-discovery',
  ],
])('KubeSpan with %s gives "%s"', async (variation, expected) => {
  expect(String(await verdict('talos: v1.14.1, network: { kubeSpan: true }', variation))).toBe(expected);
});

test.each([
  ['v1.14.1', 'watch-progress-notify-interval: 10s', 'error etcd-argument'],
  ['v1.14.99', 'watch-progress-notify-interval: 10s', 'warning etcd-argument'],
  ['v1.14.99', 'a-later-flag: "1"', 'warning etcd-argument'],
  ['v1.13.9', 'quota-backend-bytes: 8GB', 'error etcd-argument'],
  ['v1.13.9', 'listen-metrics-urls: "0.0.0.0:2381"', 'error etcd-argument'],
  ['v1.13.9', 'listen-metrics-urls: "http://[::]:2381"', ''],
  ['v1.13.9', 'heartbeat-interval: "500"', 'error etcd-argument'],
  ['v1.13.9', 'heartbeat-interval: "500", election-timeout: "2500"', ''],
])('etcd of Talos %s with %s gives "%s"', async (talos, args, expected) => {
  expect(
    String(await verdict(`talos: ${talos}, cp: { patches: [{ cluster: { etcd: { extraArgs: { ${args} } } } }] }`)),
  ).toBe(expected);
});

test.each([
  ['scheduling: false', 'notice no-node-for-workloads'],
  ['scheduling: true', ''],
  [
    'scheduling: true, patches: [{ cluster: { extraManifests: ["https://git.example/metallb.yaml"] } }]',
    'warning no-node-for-load-balancers',
  ],
  ['scheduling: true, labels: { node.kubernetes.io/exclude-from-external-load-balancers: null }', ''],
])('a cluster without workers and with %s gives "%s"', async (variation, expected) => {
  const findings = await checked('w: null', variation);

  expect(findings.map(({ severity, rule }) => `${severity} ${rule}`).join()).toBe(expected);
});

test.each([
  ['', 0],
  [`patches: [${document('RegistryMirrorConfig', 'name: ghcr.io, endpoints: [{ url: "https://m.example" }]')}]`, 1],
])('a known Talos bug with mirrors is reported only if the file configures a mirror: %s', async (variation, count) => {
  expect(await checked('talos: v1.12.6', variation)).toHaveLength(count);
});

test.each([
  ['10.0.5.0/24', true],
  ['${SECOND}', false],
])('with the second subnet %s, a dual-stack Node is known to lack a family: %s', async (subnet, isReported) => {
  const findings = await checked(
    'network: { pods: [10.244.0.0/16, "fd00:1::/56"], services: [10.96.0.0/12, "fd00:2::/112"] }, variables: { SECOND: { env: SECOND } }',
    `patches: [{ machine: { kubelet: { nodeIP: { validSubnets: [10.0.4.0/24, "${subnet}"] } } } }]`,
  );

  expect(findings.some(({ message }) => message.includes('gives the Node'))).toBe(isReported);
});
