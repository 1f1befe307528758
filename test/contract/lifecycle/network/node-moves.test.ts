/** Running nodes whose address in the file has changed: by itself nothing moves; a node that was named moves, and everybody knows it at its new address. */
import { beforeAll, describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { outcomeOf } from '../../../../src/lifecycle/core/index.ts';
import type { MachineView } from '../../../../src/sim/machine/view.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld, type WorldMachines } from '../../../support/saved-world.ts';
import { probed } from '../../../support/probed.ts';

interface Wish {
  readonly talos?: string;
  readonly planes?: number;
  readonly limits?: string;
  readonly workers?: number;
  /** By node, instead of 10.0.4.111 and up. */
  readonly at?: Readonly<Record<string, string>>;
  readonly endpoint?: string;
  readonly network?: string;
  readonly nameserver?: string;
  /** The nodes that get a setting which only a boot applies. */
  readonly withEnv?: readonly string[];
  /** By their names of before. */
  readonly names?: Readonly<Record<string, string>>;
}

const ENV = '{ machine: { env: { GODEBUG: x } } }';
const HERE = 'subnet: 10.0.4.0/24, gateway: 10.0.4.1, vip: 10.0.4.100';
const THERE = 'subnet: 10.0.5.0/24, gateway: 10.0.5.1, vip: 10.0.5.100';

function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  const {
    talos = 'v1.13.9',
    planes = 3,
    limits = '{}',
    workers = 1,
    at = {},
    endpoint = '10.0.4.100',
    network = HERE,
    nameserver = '1.1.1.1',
    names = {},
    withEnv = [],
  } = wish;
  const node = (name: string, role: string, number: number): string =>
    `  ${names[name] ?? name}: { role: ${role}, platform: metal, address: ${at[name] ?? `10.0.4.1${number}`}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } }, patches: [${withEnv.includes(name) ? ENV : ''}] }`;
  const nodes = [
    ...Array.from({ length: planes }, (_, index) => node(`cp-${index + 1}`, 'controlplane', index + 11)),
    ...Array.from({ length: workers }, (_, index) => node(`w-${index + 1}`, 'worker', index + 21)),
  ];
  const text = `
ichor: 1
name: home
endpoint: https://${endpoint}:6443
talos: ${talos}
kubernetes: v1.34.1
secrets: secrets.yaml
limits: ${limits}
network: { ${network}, nameservers: [${nameserver}] }
nodes:
${nodes.join('\n')}
`;

  return operatorWorld(
    { text, path: 'cluster.yaml' },
    // Both networks are there, and routed to each other.
    { machine: (made) => ({ ...made, networks: [{ subnet: '10.0.5.0/24', gateway: '10.0.5.1' }] }), ...options },
  );
}

/** Where etcd and Kubernetes look for the machine, and in which boot it is. */
function placeOf({ member, node, machine }: MachineView): readonly unknown[] {
  return [member?.peerUrl, member?.clientUrl, node?.addresses, machine.boots];
}

function placesOf({ simulation }: OperatorWorld): readonly (readonly unknown[])[] {
  return simulation.views().map(placeOf);
}

describe('nodes of a running cluster get another address', () => {
  let before: OperatorWorld;
  beforeAll(async () => {
    before = await world({});
    await before.apply();
  });

  test('when they are named, one after another, and are known there to etcd and Kubernetes', async () => {
    const at = { 'cp-2': '10.0.4.150', 'w-1': '10.0.4.151' };
    const boots = before.simulation.views().map(({ machine }) => machine.boots);
    const unnamed = await world({ at }, { inside: before });
    const named = await world({ at }, { inside: before, confirmed: ['move:cp-2', 'move:w-1'] });

    const refused = await unnamed.apply();
    const { plan } = await named.plan();
    const result = await named.apply();

    expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm move:cp-2,move:w-1') });
    expect(unnamed.applyModes).toEqual([]);
    expect(plan.steps.map(({ id, impact }) => `${id} ${impact}`)).toEqual(
      probed(['move-node/cp-2 reboot', 'move-node/w-1 reboot'], ' none'),
    );
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });

    const [, second, , worker] = placesOf(named);
    expect(second).toEqual(['https://10.0.4.150:2380', 'https://10.0.4.150:2379', ['10.0.4.150'], (boots[1] ?? 0) + 1]);
    expect(worker?.slice(2)).toEqual([['10.0.4.151'], (boots[3] ?? 0) + 1]);
  });

  test('all of them in another subnet, with another VIP and endpoint, while both networks are routed', async () => {
    const names = ['cp-1', 'cp-2', 'cp-3', 'w-1'];
    const at = Object.fromEntries(names.map((name, index) => [name, `10.0.5.${index + 11}`]));
    const hints = ['10.0.4.111'];
    const moved = await world(
      { at, network: THERE, endpoint: '10.0.5.100' },
      { inside: before, confirmed: names.map((name) => `move:${name}`), hints },
    );

    const result = await moved.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(moved.simulation.views().map(({ node }) => node?.addresses)).toEqual(
      names.map((_, index) => [`10.0.5.${index + 11}`]),
    );
    expect(moved.simulation.views().flatMap(({ member }) => member?.peerUrl ?? [])).toEqual([
      'https://10.0.5.11:2380',
      'https://10.0.5.12:2380',
      'https://10.0.5.13:2380',
    ]);
  });
});

