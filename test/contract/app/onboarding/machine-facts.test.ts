/** What a machine in maintenance mode shows of its memory, disk and link is used before the install. */
import { expect, test } from 'vitest';
import type { DiskDefinition } from '../../../../src/sim/definition.ts';
import { GIB, INIT, machine, site, STICK } from '../../../support/onboarding-site.ts';

const media = { talos: 'v1.14.7' };

test.each(['v1.12.11', 'v1.14.7'])('init, plan and add name too little memory on Talos %s', async (talos) => {
  const sized = (number: number, gib: number) => machine(number, { memoryBytes: gib * GIB, media: { talos } });
  const { ichor, boot } = await site(sized(51, 1.5));
  const warning = 'cp-1 has 1536 MiB of memory; a controlplane needs 1698 MiB';

  expect(await ichor(`${INIT} 1`)).toContain(warning);
  expect(await ichor('plan', 2)).toContain(`${warning} [memory-small]`);

  await boot(sized(52, 0.75));
  expect(await ichor('add w-1 --discover --yes')).toContain('w-1 has 768 MiB of memory; a worker needs 874 MiB');

  await boot(sized(53, 1.5));
  expect(await ichor('add w-2 --discover --yes')).not.toContain('of memory');
  expect(await ichor('plan', 2)).not.toContain('warning: w-2');
});

test('the doctor names too little memory as the cause of the failed check', async () => {
  const { ichor } = await site(machine(51, { memoryBytes: 1.5 * GIB, media }));
  await ichor(`${INIT} 1`);
  await ichor('apply --yes', 3);

  const said = await ichor('doctor', 3);

  expect(said).toMatch(/less memory than Talos needs[^]*at least 2 GiB/);
  expect(said).not.toContain('has no rule');
});

const unnamed = (name: string): DiskDefinition => ({ name, sizeBytes: 60 * GIB, transport: 'virtio' });

test('the only disk is proposed by its name if nothing else identifies it', async () => {
  const { ichor, file } = await site(machine(51, { disks: [unnamed('xvda'), STICK], media }));

  await ichor(`${INIT} 1`);

  expect(file()).toMatchObject({ nodes: { 'cp-1': { install: { disk: '/dev/xvda' } } } });
  await ichor('apply --yes');
});

test('one of two disks that nothing identifies is not proposed', async () => {
  const { ichor } = await site(machine(51, { disks: [unnamed('xvda'), unnamed('xvdb')] }));

  expect(await ichor(`${INIT} 1`, 4)).toContain('no internal disk that Ichor can propose');
});

const MAC = '00:23:24:00:00:51';

test.for([
  ['an ordinary card', 'v1.14.7', {}, undefined],
  ['a smaller MTU', 'v1.14.7', { mtu: 1450 }, [{ mac: MAC, mtu: 1450 }]],
  ['no permanent MAC', 'v1.14.7', { hasPermanentMac: false }, [{ selector: { hardwareAddr: 'mac' } }]],
  ['both', 'v1.11.6', { hasPermanentMac: false, mtu: 1400 }, [{ selector: { hardwareAddr: 'mac' }, mtu: 1400 }]],
] as const)('a machine with %s on Talos %s comes up at its new address', async ([, talos, card, links]) => {
  const { ichor, file } = await site(machine(51, { links: [{ name: 'enp1s0', mac: MAC, ...card }], media: { talos } }));

  await ichor(`${INIT} 1 --first-address 10.0.4.11`);

  expect(file().nodes['cp-1']?.['links']).toEqual(links);
  await ichor('apply --yes');
});

test('a config that selects a card by a permanent MAC that it lacks is not sent, and the hint cures that', async () => {
  const { ichor, edit } = await site(
    machine(51, { links: [{ name: 'enX0', mac: MAC, hasPermanentMac: false }], media }),
  );
  const setLinks = (links: unknown) => edit(({ nodes }) => Object.assign(nodes['cp-1'] ?? {}, { links }));
  await ichor(`${INIT} 1`);

  setLinks(undefined);
  expect(await ichor('apply --yes', 4)).toContain(`links: [{ selector: { hardwareAddr: "${MAC}" } }]`);

  setLinks([{ selector: { hardwareAddr: MAC } }]);
  await ichor('apply --yes');
});

test('add keeps the MTU, unless the class has links of its own', async () => {
  const { ichor, boot, edit } = await site(machine(51, { media }));
  await ichor(`${INIT} 1`);
  const jumbo = { role: 'worker', links: [{ selector: { hardwareAddr: 'mac' }, mtu: 9000 }] };
  edit((file) => (file['classes'] = { base: jumbo, jumbo: { extends: 'base' }, plain: { role: 'worker' } }));
  await boot(machine(52, { links: [{ name: 'enp1s0', mac: '00:23:24:00:00:52', mtu: 1450 }], media }));
  const add = 'add w-1 --discover --yes --dry-run';

  expect(await ichor(add)).toContain('mtu: 1450');
  expect(await ichor(`${add} --class plain`)).toContain('mtu: 1450');
  expect(await ichor(`${add} --class jumbo`)).not.toContain('links:');
});
