/** A restore of a backup whose CAs have been replaced since. */
import { expect, test } from 'vitest';
import { simulatedLab } from '../../../support/simulated-lab.ts';
import { at } from '../../../talos/lab/facts.ts';
import { expectRestored, takeBackup } from '../../../talos/scenarios/backups.ts';

const TRUST = '/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication';

test.each([
  ['kubernetes-ca', '1.14.1', 1, ['w-1']],
  ['kubernetes-ca', '1.13.9', 2, ['cp-2', 'cp-2', 'w-1']],
  ['kubernetes-ca', '1.14.1', 3, ['cp-2', 'cp-2', 'cp-3', 'cp-3', 'w-1']],
  ['aggregator-ca', '1.14.1', 2, ['cp-2', 'w-1']],
] as const)(
  'nothing trusts the old %s after a restore on Talos %s with %i control planes',
  async (...[secret, talos, controlPlanes, reboots]) => {
    const { lab } = await simulatedLab({ talos, controlPlanes, workers: 1 });
    const location = await takeBackup(lab);
    await lab.ichor(`rotate ${secret} --yes --confirm interrupt:${secret},overwrite:secrets`);
    await lab.renewCredentials();
    const trusted = at(await lab.witness.get(TRUST), 'data');

    const { text } = await lab.ichor(`restore ${location} --yes --confirm overwrite:etcd,erase:cp-1`);

    await expectRestored(lab);
    expect(at(await lab.witness.get(TRUST), 'data')).toEqual(trusted);
    expect(text.match(/\S+(?= step-done: rebooted)/g)?.toSorted()).toEqual(reboots);
  },
);

test('the wait for the new CA does not ask for the control planes that were given up', async () => {
  const { lab } = await simulatedLab({ controlPlanes: 3, workers: 1 });
  const location = await takeBackup(lab);
  await lab.ichor('rotate kubernetes-ca --yes --confirm interrupt:kubernetes-ca,overwrite:secrets');
  for (const node of ['cp-2', 'cp-3']) await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
  await lab.wait(15_000);

  const { text } = await lab.ichor(`restore ${location} --yes --confirm erase:cp-1,forget:cp-2,forget:cp-3`);

  const waits = text.split('\n').filter((line) => line.includes('step-waiting'));
  expect(waits.join('\n')).toContain('kube-root-ca.crt');
  expect(waits.filter((line) => /cp-[23]/.test(line))).toEqual([]);
});
