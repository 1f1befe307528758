/** Whole runs of the lifecycle against simulated machines behind the real Talos API client, on a virtual clock. */
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Reached } from '../../../../src/observe/facts/observation.ts';
import { createRedactor, secretValuesOf } from '../../../../src/secrets/redact.ts';
import { machineAt } from '../../../../src/sim/transports/reach.ts';
import type { Lifecycle } from '../../../../src/lifecycle/lifecycle.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { useRealPacing } from '../../../support/pacing.ts';

describe('bring-up of simulated machines', () => {
  test.each(['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'])(
    'Talos %s: three control planes and a worker, whose addresses change with their config, come up healthy; a second run does nothing',
    async (talos) => {
      const simulated = await operatorWorld({ controlPlanes: 3, workers: 1, talos });

      const first = await simulated.apply();
      const changes = changesOf(simulated);
      const second = await simulated.apply();

      expect(first, first.message).toMatchObject({ exit: 0 });
      expect(first.conditions.filter(({ state }) => !['succeeded', 'skipped'].includes(state))).toEqual([]);
      expect(simulated.births()).toBe(1);
      expect(second).toMatchObject({ exit: 0, outcomes: [], plan: { steps: [], differences: [] } });
      expect(changesOf(simulated)).toEqual(changes);
    },
  );

  test('a run for some nodes changes only these, and does not call the cluster up', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1, workers: 2 });
    const applyTo = (node: string) =>
      simulated.using((opened) =>
        opened.apply({ command: 'ichor apply', nodes: new Set([node]) }, new AbortController().signal),
      );
    await applyTo('cp-1');

    const result = await applyTo('w-1');

    const { observation } = await simulated.status();
    expect(result.exit, result.message).toBe(0);
    expect(result.message).toMatch(/^no changes are pending on w-1, but the cluster as a whole is not healthy: .*w-2/);
    expect(observation.nodes.map(({ node, reached }) => [node, reached.kind])).toEqual([
      ['cp-1', 'secure'],
      ['w-1', 'secure'],
      ['w-2', 'maintenance'],
    ]);
  });

  test('with `cni: none` the run ends well and says that the nodes wait for a CNI; stages come in order', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1, cni: 'none' });

    const result = await simulated.apply();

    expect(result).toMatchObject({ exit: 0, message: expect.stringContaining('wait for a CNI') });
    expect(result.conditions.find((condition) => condition.name === 'nodes-ready')).toMatchObject({ state: 'waiting' });
    expect([...new Set(result.conditions.map((condition) => condition.stage))]).toEqual([
      'talos-api',
      'kubernetes-api',
      'ready',
      'parts',
    ]);
  });

  test('the VIP is never called before it exists', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1 });
    const dialled: string[] = [];
    const isHeld = (): boolean => machineAt(simulated.simulation, '10.0.4.100') !== undefined;
    simulated.onDial((host) => dialled.push(isHeld() ? `${host}, once it is held` : host));

    await simulated.apply();

    expect(dialled).toContain('10.0.4.101');
    expect(dialled).not.toContain('10.0.4.100');
  });

  test('one phase is enough: leases serve until the config is there, the VIP is nobody’s way in before a node holds it, and nothing is left to flip', async () => {
    const simulated = await operatorWorld({ controlPlanes: 3, workers: 1 });
    const isHeld = (): boolean => machineAt(simulated.simulation, '10.0.4.100') !== undefined;
    const early: string[] = [];
    simulated.onDial((host) => {
      if (host === '10.0.4.100' && !isHeld()) early.push(host);
    });
    await simulated.clock.advance(120_000);
    const leases = new Set((await simulated.plan()).observation.nodes.map(({ reached }) => addressOf(reached)));

    const result = await simulated.apply();

    const { observation } = await simulated.status();
    const addresses = observation.nodes.map(({ reached }) => addressOf(reached));
    expect(result.exit, result.message).toBe(0);
    expect(addresses).toEqual(['10.0.4.101', '10.0.4.102', '10.0.4.103', '10.0.4.104']);
    expect(addresses.filter((address) => leases.has(address))).toEqual([]);
    expect(early).toEqual([]);
    expect(isHeld()).toBe(true);

    // The node's own dry run, and the apply.
    expect(changesOf(simulated).filter((change) => change.includes('ApplyConfiguration'))).toEqual(
      ['cp-1', 'cp-2', 'cp-3', 'w-1'].map((machine) => `${machine} ApplyConfiguration 2`),
    );
    expect((await simulated.plan()).plan).toMatchObject({ steps: [], differences: [] });
  });

  test('another machine at the wanted address gets no config', async () => {
    const simulated = await operatorWorld(
      { controlPlanes: 1, nodes: { 'cp-1': { mac: '00:23:24:99:99:99' } } },
      {
        at: new Map([['cp-1', '10.0.4.250']]),
        machine: (made) => ({ ...made, links: [{ name: 'eth0', mac: '00:23:24:00:00:01' }] }),
      },
    );
    await simulated.clock.advance(60_000);

    const result = await simulated.apply();

    expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('00:23:24:99:99:99') });
    expect(simulated.simulation.faults.calls.get('cp-1 ApplyConfiguration')).toBeUndefined();
  });

  test('a machine of another cluster is told from an unreachable one, and left alone', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1 });
    await simulated.apply();
    const { bundle } = await operatorWorld({ controlPlanes: 1 });
    const stranger = await operatorWorld({ controlPlanes: 1 }, { inside: { ...simulated, bundle } });

    const result = await stranger.apply();

    expect(result).toMatchObject({
      exit: 4,
      outcomes: [],
      message: expect.stringContaining('belongs to another cluster'),
    });
  });

  test('a node that cannot be reached from here is read through a control plane', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1, workers: 1 });
    await simulated.apply();
    const elsewhere = await operatorWorld(
      { controlPlanes: 1, workers: 1 },
      { inside: simulated, cutOff: ['10.0.4.102'] },
    );

    const { observation, plan } = await elsewhere.plan();

    expect(observation.nodes.map((node) => node.reached)).toEqual([
      { kind: 'secure', address: '10.0.4.101' },
      { kind: 'secure', address: '10.0.4.102', via: 'cp-1' },
    ]);
    expect(plan.steps).toEqual([]);
  });

  test('health names the node that does not answer and the reason, and makes the other checks without it', async () => {
    const simulated = await operatorWorld({ controlPlanes: 3 });
    await simulated.apply();
    simulated.simulation.fault('cp-3', { kind: 'silent' });

    const { conditions } = await simulated.status();

    const state = (name: string): unknown => conditions.find((condition) => condition.name === name);
    expect(state('talos-api')).toMatchObject({ state: 'failed', message: 'cp-3: no answer' });
    expect(state('etcd-members')).toMatchObject({ state: 'running', message: '2 of 3 nodes; unknown for cp-3' });
    expect(state('kubernetes-api')).toMatchObject({ state: 'succeeded' });
  });

  test('a running node whose config differs is shown without its secrets and left alone', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1 });
    await simulated.apply();
    const changes = changesOf(simulated);
    const edited = await operatorWorld(
      { controlPlanes: 1 },
      {
        inside: simulated,
        edit: (config) =>
          config
            .replace(simulated.bundle.trustdinfo.token, 'newnew.newnewnewnewnewn')
            .replace('dnsDomain: cluster.local', 'dnsDomain: other.local'),
      },
    );

    const result = await edited.apply();

    expect(result).toMatchObject({ exit: 2, outcomes: [] });
    const shown = (path: string, from: string, to: string) => ({
      node: 'cp-1',
      why: expect.any(String),
      differences: [expect.objectContaining({ path, from, to, effect: expect.objectContaining({ kind: 'never' }) })],
    });
    expect(result.plan?.differences).toEqual([
      shown('machine.token', '(secret)', '(secret)'),
      shown('cluster.network.dnsDomain', 'cluster.local', 'other.local'),
    ]);
    expect(changesOf(edited)).toEqual(changes);
  });

  test('nothing that a run gives out holds a key or token of the cluster', async () => {
    const simulated = await operatorWorld({ controlPlanes: 3 });

    await simulated.apply();

    expect(createRedactor(secretValuesOf(simulated.bundle)).holdsSecret(JSON.stringify(simulated.events))).toBe(false);
  });
});

