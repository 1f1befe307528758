/** The machine on disks keeps a boot medium of Talos 1.13, and is installed with 1.14: as a new machine, and again after a wipe. */
import { expect } from 'vitest';
import { KNOWN_BAD_ACCEPTED, SITE, VM } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { ALONE, editVm, ENCRYPTED, partitionsOn, runningImage, WITH_VM } from '../lab/vm.ts';

/** The blank machine starts from this version's medium, which stays in its drive. */
const OLD = { talos: '1.13.9', kubernetes: KUBERNETES_VERSIONS.older, isBlank: true } as const;
const TALOS = 'v1.14.1';
const FIRST_STAGE = /the boot media has Talos v1\.13\.9/;
const FIREWALL = {
  apiVersion: 'v1alpha1',
  kind: 'NetworkRuleConfig',
  name: 'talos-api',
  portSelector: { ports: [50000], protocol: 'tcp' },
  ingress: [{ subnet: SITE.subnet }],
};

export const vmOldMedium: Scenario = {
  name: 'vm-old-medium',
  title: 'a medium of Talos 1.13 installs an encrypted worker with 1.14, in an interrupted run and after a wipe',
  on: { ...WITH_VM, ...OLD },
  minutes: 45,
  async run(lab) {
    lab.edit((file) => (file['accept'] = [KNOWN_BAD_ACCEPTED]));
    const patches = [lab.file.nodes[VM.name]?.['patches'], FIREWALL].flat();
    editVm(lab, {
      talos: TALOS,
      boot: { primary: 'usb' },
      patches,
      volumes: { STATE: ENCRYPTED, EPHEMERAL: ENCRYPTED },
    });
    await lab.ichor('apply --yes --node cp-1');

    const run = lab.start('apply --yes');
    expect(await run.says(FIRST_STAGE), run.said()).toBe(true);
    await run.stop('SIGKILL');

    // Left alone, the machine ends in maintenance mode, with nothing but an encrypted STATE.
    await lab.eventually(async () => {
      await lab.wait(8_000);
      expect((await partitionsOn(lab, VM.systemDisk, 'maintenance'))['STATE']?.content).toBe('luks');
    }, 180_000);
    expect(await partitionsOn(lab, VM.systemDisk, 'maintenance')).not.toHaveProperty('EPHEMERAL');

    await lab.ichor('apply --yes');

    expect((await runningImage(lab)).talos).toBe(TALOS);
    expect(lab.vm.boots()).toBe(2);

    await rebuild(lab, 'rebuild --node vm-1');

    const encrypted = { content: 'luks' };
    expect(await partitionsOn(lab, VM.systemDisk)).toMatchObject({ STATE: encrypted, EPHEMERAL: encrypted });
  },
};

export const singleOldMedium: Scenario = {
  name: 'single-old-medium',
  title: 'a medium of Talos 1.13 installs a control plane with 1.14, as a new machine and after a wipe',
  on: { ...ALONE, ...OLD },
  minutes: 60,
  async run(lab) {
    // With ICHOR_LAB_KUBERNETES=1.37, the medium does not support this Kubernetes.
    const kubernetes = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => Object.assign(file, { talos: TALOS, kubernetes, accept: [KNOWN_BAD_ACCEPTED] }));
    editVm(lab, { boot: { primary: 'usb' } });

    expect((await lab.ichor('apply --yes')).text).toMatch(FIRST_STAGE);

    expect((await runningImage(lab)).talos).toBe(TALOS);
    await rebuild(lab, 'rebuild');
  },
};

/** One command wipes the disk and brings the node back. That takes one boot of the medium, and one of the disk. */
async function rebuild(lab: Lab, words: string): Promise<void> {
  const boots = lab.vm.boots();
  const before = await partitionsOn(lab, VM.systemDisk);
  const command = `${words} --wipe-disk --yes`;
  const consents = /--confirm ([\w:,/-]+)/.exec((await lab.ichor(command, 4)).text)?.[1];

  expect((await lab.ichor(`${command} --confirm ${consents}`)).text).toMatch(FIRST_STAGE);

  expect((await runningImage(lab)).talos).toBe(TALOS);
  expect((await partitionsOn(lab, VM.systemDisk))['EFI']?.uuids).not.toEqual(before['EFI']?.uuids);
  expect(lab.vm.boots()).toBe(boots + 2);
}
