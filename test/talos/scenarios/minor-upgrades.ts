/** A control plane on disks goes from Talos 1.13 to 1.14, and with it etcd from 3.6 to 3.7. */
import { expect } from 'vitest';
import { addressOf, KNOWN_BAD_ACCEPTED, VM } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { at, jsonOf, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { awaitReady, bootedEntry, defaultEntry, expectData, writeData } from '../lab/vm-life.ts';
import { ALONE, editVm, runningImage } from '../lab/vm.ts';

const APPLY = 'apply --yes --confirm reboot:vm-1';
const ROLLBACK = 'rollback vm-1 --yes';
const MEMBER = { controlPlanes: 2, workers: 0, hasVm: true, isVmMember: true, talos: '1.13.9' } as const;

export const singleMinor: Scenario = {
  name: 'single-minor',
  title: 'the only node goes to Talos 1.14 and then to the next Kubernetes, and keeps its data and its Services',
  on: { ...ALONE, talos: '1.13.9', kubernetes: KUBERNETES_VERSIONS.older },
  isRealOnly: true,
  minutes: 60,
  async run(lab) {
    await writeData(lab);
    const boots = lab.vm.boots();
    expect(await etcdOf(lab, VM.name)).toMatchObject({ server: '3.6', storage: '3.6' });

    lab.edit((file) => (file['podImages'] = { test: 'busybox' }));
    upgradeAll(lab);

    const { text } = await lab.ichor(APPLY);

    expect(text).toContain('etcd moves to 3.7');
    expect((await runningImage(lab)).talos).toBe('v1.14.1');
    expect(await defaultEntry(lab)).toBe(await bootedEntry(lab));
    expect(await etcdOf(lab, VM.name)).toEqual({ server: '3.7', storage: '3.7' });

    await expectData(lab);

    lab.edit((file) => (file.kubernetes = `v${KUBERNETES_VERSIONS.newer}`));
    await lab.ichor(APPLY);

    expect(at(await lab.witness.get('/version'), 'gitVersion')).toBe(`v${KUBERNETES_VERSIONS.newer}`);
    expect(lab.vm.boots()).toBe(boots + 1);
    await expectData(lab);
  },
};

export const singleMinorRollback: Scenario = {
  name: 'single-minor-rollback',
  title: 'once etcd is at 3.7 a rollback is refused, and its advice leads back to Talos 1.13 with the data',
  on: { ...ALONE, talos: '1.13.9' },
  isRealOnly: true,
  makesFaults: true,
  minutes: 60,
  async run(lab) {
    await writeData(lab);
    upgradeAll(lab);
    await lab.ichor(APPLY);
    const boots = lab.vm.boots();

    const refused = await lab.ichor(`${ROLLBACK} --confirm reboot:vm-1`, 4);

    expect(refused.text).toContain('etcd downgrade enable 3.6');
    expect(lab.vm.boots()).toBe(boots);

    await lab.ichor('talosctl vm-1 -- etcd downgrade enable 3.6');
    await lab.eventually(async () => expect(await etcdOf(lab, VM.name)).toMatchObject({ storage: '3.6' }));
    await lab.ichor(`${ROLLBACK} --confirm reboot:vm-1`);

    expect((await runningImage(lab)).talos).toBe('v1.13.9');
    expect(await etcdOf(lab, VM.name)).toEqual({ server: '3.6', storage: '3.6' });
    await expectData(lab);
    lab.edit((file) => (file.talos = 'v1.13.9'));
    await lab.ichor(APPLY);
  },
};

export const memberMinor: Scenario = {
  name: 'member-minor',
  title:
    'one of three members goes to Talos 1.14 through a killed run and a power cut, and etcd runs with mixed versions',
  on: MEMBER,
  isRealOnly: true,
  makesFaults: true,
  minutes: 60,
  async run(lab) {
    await writeData(lab);
    const boots = lab.vm.boots();
    upgradeVm(lab);

    const killed = lab.start('apply --yes');
    expect(await killed.says(/runs the installer/), killed.said()).toBe(true);
    await lab.eventually(async () => expect(await lab.vm.isInstalling()).toBe(true));
    await killed.stop('SIGKILL');
    await lab.eventually(async () => expect(await lab.vm.isInstalling()).toBe(false), 600_000);

    const resumed = lab.start('apply --yes');
    let hasEnded = false;
    void Promise.allSettled([resumed.ended]).then(() => (hasEnded = true));

    // The cut comes when etcd 3.7 has opened the data, and before Talos has kept the new version.
    await lab.eventually(async () => {
      if (hasEnded) return;
      expect(lab.vm.boots()).toBe(boots + 1);
      expect(await etcdOf(lab, VM.name)).toMatchObject({ server: '3.7' });
    }, 1_200_000);
    expect(hasEnded, `the run ended before the power cut:\n${resumed.said()}`).toBe(false);

    await lab.machines.erase(VM.name, []);
    await lab.machines.start(VM.name);

    expect((await resumed.ended).code, resumed.said()).toBe(0);
    expect((await runningImage(lab)).talos).toBe('v1.14.1');
    expect(await defaultEntry(lab)).toBe(await bootedEntry(lab));
    expect(await Promise.all(lab.controlPlanes.map((node) => etcdOf(lab, node)))).toEqual([
      { server: '3.6', storage: '3.6' },
      { server: '3.6', storage: '3.6' },
      { server: '3.7', storage: '3.6' },
    ]);
    await expectDataOnEach(lab);
  },
};

export const memberMinorRollback: Scenario = {
  name: 'member-minor-rollback',
  title: 'while two members have etcd 3.6, the third rolls back to Talos 1.13 without a warning',
  on: MEMBER,
  isRealOnly: true,
  minutes: 60,
  async run(lab) {
    await writeData(lab);
    upgradeVm(lab);
    await lab.ichor('apply --yes');
    const { plan } = jsonOf(await lab.start('rollback vm-1 --dry-run').ended);
    expect(listAt(plan, 'findings').filter((finding) => at(finding, 'severity') !== 'notice')).toEqual([]);

    await lab.ichor(ROLLBACK);

    expect((await runningImage(lab)).talos).toBe('v1.13.9');
    expect(await etcdOf(lab, VM.name)).toEqual({ server: '3.6', storage: '3.6' });
    await awaitReady(lab);
    await expectDataOnEach(lab);
    editVm(lab, { talos: undefined });
    await lab.ichor('apply --yes');
  },
};

function upgradeAll(lab: Lab): void {
  lab.edit((file) => Object.assign(file, { talos: 'v1.14.1', accept: [KNOWN_BAD_ACCEPTED] }));
}

function upgradeVm(lab: Lab): void {
  lab.edit((file) => (file['accept'] = [KNOWN_BAD_ACCEPTED]));
  editVm(lab, { talos: 'v1.14.1' });
}

/** The minors of the member's program and of its data. */
async function etcdOf(lab: Lab, node: string): Promise<{ readonly server: string; readonly storage: string }> {
  const at = addressOf(node);
  const table = await lab.real.output('timeout', '30', 'talosctl', '-e', at, '-n', at, 'etcd', 'status');
  const [, server = '', storage = ''] = / (\d\.\d+)\.\d+ +(\d\.\d+)\.\d+/.exec(table) ?? [];
  return { server, storage };
}

/** Each API server reads its own member. */
async function expectDataOnEach(lab: Lab): Promise<void> {
  for (const node of lab.controlPlanes) await expectData(lab, node);
}
