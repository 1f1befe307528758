/** A boot medium that is still attached is reported where it can hurt, and nowhere else. */
import { expect, test } from 'vitest';
import { disk, INIT, machine, site, STICK, usedPc } from '../../../support/onboarding-site.ts';

const RULE = 'boot-medium-attached';

test('apply and the doctor name the USB drive, before and after it halts the node', async () => {
  const { ichor, simulation, wait } = await site(usedPc(51));
  const powerCut = async (): Promise<void> => {
    simulation.power('m51', 'off');
    simulation.power('m51', 'on');
    await wait(600_000);
  };
  await ichor(`${INIT} 1 --used-disks`);

  expect(await ichor('apply --yes --confirm erase:cp-1/sda')).toMatch(
    /still attached to cp-1.*\n +Remove the USB drive[^]*done: homelab is up\n/,
  );
  expect(await ichor('status')).toContain('homelab: healthy');
  expect(await ichor('doctor')).toContain(RULE);

  await powerCut();
  expect(await ichor('doctor', 3)).toMatch(/USB[^]*no longer need[^]*destroys that cluster[^]*"Reset system disk"/);

  simulation.fault('m51', { kind: 'disk-missing', disk: STICK.name });
  await powerCut();
  expect(await ichor('doctor')).not.toContain(RULE);
});

test('other drives are not reported, nor is a medium that the file relies on', async () => {
  const disks = [
    disk('sda', 256, { transport: 'usb' }),
    disk('sdb', 900, { transport: 'usb', holds: { kind: 'linux' } }),
    disk('sdc', 8, { transport: 'usb', holds: { kind: 'iso', label: 'iPXE' } }),
    disk('sr0', 1, { cdrom: true, model: 'QEMU DVD-ROM', holds: { kind: 'iso' } }),
    disk('sr1', 1, { cdrom: true, holds: { kind: 'iso', label: 'cidata' } }),
  ];
  const { ichor, boot, edit } = await site(machine(51, { disks: [disk('sda', 256), STICK] }));
  await ichor(`${INIT} 1`);
  await boot(machine(52, { disks }));
  await ichor('add w-1 --discover --disk /dev/sda');
  edit(({ nodes }) => Object.assign(nodes['cp-1'] ?? {}, { boot: { backup: 'usb' } }));

  expect(await ichor('apply --yes')).not.toContain(RULE);
  expect(await ichor('doctor')).not.toContain(RULE);
});
