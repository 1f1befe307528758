/** A machine with a BIOS, which boots by GRUB. */
import { expect } from 'vitest';
import { nodeEntry, VM } from '../cluster/site.ts';
import { listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { kernelArguments, powerCycle } from '../lab/vm-life.ts';
import { editVm, partitionsOn, runningImage, WITH_VM } from '../lab/vm.ts';

const WITH_BIOS = { ...WITH_VM, vmFirmware: 'bios' } as const;
const ARGUMENT = 'intel_iommu=on';

export const grubInstall: Scenario = {
  name: 'grub-install',
  title: 'a blank machine with a BIOS gets GRUB',
  on: { ...WITH_BIOS, isBlank: true, talos: '1.13.9' },
  isRealOnly: true,
  async run(lab) {
    await lab.bringUp();

    expect(Object.keys(await partitionsOn(lab, VM.systemDisk))).toEqual(expect.arrayContaining(['BIOS', 'BOOT']));
  },
};

export const grubArguments: Scenario = {
  name: 'grub-arguments',
  title: "a kernel argument comes in the config's older form, and goes with the upgrade to 1.14, each with one reboot",
  on: { ...WITH_BIOS, talos: '1.13.9' },
  isRealOnly: true,
  async run(lab) {
    const file = lab.file;
    const boots = lab.vm.boots();

    // A config that was first written for Talos 1.11 has this form.
    const install = { grubUseUKICmdline: false, extraKernelArgs: [ARGUMENT] };
    editVm(lab, { patches: [...listAt(nodeEntry(VM.name), 'patches'), { machine: { install } }] });
    editVm(lab, { kernelArgs: [ARGUMENT] }, 'image');

    await lab.ichor('apply --yes');

    expect(await kernelArguments(lab)).toContain(ARGUMENT);
    expect(lab.vm.boots()).toBe(boots + 1);

    lab.write(file);
    editVm(lab, { talos: 'v1.14.1' });
    await lab.ichor('apply --yes');

    expect((await runningImage(lab)).talos).toBe('v1.14.1');
    expect(await kernelArguments(lab)).not.toContain(ARGUMENT);
    expect(lab.vm.boots()).toBe(boots + 2);
  },
};

export const grubBadImage: Scenario = {
  name: 'grub-bad-image',
  title: "after an image that does not boot, every view names GRUB's next boot, and apply repairs it",
  on: WITH_BIOS,
  isRealOnly: true,
  makesFaults: true,
  minutes: 40,
  async run(lab) {
    const file = lab.file;
    const good = await slotOf(lab);
    const image = await runningImage(lab);
    editVm(lab, { kernelArgs: ['rdinit=/missing', 'panic=1'] }, 'image');
    const [failed] = await Promise.all([lab.ichor('apply --yes', 3), lab.vm.chooseInBootMenu(good)]).finally(() =>
      lab.write(file),
    );

    const views = [await lab.ichor('status', 3), await lab.ichor('doctor', 3), await lab.ichor('plan', 2)];
    for (const { text } of [failed, ...views]) expect(text).toMatch(/next\s+boot/);

    await lab.ichor('apply --yes');

    await powerCycle(lab);
    expect([await slotOf(lab), await runningImage(lab)]).toEqual([good, image]);
  },
};

/** Only a boot by GRUB names its slot, so a machine that has booted by kexec is power-cycled first. */
async function slotOf(lab: Lab): Promise<string> {
  const read = async (): Promise<string | undefined> =>
    /^BOOT_IMAGE=\/([AB])\//.exec((await kernelArguments(lab)).join(' '))?.[1];
  if ((await read()) === undefined) await powerCycle(lab);
  return (await read()) ?? 'none';
}
