/** Several who change one cluster at the same time: runs on two computers, and somebody with talosctl. */
import { expect, onTestFinished, test } from 'vitest';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { useRealPacing } from '../../../support/pacing.ts';

const SPEC = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.8
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  cp-2: { role: controlplane, platform: metal, address: 10.0.4.102, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
  cp-3: { role: controlplane, platform: metal, address: 10.0.4.103, mac: "00:23:24:00:00:03", install: { disk: { serial: S3 } } }
`;

function fewestVoters({ simulation }: OperatorWorld): () => number {
  let fewest = Number.POSITIVE_INFINITY;
  simulation.onChange(() => {
    for (const { etcd } of Object.values(simulation.world().clusters))
      fewest = Math.min(fewest, etcd.members.filter((member) => member.isUp).length);
  });
  return () => fewest;
}

test('a control plane that somebody else drains is waited for, and of two runs the second learns who the first is', async () => {
  onTestFinished(useRealPacing());
  const before = await operatorWorld(SPEC);
  await before.apply();
  const text = SPEC.replace('v1.13.8', 'v1.13.9');
  let told: Promise<string | undefined> | undefined;
  const onEvent = ({ kind }: RunEvent): void => {
    // Something was sent, so the Lease is held.
    if (kind === 'step-progress') told ??= before.otherRun();
  };
  const one = await operatorWorld(text, { inside: before, computer: 'one', onEvent });
  const two = await operatorWorld(text, { inside: before, computer: 'two', onEvent });
  const fewest = fewestVoters(before);
  const image = 'ghcr.io/siderolabs/installer:v1.13.8';
  await before.ask('cp-3', (session) => session.upgrade({ image }));

  const results = await Promise.all([one.apply(), two.apply()]);
  const [won, lost] = results.toSorted((left, right) => left.exit - right.exit);

  expect(fewest()).toBe(2);
  expect(won?.exit, won?.message).toBe(0);
  expect(lost).toMatchObject({
    exit: 4,
    message: expect.stringMatching(/home is being changed by `ichor apply` \(process \d+ on (one|two), run /),
    hint: expect.stringContaining('Wait for that run'),
  });
  expect(one.events.concat(two.events)).toContainEqual(
    expect.objectContaining({ kind: 'step-waiting', what: expect.stringContaining('cp-3 is upgrading') }),
  );
  expect(await told).toMatch(/^`ichor apply` \(process \d+ on (one|two), run /);
  expect(await before.otherRun()).toBeUndefined();

  // Nothing is left of the lock.
  const written = Object.keys(Object.values(before.simulation.world().clusters)[0]?.kubernetes.written ?? {});
  expect(written.filter((key) => key.includes('lease'))).toEqual([]);
}, 600_000);

test('one lost answer of an etcd member right before a node goes does not end the rollout', async () => {
  const before = await operatorWorld(SPEC);
  await before.apply();
  const fewest = fewestVoters(before);
  let isLost = false;
  const onEvent = (event: RunEvent): void => {
    if (isLost || event.kind !== 'step-progress' || !event.message.startsWith('cp-2 pulls')) return;
    isLost = true;
    before.simulation.faults.add({ machine: 'cp-3', method: 'EtcdStatus', nth: 1, fault: { kind: 'broken' } });
  };
  const after = await operatorWorld(SPEC.replace('v1.13.8', 'v1.13.9'), { inside: before, onEvent });

  const result = await after.apply();

  expect(result.exit, result.message).toBe(0);
  expect(after.events).toContainEqual(
    expect.objectContaining({ kind: 'step-waiting', what: expect.stringContaining('only 1 would be left') }),
  );
  expect(fewest()).toBe(2);
});
