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

test.each([
  [`${NVIDIA}, ${modules('nvidia', 'nvidia_uvm')}`, modules('nvidia'), 'warning module-not-listed'],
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
])('%s works, unlike with %s', async (working, change, finding) => {
  expect(await verdict(working)).toEqual([]);
  expect(await verdict(working, change)).toEqual([finding]);
});
