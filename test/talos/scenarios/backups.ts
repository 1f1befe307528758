/** A backup, and the ways back from it. */
import { expect } from 'vitest';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { objectsWithData } from '../../support/pods-with-data.ts';
import { at, configMap, configMapPath, expectHealthy, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const SECRET = '/api/v1/namespaces/default/secrets/in-backup';
const VALUE = Buffer.from('kept').toString('base64');

export const backupAndRestore: Scenario = {
  name: 'backup',
  title: 'a backup is verified and rehearsed, sets the running cluster back, and restores it onto blank machines alone',
  on: { controlPlanes: 2, workers: 1 },
  async run(lab) {
    const base = lab.file;
    const location = await takeBackup(lab);
    await lab.witness.put(configMapPath('too-late'), configMap('too-late'));

    expect((await lab.ichor(`restore ${location} --yes`, 4)).text).toContain('overwrite:etcd');
    const setBack = await lab.ichor(`restore ${location} --yes --confirm overwrite:etcd,erase:cp-1`);

    expect((await lab.ichor('backup list')).text).toContain('before-recovery.tar.age');
    expect(setBack.text).toContain('w-1 step-done: rebooted');
    await expectRestored(lab);

    for (const node of lab.nodes) await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
    await Promise.all(lab.nodes.map((node) => lab.machines.start(node)));
    lab.removeFiles('cluster.yaml', 'secrets.yaml');
    await lab.ichor(`restore ${location} --yes`);

    await expectRestored(lab);
    lab.write(base);
  },
};

export const restoreLeast: Scenario = {
  name: 'restore-least',
  title: 'a restore of three healthy control planes erases one without data',
  on: { controlPlanes: 3 },
  async run(lab) {
    const base = lab.file;
    const location = await takeBackup(lab);
    await lab.witness.put(configMapPath('too-late'), configMap('too-late'));
    for (const [path, object] of Object.entries(objectsWithData('cp-1'))) await lab.witness.put(path, object);

    const plan = await lab.ichor(`restore ${location} --dry-run`, 2);
    expect(plan.text).toContain('--confirm erase:cp-2');
    expect(plan.text).toContain('"stopsPods": true');
    expect(plan.text).not.toContain('/var/lib/db');

    const named = await lab.ichor(`restore ${location} --dry-run --confirm erase:cp-1`, 2);
    expect(named.text).toContain('/var/lib/db (used by kube-system/db)');
    await lab.ichor(`restore ${location} --yes --confirm overwrite:etcd,erase:cp-2`);

    await expectRestored(lab);
    lab.write(base);
  },
};

export const restoreMajority: Scenario = {
  name: 'restore-majority',
  makesFaults: true,
  title: 'after two of three control planes are lost, a backup is restored on the survivor, and new machines join it',
  on: { controlPlanes: 3 },
  async run(lab) {
    const base = lab.file;
    const location = await takeBackup(lab);
    await lab.witness.put(configMapPath('too-late'), configMap('too-late'));
    for (const [path, object] of Object.entries(objectsWithData('cp-2'))) await lab.witness.put(path, object);
    for (const node of ['cp-1', 'cp-3']) await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
    await lab.wait(15_000);

    const { text } = await lab.ichor(`restore ${location} --yes --confirm erase:cp-2,forget:cp-1,forget:cp-3`);
    expect(text).toContain('/var/lib/db (used by kube-system/db)');
    expect(text).toContain('kube-system/pinned at /opt/pinned');
    expect(text).toMatch(/condition: kube-proxy .* succeeded/);

    await Promise.all(['cp-1', 'cp-3'].map((node) => lab.machines.start(node)));
    await lab.ichor('apply --yes');

    await expectRestored(lab);
    lab.write(base);
  },
};

export async function takeBackup(lab: Lab): Promise<string> {
  const { identity, recipient } = await generateIdentity();
  lab.writeFile('home/.config/sops/age/keys.txt', identity);
  lab.edit((file) => Object.assign(file, { backup: { recipients: [recipient] } }));
  const metadata = { name: 'in-backup', namespace: 'default' };
  await lab.witness.put(SECRET, { apiVersion: 'v1', kind: 'Secret', metadata, data: { value: VALUE } });
  const json = async (words: string): Promise<unknown> => {
    const { text } = await lab.ichor(`${words} --output json`);
    return JSON.parse(text.slice(text.search(/^\{$/m)));
  };

  const location = String(at(await json('backup --to backups'), 'location'));

  const { talos, kubernetes } = lab.file;
  const files = ['cluster.yaml', 'secrets.yaml'];
  const holds = { isEncrypted: true, talos, kubernetes, etcd: expect.stringMatching(/^3\.[67]/), files };
  expect(await json(`backup verify ${location}`)).toMatchObject({ ...holds, nodes: lab.nodes });

  const rehearsal = at(await json(`restore ${location} --rehearse`), 'rehearsal');
  expect(rehearsal).toMatchObject({ objects: { nodes: lab.nodes.length }, decrypted: [{ key: 'key2' }] });

  // Only commands of the real cluster have an etcd on their PATH.
  expect(listAt(rehearsal, 'notChecked').filter((text) => !String(text).includes('PATH'))).toEqual([]);
  return location;
}

export async function expectRestored(lab: Lab): Promise<void> {
  await lab.eventually(() => expectHealthy(lab));
  expect(at(await lab.witness.get(SECRET), 'data', 'value')).toBe(VALUE);
  expect(await lab.witness.get(configMapPath('too-late'))).toBeUndefined();
}
