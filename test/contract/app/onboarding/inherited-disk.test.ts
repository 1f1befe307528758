/** `ichor add` respects the install disk and the data disks that a node inherits. */
import { expect, test } from 'vitest';
import { disk, INIT, machine, site, STICK } from '../../../support/onboarding-site.ts';
import { at } from '../../../talos/lab/facts.ts';

const disks = [disk('nvme0n1', 256, { transport: 'nvme' }), disk('sda', 500), disk('sdb', 106), STICK];
const dataOn = (device: string) => ({
  patches: [{ machine: { disks: [{ device, partitions: [{ mountpoint: '/var/mnt/data' }] }] } }],
});
const installOn = (selector: unknown) => ({ install: { disk: selector } });

async function siteWith(store: object, talos = 'v1.13.9') {
  const made = await site(machine(51, { media: { talos } }));
  await made.ichor(`${INIT} 1`);
  made.edit((file) => Object.assign(file, { classes: { store: { role: 'worker', ...store } } }));
  await made.boot(machine(52, { disks, media: { talos } }));

  return made;
}

test.for<[string, object, unknown, string, string?]>([
  ['a type with one disk', installOn({ type: 'nvme' }), undefined, '/dev/nvme0n1'],
  ['a type with one disk, on Talos 1.14', installOn('nvme'), undefined, '/dev/nvme0n1', 'v1.14.7'],
  ['a path beside a data disk', { ...installOn('/dev/sda'), ...dataOn('/dev/sdb') }, undefined, '/dev/sda'],
  ['a patch', { patches: [{ machine: { install: { disk: '/dev/sda' } } }] }, undefined, '/dev/sda'],
  ['a size with two disks', installOn({ size: '>= 200GB' }), { serial: 'S-nvme0n1' }, '/dev/nvme0n1'],
  ['a model that the machine lacks', installOn({ model: 'none' }), { model: null, serial: 'S-sdb' }, '/dev/sdb'],
  ['the name of the boot media', installOn('/dev/sdz'), { serial: 'S-sdb' }, '/dev/sdb'],
  ['only a data disk', dataOn('/dev/sdb'), { serial: 'S-nvme0n1' }, '/dev/nvme0n1'],
])('a class with %s', async ([, store, written, device, talos]) => {
  const { ichor, file } = await siteWith(store, talos);

  await ichor('add w-1 --class store --discover --yes');

  expect(at(file(), 'nodes', 'w-1', 'install', 'disk')).toEqual(written);
  expect(await ichor('plan', 2)).toMatch(new RegExp(`w-1 .*install Talos on ${device}`));
});

test.each([
  ['the same path', '/dev/sdb', 'check', 1],
  ['a serial number', { serial: 'S-sdb' }, 'plan', 4],
])('an install disk that `machine.disks` names is an error: %s', async (_, selector, command, code) => {
  const { ichor, edit } = await siteWith(dataOn('/dev/sdb'));
  await ichor('add w-1 --class store --discover --yes');

  edit((file) => Object.assign(at(file, 'nodes', 'w-1') as object, installOn(selector)));

  expect(await ichor(command, code)).toContain('[install-disk-has-data]');
});
