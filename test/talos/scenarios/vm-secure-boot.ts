/** A machine that enforces Secure Boot, with STATE and EPHEMERAL sealed to its TPM. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { VM } from '../cluster/site.ts';
import { DEFAULT_TALOS } from '../cluster/versions.ts';
import { askDoctor } from '../lab/advice.ts';
import { specOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { awaitReady } from '../lab/vm-life.ts';
import { editVm, hasFile, partitionsOn, runningImage, WITH_VM } from '../lab/vm.ts';

const SECURE = { ...WITH_VM, vmFirmware: 'secure-boot' } as const;
const SEALED = { encryption: { provider: 'luks2', keys: [{ slot: 0, tpm: {} }] } };
const LOCKED = /error opening encrypted volume.*(?=\r?\n)/;
const KEPT = '/var/lib/kept/file';

export const secureInstall: Scenario = {
  name: 'secure-install',
  title: 'a blank machine refuses the unsigned installer, and gets the signed one with sealed volumes',
  on: { ...SECURE, isBlank: true, talos: '1.13.9' },
  isRealOnly: true,
  async run(lab) {
    await lab.ichor('apply --yes --node cp-1');
    await expectUnsignedRefused(lab);
    expect(await partitionsOn(lab, VM.systemDisk, 'maintenance')).toEqual({});

    editVm(lab, { STATE: SEALED, EPHEMERAL: SEALED }, 'volumes');

    await lab.ichor('apply --yes');

    await expectSealed(lab);
  },
};

export const secureUpgrade: Scenario = {
  name: 'secure-upgrade',
  title: 'an upgrade refuses the unsigned installer, and the sealed volumes open under the signed Talos 1.14',
  on: { ...SECURE, talos: '1.13.9' },
  isRealOnly: true,
  async run(lab) {
    await seal(lab);
    await lab.vm.createFile(KEPT);
    const boots = lab.vm.boots();
    const partitions = await partitionsOn(lab, VM.systemDisk);
    editVm(lab, { talos: 'v1.14.1' });
    await expectUnsignedRefused(lab);

    await lab.ichor('apply --yes');

    expect((await runningImage(lab)).talos).toBe('v1.14.1');
    expect(lab.vm.boots()).toBe(boots + 1);
    await expectSealed(lab);
    expect(await partitionsOn(lab, VM.systemDisk)).toEqual(partitions);
    expect(await hasFile(lab, KEPT)).toBe(true);
  },
};

export const secureKeyLists: Scenario = {
  name: 'secure-key-lists',
  title: "after a change of the firmware's key lists the doctor names the TPM, and the earlier lists open the volumes",
  on: SECURE,
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    await seal(lab);
    await lab.machines.stop(VM.name);
    const takeBack = lab.real.vm.updateKeyLists();

    try {
      await lab.real.vm.start(DEFAULT_TALOS, LOCKED);
      const [cause] = await askDoctor(lab);
      expect(cause?.remedy).toContain('STATE volume is locked');

      const message = LOCKED.exec(readFileSync(lab.real.consoleOf(VM.name), 'utf8'))?.[0] ?? '';
      expect(await lab.real.output('ichor', 'doctor', message)).toContain('The TPM does not unlock');
    } finally {
      await lab.machines.erase(VM.name, []);
      takeBack();
      await lab.machines.start(VM.name);
    }

    await awaitReady(lab);
  },
};

async function expectUnsignedRefused(lab: Lab): Promise<void> {
  const file = lab.file;
  editVm(lab, { secureboot: undefined }, 'image');
  // With a TPM key in the file, `check` already refuses that image.
  editVm(lab, { volumes: undefined });
  const { text } = await lab.ichor('apply --yes', 4).finally(() => lab.write(file));
  expect(text).toMatch(/enforces Secure Boot/);
}

/** Talos encrypts these volumes only when it creates them, so a machine that has plain ones is rebuilt. */
async function seal(lab: Lab): Promise<void> {
  if ((await partitionsOn(lab, VM.systemDisk))['STATE']?.content === 'luks') return;
  editVm(lab, { STATE: SEALED, EPHEMERAL: SEALED }, 'volumes');
  await lab.ichor('rebuild --node vm-1 --yes --confirm erase:vm-1');
}

async function expectSealed(lab: Lab): Promise<void> {
  const security = await specOf(lab, VM.name, 'runtime/SecurityStates.talos.dev', 'securitystate');
  expect(security).toMatchObject({ secureBoot: true });

  for (const id of ['STATE', 'EPHEMERAL'])
    expect(await specOf(lab, VM.name, 'runtime/VolumeStatuses.block.talos.dev', id)).toMatchObject({
      phase: 'ready',
      configuredEncryptionKeys: ['tpm'],
    });
}
