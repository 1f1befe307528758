/** A second attempt on a machine that has Talos on its disk, by the text that Ichor prints for it. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { OFF_OR_HALTED, WIPE_OLD_TALOS } from '../../../src/reference/start-over.ts';
import { SITE, VM } from '../cluster/site.ts';
import type { Scenario } from '../lab/scenario.ts';
import { partitionsOn, WITH_VM } from '../lab/vm.ts';

const TALOS = '1.13.9';
const HALTED = /Talos is already installed to disk but booted from another media[^\r\n]*from the disk\./;
const RESET_ENTRY = 'Reset system disk';

/** Talos reboots after the wipe, and the firmware starts the medium again. */
const WIPED = /finished resetting system disks.*BdsDxe: starting/s;

export const vmStartOver: Scenario = {
  name: 'vm-start-over',
  title: "the medium halts on an installed machine, its menu's entry wipes the disk, and apply installs Talos again",
  on: { ...WITH_VM, talos: TALOS },
  isRealOnly: true,
  makesFaults: true,
  minutes: 35,
  async run(lab) {
    const { vm } = lab.real;
    const old = await partitionsOn(lab, VM.systemDisk);

    await vm.startFromMedium(TALOS, 'Talos ISO', HALTED);

    const scan = await lab.start(`init --discover --subnet ${SITE.subnet} --yes --machines 1 --print`).ended;
    expect.soft(oneLine(scan.text)).toContain(OFF_OR_HALTED);
    expect.soft(oneLine(scan.text)).toContain(WIPE_OLD_TALOS);
    expect.soft(oneLine((await lab.start('doctor').ended).text)).toMatch(/booted from its USB drive or ISO|ISO again/);

    const [message = ''] = HALTED.exec(readFileSync(lab.real.consoleOf(VM.name), 'utf8')) ?? [];
    const advice = oneLine(await lab.real.output('ichor', 'doctor', message));
    expect.soft(advice).toContain(`choose "${RESET_ENTRY}"`);

    await vm.startFromMedium(TALOS, RESET_ENTRY, WIPED);
    await lab.machines.erase(VM.name, []);
    await lab.machines.start(VM.name, TALOS);

    await lab.eventually(async () => expect(await partitionsOn(lab, VM.systemDisk, 'maintenance')).toEqual({}));

    await lab.ichor('apply --yes');

    const { EFI: efi } = await partitionsOn(lab, VM.systemDisk);
    expect(efi?.content).toBe('vfat');
    expect(efi?.uuids).not.toEqual(old['EFI']?.uuids);
  },
};

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ');
}
