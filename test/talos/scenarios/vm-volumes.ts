/** Volumes of an installed machine: plain, encrypted, and locked. */
import { expect } from 'vitest';
import { dataDiskExpression } from '../../../src/spec/data-disk.ts';
import { addressOf, VM } from '../cluster/site.ts';
import { at, configOf, listAt, specOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, ENCRYPTED, hasFile, ON_DATA_DISK, partitionsOn, volumeWithFile, WITH_VM } from '../lab/vm.ts';

const VAULT = { ...ON_DATA_DISK, ...ENCRYPTED };
/** With the selector that Ichor writes for the first data disk of a Proxmox VM. */
const SCRATCH = { size: '1GB', disk: { match: dataDiskExpression('data1', 0) } };

export const vmVolumes: Scenario = {
  name: 'vm-volumes',
  title: 'a plain and an encrypted volume are added without a reboot; one is recreated with consent, and then removed',
  on: WITH_VM,
  async run(lab) {
    const boots = lab.vm.boots();
    editVm(lab, { vault: VAULT, scratch: SCRATCH }, 'volumes');

    await lab.ichor('apply --yes');

    expect(await mountOf(lab, 'scratch')).toBe('/var/mnt/scratch');
    expect(await mountOf(lab, 'vault')).toBe('/var/mnt/vault');
    const added = await partitionsOn(lab, VM.dataDisk);
    expect(added).toMatchObject({ 'u-scratch': { content: 'xfs' }, 'u-vault': { content: 'luks' } });

    editVm(lab, { scratch: { ...SCRATCH, ...ENCRYPTED } }, 'volumes');
    await lab.ichor('apply --yes', 4);
    await lab.ichor('apply --yes --confirm erase:vm-1/u-scratch');

    const recreated = await partitionsOn(lab, VM.dataDisk);
    expect(recreated).toMatchObject({ ...added, 'u-scratch': { content: 'luks' } });

    editVm(lab, { scratch: undefined }, 'volumes');
    await lab.ichor('apply --yes');

    await lab.eventually(async () => expect(await mountOf(lab, 'scratch')).toBeUndefined());
    expect(await partitionsOn(lab, VM.dataDisk)).toEqual(recreated);

    await lab.ichor('wipe vm-1 scratch --yes --confirm erase:vm-1/u-scratch');

    expect(await partitionsOn(lab, VM.dataDisk)).toEqual({ ...added, 'u-scratch': undefined });
    expect(lab.vm.boots()).toBe(boots);
  },
};

export const vmVolumeGrows: Scenario = {
  name: 'vm-volume-grows',
  title: 'a larger size keeps the data of a plain and of an encrypted volume, and they grow at the next boot',
  on: WITH_VM,
  minutes: 30,
  async run(lab) {
    const original = lab.file;
    const declare = (volumes: object): void => {
      lab.write(original);
      editVm(lab, volumes, 'volumes');
    };

    // 1500 MB is no multiple of the encryption's sectors.
    const vault = { ...VAULT, size: '1GiB', encryption: { ...ENCRYPTED.encryption, blockSize: 4096 } };
    const plain = { ...ON_DATA_DISK, size: '500MiB' };
    const larger = { plain: { ...plain, size: '800MB' }, sealed: { ...vault, size: '1500MB' } };
    const files = [await volumeWithFile(lab, 'plain', plain)];
    declare({ plain: larger.plain });
    await expectGrowth(lab, 'plain', 800);

    await volumeWithFile(lab, 'gap', plain);
    files.push(await volumeWithFile(lab, 'sealed', vault));
    const tooLarge = { ...plain, size: '1GB' };
    declare({ plain: tooLarge, gap: plain, sealed: vault });
    expect((await lab.ichor('plan', 2)).text).toMatch(/u-plain cannot grow .* free between it and u-gap/);

    declare({ plain: larger.plain, sealed: vault });
    await lab.ichor('apply --yes');
    await lab.ichor('wipe vm-1 gap --yes --confirm erase:vm-1/u-gap');
    declare({ plain: tooLarge, sealed: vault });
    expect((await lab.ichor('plan', 2)).text).toMatch(/u-plain cannot grow .* deleted partition/);

    declare(larger);
    await expectGrowth(lab, 'sealed', 1500);
    for (const file of files) expect(await hasFile(lab, file)).toBe(true);
    expect((await lab.ichor('status')).text).not.toContain('next boot');

    lab.write(original);
    await lab.ichor('apply --yes');
    for (const name of ['plain', 'sealed']) await lab.ichor(`wipe vm-1 ${name} --yes --confirm erase:vm-1/u-${name}`);
  },
};

/** Applies the file, and reboots. The file system must grow with its partition. */
async function expectGrowth(lab: Lab, name: string, megabytes: number): Promise<void> {
  expect((await lab.ichor('apply --yes')).text).toContain('at the next boot');
  expect((await lab.ichor('status')).text).toContain(`u-${name} grows at the next boot`);
  await lab.ichor('plan');
  await lab.ichor('reboot vm-1 --yes');

  const size = Number(at(await specOf(lab, VM.name, 'runtime/VolumeStatuses.block.talos.dev', `u-${name}`), 'size'));
  expect(Math.round(size / 1e6)).toBe(megabytes);
  if (!lab.isReal) return;

  const mounts = await lab.real.output('talosctl', '-n', addressOf(VM.name), 'mounts');
  const gigabytes = Number(new RegExp(`(\\S+)(?: +\\S+){3} +/var/mnt/${name}$`, 'm').exec(mounts)?.[1]);
  expect(gigabytes * 1000, mounts).toBeGreaterThan(megabytes * 0.85);
}

