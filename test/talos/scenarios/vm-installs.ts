/** Talos is installed on a machine with two disks, and wiped from it. */
import { expect } from 'vitest';
import { nodeEntry, SITE, VM } from '../cluster/site.ts';
import { nodeObject } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import {
  editVm,
  ENCRYPTED,
  hasFile,
  ON_DATA_DISK,
  partitionsOn,
  runningImage,
  volumeWithFile,
  WITH_VM,
} from '../lab/vm.ts';

const SYSTEM_PARTITIONS = ['EFI', 'META', 'STATE', 'EPHEMERAL'];

export const vmInstall: Scenario = {
  name: 'vm-install',
  title: 'a blank machine with a static address gets Talos on one disk and a volume on the other',
  on: { ...WITH_VM, isBlank: true, talos: '1.13.9' },
  async run(lab) {
    editVm(lab, { data: ON_DATA_DISK }, 'volumes');

    await lab.bringUp();

    expect(Object.keys(await partitionsOn(lab, VM.systemDisk))).toEqual(expect.arrayContaining(SYSTEM_PARTITIONS));
    expect(Object.keys(await partitionsOn(lab, VM.dataDisk))).toEqual(['u-data']);
    expect(await runningImage(lab)).toEqual({ talos: 'v1.13.9', extensions: [] });
    expect(lab.vm.boots()).toBe(2);
  },
};

export const vmRebuild: Scenario = {
  name: 'vm-rebuild',
  title: 'a rebuild gives a worker a new EPHEMERAL and an encrypted STATE, and keeps its data disk',
  on: WITH_VM,
  async run(lab) {
    const file = await volumeWithFile(lab, 'data', ON_DATA_DISK);
    const system = await partitionsOn(lab, VM.systemDisk);
    const data = await partitionsOn(lab, VM.dataDisk);
    editVm(lab, { STATE: ENCRYPTED }, 'volumes');

    await lab.ichor('rebuild --node vm-1 --yes --confirm erase:vm-1');

    const rebuilt = await partitionsOn(lab, VM.systemDisk);
    expect(rebuilt['EFI']).toEqual(system['EFI']);
    expect(rebuilt['STATE']?.content).toBe('luks');
    expect(rebuilt['EPHEMERAL']?.uuids).not.toEqual(system['EPHEMERAL']?.uuids);
    expect(await partitionsOn(lab, VM.dataDisk)).toEqual(data);
    expect(await hasFile(lab, file)).toBe(true);
    expect((await lab.ichor('plan')).text).not.toContain('grows');
  },
};

export const vmDestroy: Scenario = {
  name: 'vm-destroy',
  title: 'destroy blanks the system disk alone, and the next install finds the data again',
  on: WITH_VM,
  async run(lab) {
    const file = await volumeWithFile(lab, 'data', ON_DATA_DISK);
    const data = await partitionsOn(lab, VM.dataDisk);
    editVm(lab, { boot: { primary: 'usb' } });
    const command = 'destroy --node vm-1 --wipe-disk --yes';
    const consents = new Set((await lab.ichor(command, 4)).text.match(/erase:vm-1[\w/-]*/g));

    await lab.ichor(`${command} --confirm ${[...consents].join(',')}`);

    expect(await partitionsOn(lab, VM.systemDisk, 'maintenance')).toEqual({});
    expect(await partitionsOn(lab, VM.dataDisk, 'maintenance')).toEqual(data);
    expect(await nodeObject(lab, VM.name)).toBeUndefined();

    // The boot medium has the cluster's version.
    editVm(lab, { talos: undefined });
    await lab.ichor('apply --yes');

    expect(await hasFile(lab, file)).toBe(true);
  },
};

export const vmNetboot: Scenario = {
  name: 'vm-netboot',
  title: 'a blank machine boots by PXE from `ichor serve netboot`, is installed, and ends Ready',
  on: { ...WITH_VM, talos: '1.13.9' },
  // The simulator's firmware needs sockets: test/real/netboot-guide.test.ts boots it.
  isRealOnly: true,
  async run(lab) {
    await lab.real.vm.replaceDisks();
    await lab.real.output('kubectl', 'delete', 'node', VM.name, '--ignore-not-found');
    lab.edit(({ nodes }) => (nodes[VM.name] = { ...nodeEntry(VM.name), boot: { primary: 'pxe' } }));
    const server = lab.start(`serve netboot --listen ${SITE.gateway}:8080 --addresses 10.5.0.50-10.5.0.99`);
    expect(await server.says(/10\.5\.0\.50/), server.said()).toBe(true);

    await lab.real.vm.start('network');
    expect(await partitionsOn(lab, VM.systemDisk, 'maintenance')).toEqual({});
    await lab.ichor('apply --yes');

    expect(Object.keys(await partitionsOn(lab, VM.systemDisk))).toEqual(SYSTEM_PARTITIONS);
    expect((await runningImage(lab)).talos).toBe(lab.file.talos);
    await lab.eventually(async () => expect(server.said()).toContain('vm-1: is installed'));
    await server.stop();
  },
};