describe('a setting that needs a reboot', () => {
  const running = once(async () => {
    const first = await world({});
    await first.apply();
    return saveWorld(first);
  });
  const at = { 'cp-2': '10.0.4.150', 'w-1': '10.0.4.151' };
  const confirmed = ['move:cp-2', 'move:w-1', 'rename:attic', 'reboot:cp-2', 'reboot:w-1', 'reboot:attic'];
  const bootsOf = ({ simulation }: OperatorWorld): readonly number[] =>
    simulation.views().map(({ machine }) => machine.boots);

  test('shares the reboot of a move or a rename', async () => {
    const wish = { at, names: { 'cp-3': 'attic' }, withEnv: ['cp-2', 'cp-3', 'w-1'] };
    const run = await world(wish, { inside: (await running())(), confirmed });
    const before = bootsOf(run);

    const { plan } = await run.plan();
    const result = await run.apply();

    expect(plan.steps.flatMap((step) => outcomeOf(step).settings ?? [])).toHaveLength(3);
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(bootsOf(run).map((boots, index) => boots - (before[index] ?? 0))).toEqual([0, 1, 1, 1]);
  });
});

test('a control plane that goes from a fixed address to DHCP moves like any other', async () => {
  const before = await world({ workers: 0 });
  await before.apply();
  const wish = { workers: 0, at: { 'cp-2': 'dhcp' } };
  const { boots } = before.simulation.view('cp-2').machine;

  const refused = await (await world(wish, { inside: before })).apply();
  const result = await (await world(wish, { inside: before, confirmed: ['move:cp-2'] })).apply();

  const [leased] = before.simulation.view('cp-2').node?.addresses ?? [];
  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm move:cp-2') });
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(leased).not.toBe('10.0.4.112');
  expect(placesOf(before)[1]).toEqual([`https://${leased}:2380`, `https://${leased}:2379`, [leased], boots + 1]);
});

test.each(['v1.11.6', 'v1.13.9', 'v1.14.1'])(
  'on Talos %s no node is sent to a new endpoint before that exists',
  async (talos) => {
    const before = await world({ talos, planes: 1 });
    await before.apply();
    const wish = { talos, planes: 1, endpoint: '10.0.4.99', network: HERE.replace('10.0.4.100', '10.0.4.99') };
    const unnamed = await world(wish, { inside: before });

    const waiting = await unnamed.apply();
    const configs = await Promise.all(['cp-1', 'w-1'].map((name) => activeText(before, name)));
    const result = await (await world(wish, { inside: before, confirmed: ['interrupt:cp-1'] })).apply();

    expect(waiting).toMatchObject({ exit: 4, outcomes: [] });
    expect(waiting.plan?.findings.map(({ rule }) => rule)).not.toContain('issuer-changes');
    expect(JSON.stringify(waiting.plan?.differences)).toContain('applied once a control plane has the VIP 10.0.4.99');

    for (const config of configs) expect(config).not.toContain('https://10.0.4.99');
    expect(configs[0]).toContain('- 10.0.4.100');
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  },
);

test('the VIP stays while the control plane that is to be the endpoint has not moved', async () => {
  const before = await world({ planes: 2, workers: 0 });
  await before.apply();
  const wish = {
    planes: 2,
    workers: 0,
    at: { 'cp-1': '10.0.4.105' },
    endpoint: '10.0.4.105',
    network: HERE.replace(', vip: 10.0.4.100', ''),
  };

  const refused = await (await world(wish, { inside: before })).apply();

  expect(refused.exit).toBe(4);
  expect(await activeText(before, 'cp-2')).toMatch(/endpoint: https:..10.0.4.100[^]*Layer2VIPConfig/);
});

