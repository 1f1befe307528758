/** Unusual configs that work on Talos get no warning. Each has a close relative that does not work, and gets one. */
import { expect, test } from 'vitest';
import { document, verdict } from '../../../test/support/checked.ts';

const patches = (...items: string[]) => `patches: [${items.join(', ')}]`;
const machine = (fields: string) => `{ machine: { ${fields} } }`;
const modules = (...names: string[]) =>
  patches(machine(`kernel: ${JSON.stringify({ modules: names.map((name) => ({ name })) })}`));
const NVIDIA = 'image: { extensions: [nonfree-kmod-nvidia-lts, nvidia-container-toolkit-lts] }';
const mirror = (name: string, url = 'https://nas:5000') =>
  document('RegistryMirrorConfig', `name: "${name}", endpoints: [{ url: "${url}" }]`);
const tls = (name: string) => document('RegistryTLSConfig', `name: "${name}", insecureSkipVerify: true`);
const nodeSubnets = (subnets: string) => patches(machine(`kubelet: { nodeIP: { validSubnets: [${subnets}] } }`));
const secondCard = (fields: string) => `w: { links: [{ mac: "00:23:24:00:00:12", ${fields} }] }`;
const TAINT = machine('nodeTaints: { gpu: NoSchedule }');
const REGISTERED = machine('kubelet: { extraConfig: { registerWithTaints: [{ key: gpu, effect: NoSchedule }] } }');

test.each([
  [`${NVIDIA}, ${modules('nvidia_uvm')}`, modules('nvidia'), 'warning module-not-listed'],
  [`${NVIDIA}, ${modules('nvidia', 'nvidia_uvm')}`, 'patches: null', 'error module-not-listed'],
  [
    'hardware: [vmware]',
    'hardware: null, image: { extensions: [xen-guest-agent] }',
    'warning extension-wrong-platform',
  ],
  ['image: { kernelArgs: [pti=off] }', 'image: { kernelArgs: [-pti, pti=off] }', 'error kernel-arg-enforced'],
  ['image: { kernelArgs: [-pti, pti=on] }', 'image: { kernelArgs: [pti=on, -pti] }', 'error kernel-arg-enforced'],
  [patches(tls('docker.io')), patches(tls('hub.docker.com')), 'warning registry-never-matches'],
  [
    patches(mirror('ghcr.io'), tls('nas:5050')),
    patches(mirror('ghcr.io'), tls('nas')),
    'warning registry-never-matches',
  ],
  [
    patches(mirror('docker.io'), mirror('registry-1.docker.io')),
    patches(mirror('registry-1.docker.io')),
    'warning registry-never-matches',
  ],
  [
    patches(mirror('nas:5000', 'http://nas:5000'), tls('nas:5000')),
    patches(mirror('*', 'http://nas:5000'), tls('nas:5000')),
    'error registry-tls-over-http',
  ],
  [
    `${secondCard('addresses: [10.0.1.2/24]')}, ${nodeSubnets('10.0.4.0/24, 10.0.1.0/24')}`,
    nodeSubnets('10.0.1.0/24, 10.0.4.0/24'),
    'warning other-node-address',
  ],
  [
    nodeSubnets('10.0.4.0/24, 100.64.0.0/10'),
    nodeSubnets('100.64.0.0/10, 10.0.4.0/24'),
    'warning depends-on-extension',
  ],
  [
    `w: { links: [{ name: eth1, dhcp: true }] }, image: { schematic: ${'a'.repeat(64)} }`,
    'image: null',
    'warning link-name-unlikely',
  ],
  [patches(TAINT, REGISTERED), patches(TAINT), 'warning taint-refused'],
  [
    `kubernetes: v1.32.3, cp: { ${patches('{ cluster: { apiServer: { extraArgs: { cloud-provider: external } } } }')} }`,
    'kubernetes: v1.33.4',
    'error argument-refused',
  ],
  [
    patches(tls('docker.io')),
    `w: { ${patches(machine('kubelet: { image: "me/kubelet:${ichor.kubernetes}" }'))} }`,
    'warning registry-never-matches',
  ],
  [
    `network: { kubeSpan: true, discovery: true, cni: none }, ${nodeSubnets('"fd00::/8"')}`,
    nodeSubnets('"fd00:1::/64"'),
    'warning no-address-selected',
  ],
])('%s works, unlike with %s', async (working, change, finding) => {
  expect(await verdict(working)).toEqual([]);
  expect(await verdict(working, change)).toEqual([finding]);
});