describe('waiting', () => {
  test('a node that can be followed is hardly asked anything while nothing changes', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1 });
    let asked = 0;
    const isInstalling = (): boolean => simulated.simulation.view('cp-1').run?.stage === 'installing';
    let installingMs = 0;
    let last = 0;
    simulated.onDial(() => {
      if (!isInstalling()) return;
      asked += 1;
      installingMs += Math.min(10_000, simulated.clock.now() - last);
      last = simulated.clock.now();
    });

    const result = await simulated.apply();

    expect(result.exit).toBe(0);
    expect(installingMs).toBeGreaterThan(20_000);

    // Until it is seen to install it is asked often; from then on a look every five seconds, and a call that proves that it lives.
    expect(asked).toBeLessThan(100);
  });

  test.each([
    ['is refused', { kind: 'refused', code: 'Unimplemented', message: 'method Watch not implemented' }],
    ['breaks at once', { kind: 'broken' }],
    ['breaks after its first words', { kind: 'cut-stream', afterMessages: 2 }],
    ['stays silent', { kind: 'silent' }],
  ] as const)('where every watch %s, a run ends the same', async (_, fault) => {
    const simulated = await operatorWorld({ controlPlanes: 3, workers: 1 });
    simulated.simulation.faults.add({ method: 'Watch', fault });

    const result = await simulated.apply();

    expect(simulated.simulation.faults.calls.get('cp-1 Watch')).toBeGreaterThan(0);
    expect(result).toMatchObject({ exit: 0 });
    expect(simulated.births()).toBe(1);
    expect((await simulated.plan()).plan.steps).toEqual([]);
  });
});