describe('a run that moves a worker is killed', () => {
  let saved: () => WorldMachines;
  beforeAll(async () => {
    const before = await world({ planes: 1 });
    await before.apply();
    saved = saveWorld(before);
  });

  const at = { 'w-1': '10.0.4.151' };

  /** After so many calls that change the node. */
  async function killed(calls: number, wish: Wish = {}): Promise<OperatorWorld> {
    const stop = new AbortController();
    let accepted = 0;
    const run = await world(
      { planes: 1, at, ...wish },
      {
        inside: saved(),
        confirmed: ['move:w-1'],
        onEvent(event) {
          if (event.kind === 'step-progress' && event.message === 'accepted') accepted += 1;
          if (accepted === calls) stop.abort();
        },
      },
    );
    expect(await run.apply(stop.signal)).toMatchObject({ exit: 130 });

    return run;
  }

  test.each([
    ['tries its new address', 1],
    ['has kept its new address and not rebooted', 2],
  ])('while it %s: the next run ends the move, and then changes what the file says since', async (_, calls) => {
    const next = await world({ planes: 1, at, nameserver: '9.9.9.9' }, { inside: await killed(calls) });

    const { plan } = await next.plan();
    const result = await next.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(next.simulation.view('w-1').node?.addresses).toEqual(['10.0.4.151']);
    expect(plan.steps.flatMap(({ id, node }) => (node === 'w-1' ? id : []))).toEqual(['move-node/w-1']);
    expect(plan.differences.filter(({ node }) => node === 'w-1')).toMatchObject([
      {
        why: 'an earlier run began to change the network of w-1, and that change must finish first',
      },
    ]);
  });

  test('before its reboot, and the way back fails: it still reboots for the address that it has kept', async () => {
    const first = await killed(2);
    const { boots } = first.simulation.view('w-1').machine;
    const network = HERE.replace('gateway: 10.0.4.1,', 'gateway: 10.0.4.254,');
    const back = await (await world({ planes: 1, network }, { inside: first, confirmed: ['move:w-1'] })).apply();

    const result = await (await world({ planes: 1, at }, { inside: first })).apply();

    expect(back.exit).toBe(3);
    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(first.simulation.view('w-1').machine.boots).toBe(boots + 1);
  });

  test('while it tries a wrong gateway too: it goes back, and moves with the right one', async () => {
    const wrong = HERE.replace('gateway: 10.0.4.1,', 'gateway: 10.0.4.254,');
    const next = await world(
      { planes: 1, at },
      { inside: await killed(1, { network: wrong }), confirmed: ['move:w-1'] },
    );

    const result = await next.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(next.simulation.view('w-1').node?.addresses).toEqual(['10.0.4.151']);
  });
});

test('a node gets another name when that is asked for: another Node with the labels and taints of the first one, and one member of etcd', async () => {
  const before = await world({ workers: 0 });
  await before.apply();
  await before.withKubernetes(({ objects }) =>
    objects.merge(
      { apiVersion: 'v1', plural: 'nodes', name: 'cp-2' },
      { metadata: { labels: { rack: 'a7' } }, spec: { taints: [{ key: 'slow', effect: 'PreferNoSchedule' }] } },
    ),
  );
  const plain = await world({ workers: 0, names: { 'cp-2': 'east' } }, { inside: before, confirmed: ['move:east'] });
  const asked = await world({ workers: 0, names: { 'cp-2': 'east' } }, { inside: before, confirmed: ['rename:east'] });

  const { plan } = await plain.plan();
  const result = await asked.apply();
  const nodes = await asked.kubernetesNodes();

  expect(plan.steps).toEqual([]);
  expect(plan.differences.map(({ why }) => why).join()).toContain('--confirm rename:east');
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(nodes.map(({ name }) => name)).toEqual(['cp-1', 'cp-3', 'east']);
  expect(nodes[2]).toMatchObject({ labels: { rack: 'a7' }, unschedulable: false });
  expect(nodes[2]?.taints.map(({ key }) => key)).toContain('slow');

  const members = asked.simulation.view('cp-2').cluster?.etcd.members.map(({ name }) => name);
  expect(members?.toSorted()).toEqual(['cp-1', 'cp-3', 'east']);
});

test('a node that gets another name and another address at once keeps nothing of the old ones', async () => {
  const before = await world({ planes: 1, nameserver: '1.1.1.1, 1.0.0.1' });
  await before.apply();
  const wish = { planes: 1, names: { 'w-1': 'east' }, at: { 'w-1': '10.0.4.150' } };
  const after = await world(wish, { inside: before, confirmed: ['rename:east', 'move:east', 'interrupt:cp-1'] });

  const result = await after.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(after.simulation.view('w-1').network.addresses.map(({ ip }) => ip)).toEqual(['10.0.4.150']);
});

