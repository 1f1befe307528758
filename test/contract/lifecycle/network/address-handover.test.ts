/** Control planes change their addresses without losing etcd: one at a time, or all together in a move to another place. */
import { beforeAll, describe, expect, test } from 'vitest';
import { hasQuorum, peerUrlsOf } from '../../../../src/sim/cluster/etcd.ts';
import { activeText, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { acceptingToken, homeLab, type HomeLab } from '../../../support/home-lab.ts';
import { saveWorld, type WorldMachines } from '../../../support/saved-world.ts';

const CONVERGED = { exit: 0, plan: { steps: [], differences: [] } };
const NEW = '192.168.7';
const hints = ['10.0.4.11', '10.0.4.12', '10.0.4.13'];
const WITH_STORAGE = {
  patches: [
    { apiVersion: 'v1alpha1', kind: 'DummyLinkConfig', name: 'storage', addresses: [{ address: '10.0.3.5/24' }] },
  ],
};
const OFFLINE = { hints, confirmed: ['move:home/offline'] };

let saved: () => WorldMachines;
beforeAll(async () => {
  saved = saveWorld(await running({}));
});

async function running(lab: HomeLab): Promise<OperatorWorld> {
  const world = await homeLab(lab);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

function peerUrls({ simulation }: OperatorWorld): readonly string[] {
  return simulation.views().flatMap(({ member }) => (member === undefined ? [] : peerUrlsOf(member)));
}

function expectNodePortsAtOwnAddresses({ simulation }: OperatorWorld): void {
  const nodes = Object.values(simulation.view('cp-1').cluster?.kubernetes.nodes ?? {});
  expect(nodes).not.toHaveLength(0);
  for (const { name, addresses, proxyAddresses = addresses } of nodes) expect(proxyAddresses, name).toEqual(addresses);
}

/** Stops a run after so many accepted calls. */
async function interrupted(calls: number, lab: HomeLab, options: WorldOptions): Promise<OperatorWorld> {
  const stop = new AbortController();
  let accepted = 0;
  const world = await homeLab(lab, {
    ...options,
    inside: options.inside ?? saved(),
    onEvent(event) {
      if (event.kind === 'step-progress' && event.message === 'accepted') accepted += 1;
      if (accepted === calls) stop.abort();
    },
  });
  expect(await world.apply(stop.signal)).toMatchObject({ exit: 130 });

  return world;
}

async function carry({ simulation, clock }: OperatorWorld): Promise<void> {
  for (const name of simulation.names) {
    const ip = `${NEW}.${name.startsWith('cp') ? 1 : 2}${name.at(-1)}`;
    simulation.fault(name, { kind: 'moved', subnet: `${NEW}.0/24`, gateway: `${NEW}.1`, ip });
    simulation.power(name, 'on');
  }
  await clock.advance(1_000);
}

async function expectArrival(lab: HomeLab, inside: OperatorWorld): Promise<void> {
  expect(inside.simulation.views().filter(({ run }) => run !== undefined)).toHaveLength(0);
  const repeated = await (await homeLab({ ...lab, net: NEW }, { inside, ...OFFLINE })).apply();
  expect(repeated).toMatchObject({ exit: 4, message: expect.stringContaining('no node of home answers') });

  await carry(inside);
  const result = await (await homeLab({ ...lab, net: NEW }, { inside, hints })).apply();

  expect(result, result.message).toMatchObject(CONVERGED);
  expect(result.outcomes.map(({ step }) => step.id)).toEqual(
    expect.arrayContaining(['finish-move/cp-1', 'probe-pods/after']),
  );
  expect(peerUrls(inside)).toEqual([11, 12, 13].slice(0, lab.planes).map((id) => `https://${NEW}.${id}:2380`));
  expect(JSON.stringify(inside.simulation.views().map(({ network }) => network))).not.toContain('10.0.4.');
  expect(inside.births()).toBe(1);
  expectNodePortsAtOwnAddresses(inside);
}

describe('a control plane gets a new address', () => {
  const moved = { nodes: { 'cp-3': { address: '10.0.4.33' } } };
  const confirmed = ['move:cp-3'];

  test.each([1, 2, 3])('after a run that was stopped at call %i', async (calls) => {
    const inside = await interrupted(calls, moved, { confirmed });
    const { plan } = await (await homeLab(moved, { inside })).plan();
    expect(plan.findings.map(({ rule }) => rule)).not.toContain('other-node-address');

    const result = await (await homeLab(moved, { inside, confirmed })).apply();

    expect(result, result.message).toMatchObject(CONVERGED);
    expect(peerUrls(inside).slice(2)).toEqual(['https://10.0.4.33:2380']);
    expect(await activeText(inside, 'cp-3')).not.toMatch(/10\.0\.4\.13|ichor-move/);
    expectNodePortsAtOwnAddresses(inside);
  });

  test.each([1, 2])('beside a lower address, after a run that was stopped at call %i', async (calls) => {
    const lab = { nodes: { 'cp-3': { ...WITH_STORAGE, address: '10.0.4.33' } } };
    const before = await running({ nodes: { 'cp-3': WITH_STORAGE } });
    const inside = await interrupted(calls, lab, { confirmed, inside: before });

    const result = await (await homeLab(lab, { inside, confirmed })).apply();

    expect(result, result.message).toMatchObject(CONVERGED);
    expect(peerUrls(inside).slice(2)).toEqual(['https://10.0.4.33:2380']);
  });

  test.each([
    ['from DHCP', { nodes: { 'cp-3': { address: { reserved: '10.0.4.13' } } } }],
    ['on Talos 1.11', { talos: 'v1.11.6', nodes: { 'cp-3': {} } }],
    ['with its old one in META', { nodes: { 'cp-3': { image: { staticAddress: true } } } }],
  ])('%s', async (_, lab) => {
    const inside = await running(lab);
    const nodes = { 'cp-3': { ...lab.nodes['cp-3'], address: '10.0.4.33' } };

    const result = await (await homeLab({ ...lab, nodes }, { inside, confirmed })).apply();

    expect(result, result.message).toMatchObject(CONVERGED);
    expect(peerUrls(inside).slice(2)).toEqual(['https://10.0.4.33:2380']);
  });

  test('in a network that does not exist here: it rolls back, and stays in etcd', async () => {
    const world = await homeLab({ net: NEW }, { inside: saved(), hints, confirmed });

    const result = await world.apply();

    expect(result).toMatchObject({ exit: 3, hint: expect.stringContaining('next boot') });
    expect(peerUrls(world)).toEqual(hints.map((ip) => `https://${ip}:2380`));
  });
});

describe('a cluster moves house', () => {
  const pinned = (net: string) => [{ cluster: { etcd: { advertisedSubnets: [`${net}.0/24`] } } }];

  test.each<[string, (net: string) => HomeLab]>([
    ['one node with its address in META', () => ({ planes: 1, nodes: { 'cp-1': { image: { staticAddress: true } } } })],
    ['a lower address on another link', () => ({ nodes: { 'cp-2': WITH_STORAGE } })],
    ['three control planes and a worker', () => ({ talos: 'v1.14.1', workers: 1 })],
    [
      "a reserved address, and etcd's subnet in a patch",
      (net) => ({ talos: 'v1.11.6', patches: pinned(net), nodes: { 'cp-2': { address: { reserved: `${net}.12` } } } }),
    ],
  ])('with %s', async (_, labIn) => {
    const inside = await running(labIn('10.0.4'));

    const result = await (await homeLab({ ...labIn(NEW), net: NEW }, { inside, ...OFFLINE })).apply();

    expect(result, result.message).toMatchObject({ exit: 0, saved: [{ what: 'etcd backup' }] });
    await expectArrival(labIn(NEW), inside);
    expect(acceptingToken(inside, inside.cluster.endpoint.url)).toContain('cp-1');
  });

  test.each([1, 2, 6])('after a run that was stopped at call %i', async (calls) => {
    const inside = await interrupted(calls, { net: NEW }, OFFLINE);

    const result = await (await homeLab({ net: NEW }, { inside, ...OFFLINE })).apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    await expectArrival({}, inside);
  });

  test('a prepared node is not rebooted, and the old file cancels its move', async () => {
    const inside = await interrupted(4, { net: NEW }, OFFLINE);
    await inside.clock.advance(120_000);
    const plain = await homeLab({ net: NEW }, { inside, hints, confirmed: ['move:cp-1'] });
    const old = await homeLab({}, { inside });

    expect(JSON.stringify(await old.status())).toContain('the move of cp-1 has not finished');
    expect(await plain.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('move:home/offline') });
    expect(await plain.work({ verb: 'reboot', node: 'cp-1' })).toMatchObject({ exit: 4, outcomes: [] });

    const reset = { verb: 'reset', node: 'cp-1', what: ['EPHEMERAL'], graceful: true, off: false } as const;
    expect((await plain.work(reset)).message).toContain('the network of another location');
    expect(await old.apply()).toMatchObject(CONVERGED);
    expect(await old.work({ verb: 'reboot', node: 'cp-1' })).toMatchObject({ exit: 0 });
    expect(peerUrls(old)).toEqual(hints.map((ip) => `https://${ip}:2380`));
  });

  test.each([
    ['a node is off', {}, ['cp-2'], /cp-2/],
    ['a control plane has no known address', { 'cp-2': { address: 'dhcp' } }, [], /no address for cp-2/],
  ])('nothing is changed if %s', async (_, nodes, off, why) => {
    const world = await homeLab({ net: NEW, nodes }, { inside: saved(), ...OFFLINE });
    for (const name of off) world.simulation.power(name, 'off');

    expect(await world.apply()).toMatchObject({ exit: 4, outcomes: [], message: expect.stringMatching(why) });
  });

  test.each([
    ['advertisedSubnets', 'move:home/offline'],
    ['listenSubnets', 'move:cp-1'],
  ])('the old subnet in %s stops %s', async (key, consent) => {
    const patches = [{ cluster: { etcd: { [key]: ['10.0.4.0/24'] } } }];
    const world = await homeLab({ net: NEW, patches }, { inside: saved(), hints, confirmed: [consent] });

    expect(await world.apply()).toMatchObject({ exit: 4, outcomes: [], message: expect.stringContaining(key) });
  });

  test('a resumed run stops for a node that went off before it was prepared', async () => {
    const inside = await interrupted(4, { net: NEW }, OFFLINE);
    inside.simulation.power('cp-3', 'off');
    await inside.clock.advance(120_000);

    const result = await (await homeLab({ net: NEW }, { inside, ...OFFLINE })).apply();

    expect(result).toMatchObject({ exit: 4, outcomes: [], message: expect.stringContaining('cp-3 does not answer') });
  });

  test('the old file cancels the new address in META too', async () => {
    const lab = { planes: 1, nodes: { 'cp-1': { image: { staticAddress: true } } } };
    const inside = await interrupted(3, { ...lab, net: NEW }, { ...OFFLINE, inside: await running(lab) });
    const meta = (): string => JSON.stringify(inside.simulation.view('cp-1').machine.meta);
    expect(meta()).toContain(NEW);

    const { outcomes } = await (await homeLab(lab, { inside })).apply();

    expect(outcomes.map(({ step }) => step.kind)).not.toContain('write-meta');
    expect(meta()).not.toContain(NEW);
  });

  test('without the preparation, etcd has no quorum at the new place', async () => {
    const world = await homeLab({}, { inside: saved() });
    for (const name of world.simulation.names) {
      const config = (await activeText(world, name)).replaceAll('10.0.4', NEW);
      await world.ask(name, (session) => session.applyConfiguration({ config, mode: 'staged' }));
      world.simulation.power(name, 'off');
    }

    await carry(world);
    await world.clock.advance(600_000);

    const { cluster, run } = world.simulation.view('cp-1');
    expect([run?.etcd, cluster && hasQuorum(cluster.etcd)]).toEqual(['running', false]);
  });
});