describe('a rest between two looks', () => {
  test('ends soon after a node was heard to change or to go away, else when its time is over', async () => {
    const simulated = await operatorWorld({ controlPlanes: 1 });
    await simulated.apply();
    const { signal } = new AbortController();
    const tookMs = async (opened: Lifecycle): Promise<number> => {
      const startedAt = simulated.clock.now();
      await opened.rest(60_000, signal);
      return simulated.clock.now() - startedAt;
    };

    const rests = await simulated.using(async (opened) => {
      await opened.status(signal);
      // What it was when it began to be followed is news.
      const first = await tookMs(opened);
      const quiet = await tookMs(opened);
      simulated.clock.setTimer(5_000, () => simulated.simulation.power('cp-1', 'off'));
      return [first, quiet, await tookMs(opened)];
    });

    expect(rests).toEqual([expect.closeTo(1_000, -2), 60_000, expect.closeTo(6_000, -2)]);
  });
});

describe('faults', () => {
  test('an accepted config is no success: a node whose disk vanished is not installed, and the run says why', async () => {
    onTestFinished(useRealPacing());
    const simulated = await operatorWorld({ controlPlanes: 1 });
    const { simulation } = simulated;

    // The dry run is the first call.
    simulation.faults.add({ machine: 'cp-1', method: 'ApplyConfiguration', nth: 2, fault: { kind: 'slow', ms: 100 } });
    simulation.faults.onHit(() => simulation.fault('cp-1', { kind: 'disk-missing', disk: 'sda' }));

    const result = await simulated.apply();

    expect(result).toMatchObject({
      exit: 3,
      message: expect.stringContaining('cp-1 could not be installed: failed to get disk /dev/sda'),
      hint: expect.stringContaining('install.disk'),
    });
  });

  test.each(['broken', 'reply-lost', 'reply-held'] as const)(
    'a Bootstrap whose call is %s is observed, and one etcd is born',
    async (kind) => {
      const simulated = await operatorWorld({ controlPlanes: 3 });
      simulated.simulation.faults.add({ machine: 'cp-1', method: 'Bootstrap', nth: 1, fault: { kind } });

      const result = await simulated.apply();

      expect(result, result.message).toMatchObject({ exit: 0 });
      expect(simulated.births()).toBe(1);
      expect(simulated.simulation.faults.calls.get('cp-2 Bootstrap')).toBeUndefined();
      expect(simulated.simulation.faults.calls.get('cp-3 Bootstrap')).toBeUndefined();
    },
  );

  test.each(['broken', 'reply-lost', 'reply-held'] as const)(
    'an apply whose call is %s ends like any other',
    async (kind) => {
      const simulated = await operatorWorld({ controlPlanes: 1 });
      // The dry run is the first call.
      simulated.simulation.faults.add({ machine: 'cp-1', method: 'ApplyConfiguration', nth: 2, fault: { kind } });

      expect(await simulated.apply()).toMatchObject({ exit: 0 });
    },
  );

  test.each(['Bootstrap', 'ApplyConfiguration'])(
    'killed while the reply of %s is held, and started again, it ends the same; with the first control plane silent nothing is born',
    async (method) => {
      const simulated = await operatorWorld({ controlPlanes: 3 });
      simulated.simulation.faults.add({
        machine: 'cp-1',
        method,
        nth: method === 'Bootstrap' ? 1 : 2,
        fault: { kind: 'reply-held' },
      });
      const kill = new AbortController();
      simulated.simulation.onChange(() => {
        if ((simulated.simulation.faults.calls.get(`cp-1 ${method}`) ?? 0) >= (method === 'Bootstrap' ? 1 : 2))
          simulated.clock.setTimer(1_000, () => kill.abort());
      });
      const killed = await simulated.apply(kill.signal);
      simulated.simulation.faults.clear();
      simulated.simulation.fault('cp-1', { kind: 'silent' });
      const stop = new AbortController();
      simulated.clock.setTimer(5 * 60_000, () => stop.abort());
      await simulated.apply(stop.signal);
      const birthsWhileSilent = simulated.births();
      simulated.simulation.fault('cp-1', { kind: 'heal' });

      const healed = await simulated.apply();

      expect(killed.exit).toBe(130);
      expect(birthsWhileSilent).toBe(method === 'Bootstrap' ? 1 : 0);
      expect(healed, healed.message).toMatchObject({ exit: 0 });
      expect(simulated.births()).toBe(1);
    },
  );

  test('a node that restarts while it is being brought up is waited for', async () => {
    const simulated = await operatorWorld({ controlPlanes: 3 });
    simulated.clock.setTimer(100_000, () => simulated.simulation.fault('cp-2', { kind: 'restart' }));

    expect(await simulated.apply()).toMatchObject({ exit: 0 });
    expect(simulated.births()).toBe(1);
  });
});

function changesOf(simulated: OperatorWorld): readonly string[] {
  return [...simulated.simulation.faults.calls]
    .filter(([call]) => /ApplyConfiguration|Bootstrap|Reset|Reboot/.test(call))
    .map(([call, count]) => `${call} ${count}`)
    .toSorted();
}

function addressOf(reached: Reached): string {
  return reached.kind === 'unreachable' ? 'nowhere' : reached.address;
}

test("a machine with the node's MAC and another UUID is named with what differs", async () => {
  const machines = await operatorWorld({ controlPlanes: 1 });
  await machines.clock.advance(120_000);
  const uuid = '4c4c4544-0000-4000-8000-000000000009';

  const { plan } = await (
    await operatorWorld({ controlPlanes: 1, nodes: { 'cp-1': { uuid } } }, { inside: machines })
  ).plan();

  expect(plan.findings.map(({ hint }) => hint).join()).toMatch(
    /has this node's MAC, but its UUID is .*, while the file says 4c4c4544/,
  );
});