test('a run is killed after it has rebooted a node with another name, and the file has the old name again: the node gets that back', async () => {
  const before = await world({ planes: 1 });
  await before.apply();
  const stop = new AbortController();
  const killed = await world(
    { planes: 1, names: { 'w-1': 'east' } },
    {
      inside: before,
      confirmed: ['rename:east'],
      onEvent(event) {
        if (event.kind === 'step-progress' && event.message === 'accepted') stop.abort();
      },
    },
  );
  expect(await killed.apply(stop.signal)).toMatchObject({ exit: 130 });

  await before.clock.advance(10 * 60_000);
  const both = await before.kubernetesNodes();
  const plain = await world({ planes: 1 }, { inside: before });
  const asked = await world({ planes: 1 }, { inside: before, confirmed: ['rename:w-1'] });

  const hour = (hours: number): string => new Date(before.clock.now() + hours * 3_600_000).toISOString().slice(11, 16);
  const limits = `{ windows: [{ hours: "${hour(5)}-${hour(8)}", timezone: UTC }] }`;

  const { plan } = await plain.plan();
  const early = await (await world({ planes: 1, limits }, { inside: before, confirmed: ['rename:w-1'] })).apply();
  const result = await asked.apply();

  expect(early).toMatchObject({ exit: 2, message: expect.stringContaining('maintenance window') });
  expect(both.map(({ name }) => name)).toEqual(['cp-1', 'east', 'w-1']);
  expect(plan).toMatchObject({
    steps: [{ id: 'probe-pods/after' }],
    differences: [{ node: 'w-1', why: expect.stringContaining('Kubernetes knows this node as east') }],
    findings: [],
  });
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await asked.kubernetesNodes()).toMatchObject([{ name: 'cp-1' }, { name: 'w-1', unschedulable: false }]);
});

test('two running nodes whose names were swapped in the file are not taken for each other: nothing happens to either, and the way is said', async () => {
  const before = await world({ planes: 1, workers: 2 });
  await before.apply();
  const names = { 'w-1': 'w-2', 'w-2': 'w-1' };
  const confirmed = ['rename:w-1', 'rename:w-2'];
  const swapped = await world({ planes: 1, workers: 2, names }, { inside: before, confirmed });
  const changes = swapped.changes();

  const result = await swapped.apply();
  const { plan } = await swapped.plan();

  expect(result.exit).toBe(4);
  expect(plan.steps).toEqual([]);
  expect(plan.findings.filter(({ severity }) => severity === 'error')).toMatchObject([
    {
      node: 'w-2',
      message:
        'the machine at 10.0.4.121 is w-2 in the cluster file, but runs as w-1; another machine has the name w-2',
      hint: expect.stringContaining('give one of the two an unused name'),
    },
    { node: 'w-1' },
  ]);
  expect(swapped.changes()).toEqual(changes);

  const free = await world(
    { planes: 1, workers: 2, names: { 'w-1': 'spare' } },
    { inside: before, confirmed: ['rename:spare'] },
  );
  const half = await world(
    { planes: 1, workers: 2, names: { 'w-1': 'spare', 'w-2': 'w-1' } },
    { inside: before, confirmed },
  );
  const whole = await world({ planes: 1, workers: 2, names }, { inside: before, confirmed });
  for (const step of [free, half, whole]) expect(await step.apply()).toMatchObject({ exit: 0 });
  expect(whole.simulation.views().map(({ node }) => node?.name)).toEqual(['cp-1', 'w-2', 'w-1']);
});

test('a rename is killed before its reboot: a plain reboot is refused, and the old name in the file takes it back', async () => {
  const before = await world({ planes: 1 });
  await before.apply();
  const stop = new AbortController();
  const killed = await world(
    { planes: 1, names: { 'w-1': 'east' } },
    {
      inside: before,
      confirmed: ['rename:east'],
      onEvent(event) {
        if (event.kind === 'step-progress' && event.message.includes('has stored its new config')) stop.abort();
      },
    },
  );
  expect(await killed.apply(stop.signal)).toMatchObject({ exit: 130 });

  const reboot = await killed.work({ verb: 'reboot', node: 'east' });
  const { plan } = await (await world({ planes: 1 }, { inside: before })).plan();

  expect(reboot).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm rename:east') });
  expect(plan.steps.map(({ id }) => id)).toEqual(['unstage-config/w-1', 'probe-pods/after']);
});

test('a rename is killed after its reboot and taken back: the old Node does not hold another worker', async () => {
  const cluster = { planes: 1, workers: 2 };
  const before = await world(cluster);
  await before.apply();
  const stop = new AbortController();
  const killed = await world(
    { ...cluster, names: { 'w-2': 'east' } },
    {
      inside: before,
      confirmed: ['rename:east'],
      onEvent(event) {
        if (event.kind === 'step-progress' && event.message === 'accepted') stop.abort();
      },
    },
  );
  await killed.apply(stop.signal);
  await before.clock.advance(10 * 60_000);

  const result = await (await world(cluster, { inside: before })).work({ verb: 'reboot', node: 'w-1' });

  expect(result, result.message).toMatchObject({ exit: 0 });
});
