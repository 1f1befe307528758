import { expect, test } from 'vitest';
import { bootAdvice, firmwareOrder, isHaltRemoved } from './boot.ts';

const FACTS = { name: 'ryzen', talos: 'v1.13.9', secureboot: false, kernelArgs: [] };

test.each([
  [{ primary: 'usb', backup: 'pxe' }, ['disk', 'USB', 'network']],
  [{ primary: 'pxe' }, ['disk', 'network']],
  [{ primary: 'disk' }, ['disk']],
] as const)('the firmware boot order for %j starts with the disk: %j', (policy, order) => {
  expect(firmwareOrder(policy)).toEqual(order);
});

test('the advice lists the boot media, the commands that create them, and the boot order with its reason', () => {
  const [first, order, stick, network] = bootAdvice({ primary: 'usb', backup: 'pxe' }, FACTS);

  expect(first).toBe(
    'first boot from a USB stick (ichor image usb ryzen), else from the network (PXE) (ichor export netboot)',
  );
  expect(order).toMatch(/^firmware order: disk, then USB, then network\. The firmware skips an empty disk/);
  expect(stick).toContain('an installed machine halts at every reboot (talos.halt_if_installed=1)');
  expect(network).toContain('network stack on, PXE over IPv4');
});

test('a USB drive without the halt argument boots at every reboot if it is first in the boot order', () => {
  const kernelArgs = ['-talos.halt_if_installed'];

  expect(isHaltRemoved(kernelArgs)).toBe(true);
  expect(bootAdvice({ primary: 'usb' }, { ...FACTS, kernelArgs }).join('\n')).toContain(
    'every reboot starts Talos v1.13.9 from it, not the installed system',
  );
});

test('the advice distinguishes the version of pinned boot media from the installed version', () => {
  expect(bootAdvice({ primary: 'usb', media: { talos: 'v1.13.4' } }, FACTS).at(-1)).toBe(
    'stick and ISO stay at Talos v1.13.4: they run in memory only and wait in maintenance mode; the installer image in the config installs v1.13.9',
  );
});

test('a machine that always boots from the network keeps the network first in its boot order', () => {
  const policy = { primary: 'pxe', persistent: true } as const;

  expect(firmwareOrder(policy)).toEqual(['network']);
  expect(bootAdvice(policy, FACTS).join('\n')).toContain('boots the machine with its installed version');
});

test('the advice for Secure Boot mentions the signed UKI', () => {
  expect(bootAdvice({ primary: 'http' }, { ...FACTS, secureboot: true }).join('\n')).toContain('signed UKI');
});

test('there is no advice without a boot policy', () => {
  expect(bootAdvice({}, FACTS)).toEqual([]);
});
