/** What a plain `apply --yes` must not do to a running cluster, and the VIP of a control plane that goes away. */
import { expect } from 'vitest';
import { SITE } from '../cluster/site.ts';
import { configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectRestored, takeBackup } from './backups.ts';
import { talosctl } from './doctor.ts';

export const copiedFolder: Scenario = {
  name: 'copied-folder',
  title: 'a file with another name, other machines and the same secrets is refused, and is told whose they are',
  on: { controlPlanes: 3 },
  async run(lab) {
    const nodes = { 'test-1': { role: 'controlplane', address: '10.5.0.19' } };
    lab.writeFile('copy.yaml', JSON.stringify({ ...lab.file, name: 'test', nodes }));

    for (const [command, code] of Object.entries({ 'apply --yes': 4, 'remove cp-1 --yes': 4, plan: 5 })) {
      const { text } = await lab.ichor(`${command} -f copy.yaml`, code);
      expect(text).toContain(`secrets of another cluster, ${lab.file.name}`);
      expect(text).not.toMatch(/`ichor remove|switch it off/);
    }

    lab.removeFiles('copy.yaml');
  },
};

export const vipFirst: Scenario = {
  name: 'vip-first',
  title: 'the VIP leaves a control plane before its reboot, which keeps a staged config, and before its removal',
  on: { controlPlanes: 3 },
  isRealOnly: true,
  async run(lab) {
    const rebooted = await vipHolder(lab);
    const staged = JSON.stringify({ machine: { sysctls: { 'net.core.somaxconn': '2048' } } });
    await talosctl(lab, rebooted, 'patch', 'machineconfig', '--mode=staged', `--patch=${staged}`);

    expect((await lab.ichor(`reboot ${rebooted} --yes`)).text).toContain('has moved to');
    expect(await configOf(lab, rebooted)).toContain('somaxconn: "2048"');
    await lab.ichor('apply --yes --prune');

    const removed = await vipHolder(lab);
    expect((await lab.ichor(`remove ${removed} --yes --confirm erase:${removed} --edit`)).text).toContain(
      'has moved to',
    );
    expect(await lab.witness.get('/version')).toBeDefined();

    await lab.addNodes(removed);
    await lab.ichor('apply --yes');
  },
};

async function vipHolder(lab: Lab): Promise<string> {
  for (const node of lab.controlPlanes)
    if ((await talosctl(lab, node, 'get', 'addresses')).includes(`${SITE.vip}/32`)) return node;

  throw new Error('no control plane has the VIP');
}

export const killedRestore: Scenario = {
  name: 'killed-restore',
  title: 'after a killed restore, another computer names its file and starts no empty etcd',
  on: { controlPlanes: 1 },
  makesFaults: true,
  async run(lab) {
    const base = lab.file;
    const location = await takeBackup(lab);
    const restore = `restore ${location} --yes --confirm overwrite:etcd,erase:cp-1`;
    const killed = lab.start(restore);
    expect(await killed.says(/cp-1.*no etcd data remains/)).toBe(true);

    await killed.stop('SIGKILL');

    expect((await lab.start('status', 'other').ended).text.replaceAll(/\s+/g, ' ')).toContain(
      `ichor restore ${location}`,
    );

    const refused = await lab.start('apply --yes', 'other').ended;
    expect(refused).toMatchObject({ code: 4, text: expect.stringContaining(`forget:${base.name}/etcd`) });

    await lab.ichor(restore);
    await expectRestored(lab);
    expect(await configOf(lab, 'cp-1')).not.toContain('ichor-restore-v1');
    lab.write(base);
  },
};
