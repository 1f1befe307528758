import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { setUpText } from './reset-operation.ts';

const vm = (source: string): string =>
  `platform: nocloud, proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, vmid: 312, memory: 4GiB, disk: 32GiB, source: ${source} }`;
const METAL = 'mac: "00:23:24:00:00:12", install: { disk: { serial: S12 } }';

test.each([
  [METAL, 'maintenance', false, /^`ichor apply`/],
  [METAL, 'off', false, /^once you have powered it on/],
  [METAL, 'maintenance', true, /^once it has booted Talos/],
  [vm('iso'), 'off', true, /^`ichor apply`/],
  [vm('qcow2'), 'maintenance', false, /^`ichor apply`/],
  [vm('qcow2'), 'maintenance', true, /`ichor rebuild --node w-2`/],
] as const)('a reset says what sets the node up again: %s, %s, whole disk: %s', async (keys, end, systemDisk, text) => {
  const { nodes } = await loadSound(`${SOUND}  w-2: { role: worker, address: 10.0.4.112, ${keys} }\n`);

  expect(setUpText(nodes.at(-1), { end, systemDisk })).toMatch(text);
});
