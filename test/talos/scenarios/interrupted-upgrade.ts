/** An upgrade from the lab's older Talos to its newer one that is killed while the installer runs. */
import { expect } from 'vitest';
import type { Firmware } from '../cluster/site.ts';
import { DEFAULT_TALOS, OLDER_TALOS } from '../cluster/versions.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, runningImage, WITH_VM } from '../lab/vm.ts';

export const vmInterruptedUpgrade = interruptedUpgrade('vm-interrupted-upgrade');
export const grubInterruptedUpgrade: Scenario = {
  ...interruptedUpgrade('grub-interrupted-upgrade', 'bios'),
  isRealOnly: true,
};

function interruptedUpgrade(name: string, vmFirmware?: Firmware): Scenario {
  return {
    name,
    title: 'after a kill during the installer, status reports the next boot, apply only reboots, and a rollback works',
    on: { ...WITH_VM, ...(vmFirmware && { vmFirmware }), talos: OLDER_TALOS },
    makesFaults: true,
    minutes: 45,
    async run(lab) {
      const base = lab.file;
      const boots = lab.vm.boots();
      editVm(lab, { talos: `v${DEFAULT_TALOS}` });

      const killed = lab.start('apply --yes');
      await lab.eventually(async () => expect(await lab.vm.isInstalling()).toBe(true), 600_000);
      await killed.stop('SIGKILL');
      expect(await lab.vm.isInstalling()).toBe(true);

      await lab.eventually(async () => expect(await lab.vm.isInstalling()).toBe(false), 600_000);

      // A killed run on the simulator shares this process, so it counts as active until its Lease has expired.
      const status = async () => (await lab.start('status').ended).text;
      await lab.eventually(async () => expect(await status()).toContain('but its next boot starts'), 300_000);

      // A second installer could overwrite the running image. Here it would fail the run.
      lab.vm.setFault('installer-fails');
      await lab.ichor('apply --yes').finally(() => lab.vm.setFault('none'));

      expect((await runningImage(lab)).talos).toBe(`v${DEFAULT_TALOS}`);
      expect(lab.vm.boots()).toBe(boots + 1);

      await lab.ichor('rollback vm-1 --yes');

      expect((await runningImage(lab)).talos).toBe(`v${OLDER_TALOS}`);
      lab.write(base);
      await lab.ichor('apply --yes');
    },
  };
}
