/** Control planes that come back with etcd's data on their disks: none of them may be taken for one without. */
import { expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { valueOf } from '../../../../src/observe/facts/observation.ts';
import { admitBootstrap, bootstrapEtcd } from '../../../../src/lifecycle/bring-up/steps/bootstrap-etcd.ts';

test('control planes that all reboot at once show their data before their etcd answers: no bootstrap is planned on it, and at no moment would one be let through', async () => {
  const simulated = await operatorWorld({ controlPlanes: 3 });
  await simulated.apply();
  for (const name of simulated.simulation.names) simulated.simulation.fault(name, { kind: 'restart' });
  await untilApiAnswers(simulated);

  const seen = new Set<string>();
  const plannedOnData = new Set<string>();

  for (let look = 0; look < 100 && !seen.has('member'); look += 1) {
    await simulated.clock.advance(100);
    const { observation, plan } = await simulated.plan();
    const etcd = observation.nodes.map((node) => valueOf(node.facts.etcd));
    for (const found of etcd) seen.add(found === undefined ? 'unread' : found.kind);
    if (etcd.some((found) => found?.kind === 'silent')) for (const { kind } of plan.steps) plannedOnData.add(kind);
    for (const step of bootstrapEtcd.among(plan.steps)) expect(admitBootstrap(step, observation).kind).toBe('wait');
  }

  expect([...seen]).toEqual(expect.arrayContaining(['silent', 'member']));
  expect([...seen]).not.toContain('none');
  expect([...plannedOnData]).toContain('join-etcd');
  expect([...plannedOnData]).not.toContain('bootstrap-etcd');
  expect(simulated.births()).toBe(1);
});

async function untilApiAnswers(simulated: OperatorWorld): Promise<void> {
  const isUp = (): boolean => simulated.simulation.views().every((view) => view.run?.api.kind === 'secure');
  for (let second = 0; second < 120 && (second < 5 || !isUp()); second += 1) await simulated.clock.advance(1_000);
}
