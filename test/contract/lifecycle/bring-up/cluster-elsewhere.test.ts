/** A file whose control planes are other ones than those of the cluster that runs: machines were replaced, or taken out of the file. */
import { describe, expect, test } from 'vitest';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const SPARE = { mac: '00:23:24:00:00:03', address: '10.0.4.103' };

/** Two control planes that run, and a third machine that waits in maintenance. */
async function running(): Promise<OperatorWorld> {
  const simulated = await operatorWorld({ controlPlanes: 3 });
  const result = await simulated.using((opened) =>
    opened.apply({ command: 'ichor apply', nodes: new Set(['cp-1', 'cp-2']) }, new AbortController().signal),
  );
  expect(result.exit, result.message).toBe(0);
  return simulated;
}

/** The same machines, with a file that names the third one only. */
function onlyTheSpare(inside: OperatorWorld, cutOff: readonly string[] = []): Promise<OperatorWorld> {
  const text = fileOf({ controlPlanes: 1, nodes: { 'cp-1': SPARE } }).replace('cp-1:', 'cp-9:');
  return operatorWorld(text, { inside, cutOff });
}

describe('a cluster that runs on machines which the file does not name', () => {
  test('gets no second etcd: a new control plane joins the one that its endpoint shows', async () => {
    const before = await running();
    const simulated = await onlyTheSpare(before);

    const { plan } = await simulated.plan();
    const result = await simulated.apply();

    expect(plan.steps.map(({ id }) => id)).toEqual([
      'apply-config/cp-9',
      'wait-configured/cp-9',
      'join-etcd/cp-9',
      'node-ready/cp-9',
    ]);
    expect(before.births()).toBe(1);
    expect(result).toMatchObject({
      exit: 4,
      message: expect.stringMatching(/^changed cp-9; cp-[12] is a member of etcd, but not in the file$/),
    });
  });

  test('nor where the endpoint shows nothing: its machines are met by a search', async () => {
    const before = await running();
    const simulated = await onlyTheSpare(before, ['10.0.4.100']);

    const { plan } = await simulated.plan();

    expect(plan.steps.map(({ id }) => id)).toContain('join-etcd/cp-9');
    expect(plan.findings.map(({ rule, message }) => `${rule}: ${message}`)).toEqual(
      expect.arrayContaining([
        'etcd-member-unnamed: cp-1 is a member of etcd, but not in the file',
        'etcd-member-unnamed: cp-2 is a member of etcd, but not in the file',
      ]),
    );
    expect(plan.findings.map(({ rule }) => rule)).not.toContain('vip-taken');
  });

  test('a control plane that was taken out of the file is an error at once, not a wait for health', async () => {
    const before = await running();
    const simulated = await operatorWorld({ controlPlanes: 1 }, { inside: before });
    const startedAt = simulated.clock.now();

    const result = await simulated.apply();

    expect(result).toMatchObject({ exit: 4, message: 'cp-2 is a member of etcd, but not in the file' });
    expect(result.hint).toContain('ichor remove cp-2');
    expect(simulated.clock.now() - startedAt).toBeLessThan(60_000);
  });
});

test('a VIP that another machine has is named before anything is sent', async () => {
  const simulated = await operatorWorld({ controlPlanes: 1, workers: 1 });
  await simulated.clock.advance(60_000);
  simulated.simulation.fault('w-1', { kind: 'address', ip: '10.0.4.100', atOnce: true });

  const { plan } = await simulated.plan();

  expect(plan.findings.map(({ rule }) => rule)).toContain('vip-taken');
});
