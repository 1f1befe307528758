/** Settings that switch off something else, which the user has not mentioned. */
import { expect, test } from 'vitest';
import { configOf } from '../../../src/render/configured.ts';
import { load, SOUND } from '../../support/cluster-file.ts';

const LOOPBACK = '{ apiVersion: v1alpha1, kind: LinkConfig, name: lo, addresses: [{ address: 10.77.0.1/32 }] }';
const DUMMY = '{ apiVersion: v1alpha1, kind: DummyLinkConfig, name: dummy0, addresses: [{ address: 10.77.0.1/32 }] }';
const DHCP = '{ apiVersion: v1alpha1, kind: DHCPv4Config, name: enp1s0 }';
const STATIC = '{ apiVersion: v1alpha1, kind: LinkConfig, name: enp1s0, addresses: [{ address: 10.0.4.112/24 }] }';

function withWorker(fields: string, talos = 'v1.14.7') {
  return load(`${SOUND.replace('v1.13.9', talos)}  w-2: { role: worker, ${fields} }\n`);
}

function metal(address: string, ...patches: string[]): string {
  return `platform: metal, serial: PC12, install: { disk: { serial: S12 } }, address: ${address}, patches: [${patches.join(', ')}]`;
}

test('DHCP on all physical links leaves out the loopback link', async () => {
  const { cluster, findings } = await withWorker(metal('{ reserved: 10.0.4.112 }', LOOPBACK));
  const node = cluster?.nodes.at(-1);

  expect(findings.map(({ rule }) => rule)).not.toContain('static-beside-dhcp');
  expect(cluster && node && configOf(cluster, node)?.links).toMatchObject([
    { selector: { name: 'lo' }, dhcp: false },
    { selector: { kind: 'physical' }, dhcp: true, addresses: [] },
  ]);
});

test.each([
  ['an address on the loopback link', [LOOPBACK], true],
  ['a dummy link', [DUMMY], true],
  ['a dummy link and DHCP', [DUMMY, DHCP], false],
  ['a static address', [LOOPBACK, STATIC], false],
  ['no link document', [], false],
])('unmanaged links get a warning only if they lose their address: %s', async (_, patches, isWarned) => {
  const { findings } = await withWorker(metal('{ unmanaged: 10.0.4.112 }', ...patches));

  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(findings.some(({ message }) => message.includes('turns off default DHCP'))).toBe(isWarned);
});

test.each([
  ['v1.14.7', '', true],
  ['v1.14.7', 'allowDiscards: true,', false],
  ['v1.13.9', '', false],
])(
  'on Talos %s, an encrypted volume of a VM with "%s" is reported as untrimmed: %s',
  async (talos, key, isReported) => {
    const volumes = `volumes: { EPHEMERAL: { encryption: { ${key} provider: luks2, keys: [{ slot: 0, nodeID: {} }] } } }`;
    const { findings } = await withWorker(
      `platform: nocloud, address: 10.0.4.112, proxmox: { url: "https://10.0.4.2:8006", token: { env: PROXMOX_TOKEN }, vmid: 312, node: pve, cores: 4, memory: 8GiB, disk: 64GiB }, ${volumes}`,
      talos,
    );

    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
    expect(findings.some(({ rule }) => rule === 'encrypted-volume-untrimmed')).toBe(isReported);
  },
);
