/** The calls that `status` and `doctor` make on a healthy cluster: the slow ones come early and once, and none is in vain. */
import { beforeAll, expect, test } from 'vitest';
import { gatherEvidence } from '../../../src/health/gather/gather.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const FILE = `ichor: 1
name: lab
endpoint: https://10.5.0.2:6443
talos: v1.13.9
kubernetes: v1.34.3
secrets: secrets.yaml
platform: container
network: { subnet: 10.5.0.0/24, gateway: 10.5.0.1, nameservers: [10.5.0.1] }
nodes:
  cp-1: { role: controlplane, address: 10.5.0.2 }
`;

let home: OperatorWorld;
beforeAll(async () => {
  home = await operatorWorld(FILE);
  expect(await home.apply()).toMatchObject({ exit: 0 });
});

/** Counts the calls of a method from now on. */
function counter(method: string): () => number {
  const total = (): number => home.simulation.faults.calls.get(`cp-1 ${method}`) ?? 0;
  const before = total();
  return () => total() - before;
}

test('status lists the containers once, while it checks the conditions', async () => {
  const lists = counter('Containers');
  const atConditions = new Set<number>();
  const world = await operatorWorld(FILE, {
    inside: home,
    onEvent: ({ kind }) => void (kind === 'condition' && atConditions.add(lists())),
  });

  await world.status();

  expect([...atConditions]).toEqual([1]);
  expect(lists()).toBe(1);
});

test('no install is followed on a container', async () => {
  const events = counter('Events');
  const logs = counter('Logs');

  await home.plan();

  expect([events(), logs()]).toEqual([0, 0]);
});

test("the doctor lists a node's containers once for all its pods", async () => {
  const { signal } = new AbortController();
  const count = await home.using(async ({ status, sessions }) => {
    const { evidence } = await status(signal);
    const lists = counter('Containers');
    await gatherEvidence(evidence, { sessions, clock: home.clock, findings: [], onSecrets: () => undefined }, signal);
    return lists();
  });

  expect(count).toBe(1);
});
