/** The life of a single node on disks. Its witness is a Secret and a file on each volume. */
import { expect } from 'vitest';
import { VM } from '../cluster/site.ts';
import { at, configMap, configMapPath, jsonOf, configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import {
  awaitReady,
  bootedEntry,
  DATA_FILE,
  defaultEntry,
  expectData,
  LOCAL_FILE,
  SECRET,
  writeData,
} from '../lab/vm-life.ts';
import { ALONE, editVm, hasFile, ON_DATA_DISK, partitionsOn, runningImage } from '../lab/vm.ts';
import { expectRestored, takeBackup } from './backups.ts';

const APPLY = 'apply --yes --confirm reboot:vm-1';

export const singleInstall: Scenario = {
  name: 'single-install',
  title: 'one apply makes a cluster of a blank machine, and leaves its used second disk alone',
  on: { ...ALONE, isBlank: true },
  async run(lab) {
    const used = await partitionsOn(lab, VM.dataDisk, 'maintenance');

    await lab.ichor('apply --yes');

    const labels = Object.keys(await partitionsOn(lab, VM.systemDisk));
    expect(labels).toEqual(expect.arrayContaining(['EFI', 'META', 'STATE', 'EPHEMERAL', 'u-local']));
    expect(await partitionsOn(lab, VM.dataDisk)).toEqual(used);
    expect(lab.vm.boots()).toBe(2);
  },
};

export const singleUpgrade: Scenario = {
  name: 'single-upgrade',
  title: 'the only node is upgraded to another image, and keeps its data',
  on: ALONE,
  minutes: 40,
  async run(lab) {
    await writeData(lab);
    const boots = lab.vm.boots();
    const before = await bootedEntry(lab);
    editVm(lab, { extensions: ['nvme-cli'] }, 'image');

    await lab.ichor(APPLY);

    expect((await runningImage(lab)).extensions).toEqual(['nvme-cli']);
    expect(await bootedEntry(lab)).not.toBe(before);
    expect(await defaultEntry(lab)).toBe(await bootedEntry(lab));
    expect(lab.vm.boots()).toBe(boots + 1);

    const layers = await lab.witness.resources(VM.name, 'runtime', 'ExtensionStatuses.runtime.talos.dev');
    const schematic = layers.find(({ spec }) => at(spec, 'metadata', 'name') === 'schematic');
    expect(await configOf(lab, VM.name)).toContain(`${String(at(schematic, 'spec', 'metadata', 'version'))}:`);

    const { plan } = jsonOf(await lab.start('rollback vm-1 --dry-run').ended);
    expect(plan.consents).toMatchObject([{ action: 'reboot' }]);
    await expectData(lab);
  },
};

export const singleBadImage: Scenario = {
  name: 'single-bad-image',
  title:
    'after an image that does not boot, every view names the next boot, apply repairs it, and a power cut does no harm',
  on: ALONE,
  makesFaults: true,
  minutes: 40,
  async run(lab) {
    await writeData(lab);
    const file = lab.file;
    const good = await bootedEntry(lab);
    editVm(lab, { kernelArgs: ['rdinit=/missing', 'panic=1'] }, 'image');
    const [failed] = await Promise.all([lab.ichor(APPLY, 3), lab.vm.chooseInBootMenu(good)]).finally(() =>
      lab.write(file),
    );

    expect(await defaultEntry(lab)).not.toBe(good);
    const views = [await lab.ichor('status', 3), await lab.ichor('doctor', 3), await lab.ichor('plan', 2)];
    for (const { text } of [failed, ...views]) expect(text).toMatch(/next\s+boot\s+starts/);

    await lab.ichor(APPLY);

    expect(await defaultEntry(lab)).toBe(good);
    await lab.machines.erase(VM.name, []);
    await lab.machines.start(VM.name);
    await awaitReady(lab);
    expect(await bootedEntry(lab)).toBe(good);
    await expectData(lab);
  },
};

export const singleStuckBoot: Scenario = {
  name: 'single-stuck-boot',
  title: 'a node whose boot waits for an extension is upgraded to another image, and keeps the last good one',
  on: ALONE,
  makesFaults: true,
  minutes: 60,
  async run(lab) {
    await writeData(lab);
    const boots = lab.vm.boots();
    const good = await bootedEntry(lab);
    editVm(lab, { extensions: ['qemu-guest-agent'] }, 'image');
    const waiting = lab.start(APPLY);
    expect(await waiting.says(/to finish booting/), waiting.said()).toBe(true);

    await awaitReady(lab, 'booting');
    await waiting.stop();
    editVm(lab, { extensions: ['util-linux-tools'] }, 'image');

    await lab.ichor(APPLY);

    expect((await runningImage(lab)).extensions).toEqual(['util-linux-tools']);
    expect(await defaultEntry(lab)).toBe(await bootedEntry(lab));

    // The installer has run in a boot of the good image, which it keeps.
    expect(lab.vm.boots()).toBe(boots + 3);
    expect(await bootedEntry(lab)).not.toBe(good);
    const { plan } = jsonOf(await lab.start('rollback vm-1 --dry-run').ended);
    expect(plan.consents).toMatchObject([{ action: 'reboot' }]);
    await expectData(lab);
  },
};

export const singleFailedImage: Scenario = {
  name: 'single-failed-image',
  title: 'an image whose boot waits for an extension is rolled back by the run itself',
  on: ALONE,
  makesFaults: true,
  minutes: 60,
  async run(lab) {
    await writeData(lab);
    const base = lab.file;
    const good = await bootedEntry(lab);
    editVm(lab, { extensions: ['qemu-guest-agent'] }, 'image');

    const { text } = await lab.ichor(APPLY, 3);

    expect(text).toMatch(/the boot does not finish[^]*The change was reverted on vm-1/);
    expect([await bootedEntry(lab), await defaultEntry(lab)]).toEqual([good, good]);
    await expectData(lab);
    lab.write(base);
  },
};

export const singleUsedDisk: Scenario = {
  name: 'single-used-disk',
  title: 'a second disk that is full of old data is erased for a volume only with consent, and without a reboot',
  on: ALONE,
  async run(lab) {
    await writeData(lab);
    const boots = lab.vm.boots();

    await useDataDisk(lab);

    expect(await partitionsOn(lab, VM.dataDisk)).toEqual({ 'u-data': expect.objectContaining({ content: 'xfs' }) });
    expect(lab.vm.boots()).toBe(boots);
    await expectData(lab);
  },
};

export const singleRestore: Scenario = {
  name: 'single-restore',
  title: 'a backup alone restores the cluster onto a blank system disk, and the data disk is found again',
  on: ALONE,
  minutes: 40,
  async run(lab) {
    await useDataDisk(lab);
    const file = lab.file;
    const data = await partitionsOn(lab, VM.dataDisk);
    const location = await takeBackup(lab);
    await lab.witness.put(configMapPath('too-late'), configMap('too-late'));
    await lab.vm.replaceSystemDisk();
    await lab.machines.start(VM.name);
    lab.removeFiles('cluster.yaml', 'secrets.yaml');

    await lab.ichor(`restore ${location} --yes`);

    await expectRestored(lab);
    expect(await partitionsOn(lab, VM.dataDisk)).toEqual(data);
    expect([await hasFile(lab, DATA_FILE), await hasFile(lab, LOCAL_FILE)]).toEqual([true, false]);
    lab.write(file);
  },
};

export const singleRebuild: Scenario = {
  name: 'single-rebuild',
  title: 'a rebuild makes an empty cluster, and keeps the volumes on both disks',
  on: ALONE,
  minutes: 40,
  async run(lab) {
    await useDataDisk(lab);
    await writeData(lab);
    const before = await partitionsOn(lab, VM.systemDisk);

    await lab.ichor('rebuild --yes --confirm destroy:lab,erase:vm-1');

    const after = await partitionsOn(lab, VM.systemDisk);
    expect(after['EPHEMERAL']?.uuids).not.toEqual(before['EPHEMERAL']?.uuids);
    expect(after['u-local']).toEqual(before['u-local']);
    expect(await lab.witness.get(SECRET)).toBeUndefined();
    expect([await hasFile(lab, DATA_FILE), await hasFile(lab, LOCAL_FILE)]).toEqual([true, true]);
  },
};

/** Gives the used disk a volume with a file, unless an earlier scenario has. */
async function useDataDisk(lab: Lab): Promise<void> {
  const before = await partitionsOn(lab, VM.dataDisk);
  if (!('u-data' in before)) {
    editVm(lab, { data: ON_DATA_DISK }, 'volumes');
    const [consent] = /erase:vm-1\/sd[ab]/.exec((await lab.ichor('apply --yes', 4)).text) ?? [];
    expect(await partitionsOn(lab, VM.dataDisk)).toEqual(before);
    await lab.ichor(`apply --yes --confirm ${consent}`);
  }

  if (!(await hasFile(lab, DATA_FILE))) await lab.vm.createFile(DATA_FILE);
}