export const vmVolumeEdits: Scenario = {
  name: 'vm-volume-edits',
  title: 'a volume changes its type only with consent, and then at once; a rename that does not fit leaves it in use',
  on: WITH_VM,
  async run(lab) {
    const original = lab.file;
    const boots = lab.vm.boots();
    const file = '/var/mnt/files/kept';
    const document = { apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'files' };
    const large = { ...ON_DATA_DISK, size: '5GB' };
    const declare = (values: object, below?: 'volumes'): void => {
      lab.write(original);
      editVm(lab, values, below);
    };
    const declarePatch = (fields: object): void =>
      declare({ patches: [...listAt(original.nodes[VM.name], 'patches'), { ...document, ...fields }] });
    const state = async (): Promise<readonly unknown[]> => [
      at(await specOf(lab, VM.name, 'runtime/VolumeStatuses.block.talos.dev', 'u-files'), 'type'),
      await hasFile(lab, file),
    ];
    declarePatch({ volumeType: 'directory' });
    await lab.ichor('apply --yes');
    await lab.vm.createFile(file);

    declare({ files: large }, 'volumes');
    await lab.ichor('apply --yes', 4);

    expect(await state()).toEqual(['directory', true]);

    await lab.ichor('apply --yes --confirm erase:vm-1/u-files');

    expect(await state()).toEqual(['partition', false]);

    await lab.vm.createFile(file);
    declare({ renamed: large }, 'volumes');
    await lab.ichor('apply --yes', 4);

    expect(await state()).toEqual(['partition', true]);
    expect((await lab.start('doctor').ended).text).toMatch(
      /u-renamed\s+cannot\s+be\s+created.*Fix: Make the volume smaller/s,
    );

    declarePatch({
      volumeType: 'disk',
      provisioning: { diskSelector: { match: `'${VM.dataDisk.link}' in disk.symlinks` } },
    });
    await lab.ichor('apply --yes --confirm erase:vm-1/u-files');

    expect(await state()).toEqual(['disk', false]);

    declarePatch({ volumeType: 'directory' });
    await lab.ichor('apply --yes --confirm erase:vm-1/u-files');

    // The first file lay under the other mounts.
    expect(await state()).toEqual(['directory', true]);
    expect(await partitionsOn(lab, VM.dataDisk)).not.toHaveProperty('u-files');

    lab.write(original);
    await lab.ichor('apply --yes');

    expect([await mountOf(lab, 'files'), lab.vm.boots()]).toEqual([undefined, boots]);
  },
};

export const vmLockedVolume: Scenario = {
  name: 'vm-locked-volume',
  title: 'a volume whose key is rejected is called locked, nothing offers to erase it, and it opens with its data',
  on: WITH_VM,
  async run(lab) {
    const file = await volumeWithFile(lab, 'vault', VAULT);
    lab.vm.setFault('keys-unavailable');

    try {
      await lab.machines.stop(VM.name);
      await lab.machines.start(VM.name);
      await lab.eventually(async () => {
        const status = await specOf(lab, VM.name, 'runtime/VolumeStatuses.block.talos.dev', 'u-vault');
        expect(at(status, 'phase')).toBe('failed');
      }, 300_000);

      for (const command of ['plan', 'doctor']) {
        const { text } = await lab.start(command).ended;
        expect(text).toMatch(/locked/);
        expect(text).not.toMatch(/erase:|erase and recreate|every node matches/);
      }
    } finally {
      lab.vm.setFault('none');
    }

    await lab.eventually(async () => expect(await hasFile(lab, file)).toBe(true), 300_000);
    await lab.ichor('apply --yes');
  },
};

export const vmStateEncryption: Scenario = {
  name: 'vm-state-encryption',
  title: 'encrypting STATE of an installed node is not reported as done, since it takes a rebuild',
  on: WITH_VM,
  async run(lab) {
    const file = lab.file;
    const config = await configOf(lab, VM.name);
    editVm(lab, { STATE: ENCRYPTED }, 'volumes');

    const outcomes = [await lab.start('apply --yes').ended, await lab.start('plan').ended];
    lab.write(file);

    for (const { code, text } of outcomes) {
      expect(code, text).not.toBe(0);
      expect(text).toMatch(/STATE.*encrypt/);
    }

    expect(outcomes[1]?.text).toMatch(/rebuild\s+--node\s+vm-1/);
    expect((await partitionsOn(lab, VM.systemDisk))['STATE']?.content).toBe('xfs');
    expect(await configOf(lab, VM.name)).toBe(config);
  },
};

async function mountOf(lab: Lab, volume: string): Promise<unknown> {
  return at(await specOf(lab, VM.name, 'runtime/MountStatuses.block.talos.dev', `u-${volume}`), 'target');
}
