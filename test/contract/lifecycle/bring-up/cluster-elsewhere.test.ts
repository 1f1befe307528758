/** A file whose control planes are other ones than those of the cluster that runs: machines were replaced, or taken out of the file. */
import { describe, expect, test } from 'vitest';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';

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
  return operatorWorld(spareFile(), { inside, cutOff });
}

function spareFile(): string {
  return fileOf({ controlPlanes: 1, nodes: { 'cp-1': SPARE } }).replace('cp-1:', 'cp-9:');
}

describe('a cluster that runs on machines which the file does not name', () => {
  test.each([
    ['its endpoint shows it', [], 'bundle-shared'],
    ['a search meets it', ['10.0.4.100'], 'bundle-shared'],
    ['only its endpoint answers', ['10.0.4.101', '10.0.4.102'], 'etcd-not-of-file'],
  ])('gets neither a second etcd nor a new member, if %s', async (_, cutOff, rule) => {
    const before = await running();
    const simulated = await onlyTheSpare(before, cutOff);

    const { plan } = await simulated.plan();
    const result = await simulated.apply();

    expect(plan.findings).toContainEqual(expect.objectContaining({ rule }));
    expect(plan.findings.map(({ rule }) => rule)).not.toContain('vip-taken');
    expect(result).toMatchObject({ exit: 4, outcomes: [] });
    expect(before.births()).toBe(1);
  });

  test.each([
    ['the same endpoint', '10.0.4.100'],
    ['its own endpoint', '10.0.4.99'],
  ])('is left alone by a copy of its folder with another name and %s', async (_, vip) => {
    const before = await running();
    const text = spareFile()
      .replace(/^name: .*/m, 'name: lab')
      .replaceAll('10.0.4.100', vip);
    const copy = await operatorWorld(text, { inside: before });
    const changes = before.changes();

    const results = [await copy.apply(), await copy.work({ verb: 'remove', node: 'cp-1' })];
    const { plan, observation } = await copy.plan();
    const { causes } = await copy.status();

    expect(results).toMatchObject([
      { outcomes: [], exit: 4 },
      { outcomes: [], exit: 4 },
    ]);
    expect(before.changes()).toEqual(changes);
    expect(observation.bundleOwner).toEqual({ cluster: before.cluster.name, controlPlanes: ['cp-1', 'cp-2'] });
    expect(plan).toMatchObject({
      steps: [],
      findings: [{ rule: 'bundle-shared', hint: expect.stringContaining('secrets generate') }],
    });
    expect(causes.map(({ rule }) => rule)).toEqual(['bundle-shared']);

    before.simulation.power('cp-3', 'off');
    expect((await copy.plan()).plan.findings).toMatchObject([
      { rule: 'bundle-shared', hint: expect.not.stringContaining('generate') },
    ]);
  });

  test('can still be renamed', async () => {
    const before = await running();
    const renamed = await operatorWorld(fileOf({ controlPlanes: 3 }).replace(/^name: .*/m, 'name: lab'), {
      inside: before,
    });

    const { plan } = await renamed.plan();

    expect(plan.findings.filter(({ severity }) => severity === 'error')).toEqual([]);
    expect(plan.steps.map(({ id }) => id)).toContain('join-etcd/cp-3');
  });

  test('keeps a member whose rebuild could not join again', async () => {
    const before = await operatorWorld({ controlPlanes: 3 });
    await before.apply();
    const shorter = await operatorWorld(
      { controlPlanes: 2 },
      { inside: before, confirmed: ['erase:cp-2', 'skip:way-back/cp-2'] },
    );

    const result = await shorter.using((opened) =>
      opened.run(operations.rebuild({ node: 'cp-2' }), {}, new AbortController().signal),
    );

    expect(result).toMatchObject({ exit: 4, outcomes: [] });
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

describe('a copied directory that keeps its name', () => {
  const OTHER_WORKER = { mac: '00:23:24:00:00:77', address: '10.0.4.177' };
  const copyFile = (plane: object): string =>
    fileOf({ controlPlanes: 1, workers: 1, nodes: { 'cp-1': plane, 'w-1': OTHER_WORKER } });

  /** One control plane that runs. Two more machines wait in maintenance. */
  async function first(): Promise<OperatorWorld> {
    const world = await operatorWorld({ controlPlanes: 3, workers: 1, nodes: { 'w-1': OTHER_WORKER } });
    const only = { command: 'ichor apply', nodes: new Set(['cp-1']) };
    const result = await world.using((opened) => opened.apply(only, new AbortController().signal));
    expect(result.exit, result.message).toBe(0);

    return world;
  }

  test.each<[string, string, string[]]>([
    ['the same endpoint', copyFile(SPARE), []],
    ['its own endpoint', copyFile(SPARE).replaceAll('10.0.4.100', '10.0.4.99'), []],
    ['other node names', copyFile(SPARE).replace('cp-1:', 'cp-9:'), []],
    ['the same addresses', copyFile({ mac: SPARE.mac }), []],
    ['a control plane that is off', copyFile({ mac: '00:23:24:00:00:99', address: '10.0.4.199' }), []],
    ['the same addresses, and a control plane that is off', copyFile({ mac: '00:23:24:00:00:99' }), []],
    ['the first Talos API out of reach', copyFile(SPARE), ['10.0.4.101']],
  ])('installs nothing with %s', async (_, text, cutOff) => {
    const before = await first();
    const changes = before.changes();

    const result = await (await operatorWorld(text, { inside: before, cutOff })).apply();

    expect(result.exit, result.message).not.toBe(0);
    expect(before.changes()).toEqual(changes);
  });

  test('is told how to become a cluster of its own, and not to remove the first one', async () => {
    const { plan } = await (await operatorWorld(copyFile(SPARE), { inside: await first() })).plan();

    expect(plan.findings).toMatchObject([
      {
        rule: 'bundle-shared',
        message: expect.stringContaining('cp-1 at 10.0.4.101'),
        hint: expect.stringContaining('secrets generate'),
      },
    ]);
  });

  test('is no copy while the file has the old control plane beside the new one', async () => {
    const before = await first();
    const both = { controlPlanes: 2, workers: 1, nodes: { 'w-1': OTHER_WORKER } };

    const result = await (await operatorWorld(both, { inside: before })).apply();

    expect(result.exit, result.message).toBe(0);
  });
});

test('a VIP that another machine has is named before anything is sent', async () => {
  const simulated = await operatorWorld({ controlPlanes: 1, workers: 1 });
  await simulated.clock.advance(60_000);
  simulated.simulation.fault('w-1', { kind: 'address', ip: '10.0.4.100', atOnce: true });

  const { plan } = await simulated.plan();

  expect(plan.findings.map(({ rule }) => rule)).toContain('vip-taken');
});
