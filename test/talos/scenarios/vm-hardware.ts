/** Hardware fails under a node: first its data disk, then its mainboard. One scenario, since the boot after the second also cures the first. */
import { expect } from 'vitest';
import { parse } from 'yaml';
import { macOf, SITE, VM } from '../cluster/site.ts';
import { at, expectHealthy, listAt, nodeObject, specOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, hasFile, ON_DATA_DISK, volumeWithFile, WITH_VM } from '../lab/vm.ts';

const BOOT_MS = 10 * 60_000;

export const vmHardware: Scenario = {
  name: 'vm-hardware',
  title: 'a failing disk is named, and the disks move to another mainboard twice: after a sudden death, and prepared',
  on: WITH_VM,
  makesFaults: true,
  minutes: 45,
  // It must come before the scenarios that leave a volume with a `nodeID` key, which no other board can open.
  async run(lab) {
    const original = lab.file;
    const boots = lab.vm.boots();
    const file = await volumeWithFile(lab, 'spare', ON_DATA_DISK);
    const withVolume = lab.file;
    const node = at(await nodeObject(lab, VM.name), 'metadata', 'uid');
    const expectKept = async (uuid: unknown): Promise<void> => {
      await lab.eventually(async () => expect(await hasFile(lab, file)).toBe(true), BOOT_MS);
      expect(await boardUuid(lab)).toEqual(uuid);
      const routes = await lab.witness.resources(VM.name, 'network', 'RouteStatuses.net.talos.dev');
      expect(routes.map(({ spec }) => at(spec, 'gateway'))).toContain(SITE.gateway);

      await lab.ichor('apply --yes');
      await lab.eventually(() => expectHealthy(lab), BOOT_MS);
      expect(at(await nodeObject(lab, VM.name), 'metadata', 'uid')).toBe(node);
    };
    const uuid = await boardUuid(lab);

    await failDataDisk(lab);

    await lab.machines.erase(VM.name, []);
    const [, argument = ''] = /`(ip=[^`]+)`/.exec(await runbook(lab)) ?? [];
    lab.vm.fitBoard('spare');
    await lab.vm.startWithArgument(argument.replace('NEW', VM.spareBoard.mac.replaceAll(':', '')));
    editVm(lab, { mac: VM.spareBoard.mac });
    await expectKept(VM.spareBoard.uuid);

    const [, keys = ''] = /```yaml\n(.*?)```/s.exec(await runbook(lab)) ?? [];
    editVm(lab, parse(keys.replaceAll('NEW', macOf(VM.name))));
    await lab.ichor('apply --yes');
    await lab.machines.stop(VM.name);
    lab.vm.fitBoard('first');
    await lab.machines.start(VM.name);
    lab.write(withVolume);
    await expectKept(uuid);

    lab.write(original);
    await lab.ichor('apply --yes');
    await lab.ichor('wipe vm-1 spare --yes --confirm erase:vm-1/u-spare');
    expect(lab.vm.boots()).toBe(boots + 2);
  },
};

async function failDataDisk(lab: Lab): Promise<void> {
  const disks = await lab.witness.resources(VM.name, 'runtime', 'Disks.block.talos.dev');
  const { id = '' } = disks.find(({ spec }) => listAt(spec, 'symlinks').includes(VM.dataDisk.link)) ?? {};
  expect((await lab.start('doctor').ended).text).not.toContain('disk-errors');

  await lab.vm.failDataDisk(id, '/var/mnt/spare');

  await lab.eventually(async () => {
    const text = (await lab.ichor('doctor', 3)).text.replaceAll(/\s+/g, ' ');
    expect(text).toMatch(
      new RegExp(String.raw`vm-1: The disk ${id} \([^)]*with u-spare\).*?\[disk-errors\].*I/O error`),
    );
    expect(text.match(/\[disk-errors\]/g)).toHaveLength(1);
  }, 20_000);
}

async function runbook(lab: Lab): Promise<string> {
  return (await lab.ichor(`runbook ${VM.name}`)).text;
}

async function boardUuid(lab: Lab): Promise<unknown> {
  return at(await specOf(lab, VM.name, 'hardware/SystemInformations.hardware.talos.dev', 'systeminformation'), 'uuid');
}
