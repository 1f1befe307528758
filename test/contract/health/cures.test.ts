/** For each fault of the simulator and of the doctor's scenarios, the printed advice is followed, and the problem must be gone. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { diagnose } from '../../../src/health/diagnose.ts';
import { upgradeEvidence } from '../../../src/health/older-reports.ts';
import { fault, HEAL, scenarioFaults, SIMULATED_FAULTS } from '../../support/cure-faults.ts';
import { cureLab } from '../../support/cure-lab.ts';
import { advisedCommands, askDoctor, followAdvice } from '../../talos/lab/advice.ts';

test.each(SIMULATED_FAULTS)('no problem is left after %s and the advice for it', async (_, row) => {
  const world = await cureLab(row.planes ?? 1, row.file);
  const { lab } = world;
  await row.make(world);
  await lab.wait(6 * 60_000);
  const [cause] = await askDoctor(lab);
  expect(cause?.rule, cause?.summary).toBe(row.cause);

  if (cause === undefined) return;

  await followAdvice(lab, cause, row, async () => {
    await row.work?.(world);
    await lab.wait(6 * 60_000);
  });
  await lab.wait(60_000);

  const left = (await askDoctor(lab)).map(({ summary }) => summary);
  expect(left, left.join(' ')).toEqual([]);
  await lab.witness.put('/api/v1/namespaces/default/configmaps/written', { data: { after: 'the cure' } });
});

test.each(scenarioFaults.flatMap(({ row, ...rest }) => (typeof row === 'string' ? { ...rest, report: row } : [])))(
  'the real report of $name gets the advice that its scenario follows',
  ({ report, advice }) => {
    const [cause] = diagnose(upgradeEvidence(JSON.parse(readFileSync(`test/fixtures/doctor/${report}.json`, 'utf8'))));

    expect(advisedCommands(cause, advice).flat()).not.toContain('NAME');
  },
);

test('a node that was removed, alive or dead, raises no alarm while its pods are still listed', async () => {
  const { lab } = await cureLab(3);
  const rules = async () => (await askDoctor(lab)).map(({ rule }) => rule);
  await lab.machines.stop('cp-3');
  await lab.wait(120_000);

  await lab.ichor('remove cp-3 --yes --edit --confirm forget:cp-3');
  expect(await rules()).toEqual(['etcd-two-members']);
  expect(await lab.witness.get('/api/v1/namespaces/kube-system/pods/kube-apiserver-cp-3')).toBeDefined();

  await lab.ichor('remove cp-2 --yes --edit --confirm erase:cp-2');
  expect(await rules()).toEqual([]);
  await lab.ichor('status');
});

test('a failed install is finished by the same command, as its hint says', async () => {
  const world = await cureLab(1);
  const { lab } = world;
  fault({ kind: 'install-fails', message: 'no space' }, { kind: 'boot-entry', entry: 'reset' })(world);
  await lab.wait(120_000);
  expect((await lab.ichor('apply --yes', 3)).text).toContain('Running the same command again');

  fault(HEAL)(world);
  await lab.ichor('apply --yes');

  expect(await askDoctor(lab)).toEqual([]);
});
