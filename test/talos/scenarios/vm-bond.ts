/** A single node goes from one card to a bond of two, with its address and a VIP on a VLAN. */
import { expect } from 'vitest';
import { addressOf, macOf, SITE, VM } from '../cluster/site.ts';
import { askDoctor } from '../lab/advice.ts';
import { at, expectHealthy } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { awaitReady, expectData, writeData } from '../lab/vm-life.ts';
import { ALONE, editVm } from '../lab/vm.ts';

const APPLY = 'apply --yes --confirm interrupt:vm-1';

export const singleBond: Scenario = {
  name: 'single-bond',
  title:
    'one edit moves the address to a VLAN on a bond, which outlives a pulled cable, and a wrong VLAN id is rolled back',
  on: ALONE,
  isRealOnly: true,
  makesFaults: true,
  rearranges: true,
  minutes: 60,
  async run(lab) {
    const { vm } = lab.real;
    await writeData(lab);

    if ((await cardsOf(lab)) < 2) {
      await lab.machines.stop(VM.name);
      vm.addCard();
      await lab.machines.start(VM.name);
      await awaitReady(lab);
    }

    const boots = lab.vm.boots();
    useBond(lab, SITE.vlan);

    // The boot medium has left the address in META.
    expect((await lab.ichor(APPLY, 4)).text).toContain('ichor talosctl vm-1 -- meta delete 10');
    await lab.ichor('talosctl vm-1 -- meta delete 10');
    await lab.ichor(APPLY);

    vm.makeTrunks();
    await expectServed(lab);

    const active = await activeCard(lab);
    await vm.setCable(active, 'off');
    await lab.eventually(async () => expect(await activeCard(lab)).not.toBe(active));
    await expectServed(lab);
    expect((await askDoctor(lab)).map(({ rule }) => rule)).toContain('bond-port-down');

    await vm.setCable(active, 'on');

    const good = lab.file;
    useBond(lab, SITE.vlan + 1);
    const failed = await lab.ichor(APPLY, 3).finally(() => lab.write(good));

    expect(failed.text).toMatch(/reverted to its previous network/);
    await awaitReady(lab);

    // The cut outlasts the relays' connections, so Kubernetes' components start again.
    await lab.eventually(() => expectServed(lab).then(() => expectHealthy(lab)), 600_000);
    await lab.revertTo(good);
    expect(lab.vm.boots()).toBe(boots);
  },
};

function useBond(lab: Lab, vlanId: number): void {
  const deviceSelectors = [macOf(VM.name), VM.secondMac].map((permanentAddr) => ({ permanentAddr }));
  const bond = { deviceSelectors, mode: 'active-backup', miimon: 100 };
  editVm(lab, { link: `bond0.${vlanId}`, links: [{ name: 'bond0', bond, vlans: [{ vlanId }] }] });
  editVm(lab, { staticAddress: undefined }, 'image');
  lab.edit((file) => (file.network['vip'] = SITE.vip));
}

/** Both addresses are on the VLAN and nowhere else, and Talos answers at each. */
async function expectServed(lab: Lab): Promise<void> {
  const addresses = await lab.witness.resources(VM.name, 'network', 'AddressStatuses.net.talos.dev');
  for (const ip of [addressOf(VM.name), SITE.vip]) {
    const own = addresses.filter(({ spec }) => String(at(spec, 'address')).startsWith(`${ip}/`));
    expect(own.map(({ spec }) => at(spec, 'linkName'))).toEqual([`bond0.${SITE.vlan}`]);
  }

  const atVip = [`--server=https://${SITE.vip}:6443`, '--tls-server-name=kubernetes'];
  expect(await lab.witness.kubectl(...atVip, 'get', '--raw=/readyz')).toBe('ok');
  await expectData(lab);
}

async function cardsOf({ witness }: Lab): Promise<number> {
  const links = await witness.resources(VM.name, 'network', 'LinkStatuses.net.talos.dev');
  return links.filter(({ spec }) => at(spec, 'driver') === 'virtio_net').length;
}

async function activeCard({ witness }: Lab): Promise<0 | 1> {
  const state = await witness.readFile(VM.name, '/proc/net/bonding/bond0');
  const [, name] = /Currently Active Slave: (\S+)/.exec(state) ?? [];
  const [, mac] = new RegExp(`Slave Interface: ${name}\n.*?Permanent HW addr: (\\S+)`, 's').exec(state) ?? [];
  expect(mac, state).toBeDefined();
  return mac === VM.secondMac ? 1 : 0;
}
