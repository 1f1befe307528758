/** Commands for a cluster that is well, and stays as it is. */
import { expect } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { configMap, configMapPath, jsonOf } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import { askDoctor, followAdvice } from '../lab/advice.ts';

export const importCluster: Scenario = {
  name: 'import-cluster',
  title: 'a file and a bundle that are made from the running nodes alone have an empty plan',
  on: { controlPlanes: 3 },
  async run(lab) {
    const { identity, recipient } = await generateIdentity();
    lab.writeFile('home/.config/sops/age/keys.txt', identity);
    await lab.ichor('talosconfig --to given-talosconfig');

    await lab.ichor(`import cluster --talosconfig given-talosconfig --to imported.yaml --age ${recipient}`);

    const { text } = await lab.ichor('plan -f imported.yaml');
    expect(text).toContain('Nothing to do');
    await lab.ichor('status -f imported.yaml');
  },
};

export const defrag: Scenario = {
  name: 'defrag',
  title: 'every member of etcd is defragmented, and keeps its data',
  on: { controlPlanes: 3 },
  async run(lab) {
    await lab.witness.put(configMapPath('before-defrag'), configMap('before-defrag'));

    const { text } = await lab.ichor('etcd defrag --yes');

    for (const node of lab.controlPlanes) {
      expect(text).toMatch(new RegExp(`${node}: database size went from [\\d.]+ MB`));
      expect(await lab.witness.get(configMapPath('before-defrag'), node)).toBeDefined();
    }
  },
};

export const clearNoSpace: Scenario = {
  name: 'clear-nospace',
  makesFaults: true,
  title: 'etcd alarms --clear makes a full etcd take writes again',
  on: { controlPlanes: 1, workers: 0, isBlank: true },
  async run(lab) {
    lab.edit((file) =>
      file.patches.push({ cluster: { apiServer: { extraArgs: { 'etcd-compaction-interval': '5s' } } } }),
    );
    await lab.ichor('apply --yes');
    await lab.witness.bloatEtcd(24e6);
    await lab.eventually(async () => {
      const [member] = jsonOf(await lab.ichor('etcd status --output json')).members;
      expect(member.usedBytes).toBeLessThan(8e6);
    });
    lab.edit((file) => file.patches.push({ cluster: { etcd: { extraArgs: { 'quota-backend-bytes': '16000000' } } } }));
    await lab.ichorUntil('apply --yes --confirm reboot:cp-1', /NOSPACE/, 300_000);
    expect((await lab.ichor('etcd alarms', 3)).text).toContain('cp-1: etcd has the alarm NOSPACE');
    expect((await lab.ichor('etcd status', 3)).text).toMatch(/cp-1 .* leader .* \d{3}% of 16.0 MB/);

    await followAdvice(
      lab,
      (await askDoctor(lab)).find(({ rule }) => rule === 'etcd-full'),
      {},
    );

    await lab.ichor('etcd alarms');
    await lab.eventually(() => lab.witness.put(configMapPath('after-alarm'), configMap('after-alarm')));
    await lab.ichor('apply --yes');
  },
};
