/** A changed network of a running node: tried, kept when the node is well with it, and taken back by the node when it is not. */
import { beforeAll, describe, expect, test } from 'vitest';
import { refuseDuringTry } from '../../../../src/lifecycle/core/step/send-config.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { probed } from '../../../support/probed.ts';

interface Wish {
  readonly talos?: string;
  readonly planes?: number;
  readonly workers?: number;
  readonly nameserver?: string;
  readonly gateway?: string;
  readonly patches?: readonly string[];
}

function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  const {
    talos = 'v1.13.9',
    planes = 3,
    workers = 0,
    nameserver = '1.1.1.1',
    gateway = '10.0.4.1',
    patches = [],
  } = wish;
  const node = (name: string, role: string, number: number): string =>
    `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.1${number}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
  const nodes = [
    ...Array.from({ length: planes }, (_, index) => node(`cp-${index + 1}`, 'controlplane', index + 11)),
    ...Array.from({ length: workers }, (_, index) => node(`w-${index + 1}`, 'worker', index + 21)),
  ];
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: ${talos}
kubernetes: v1.34.1
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: ${gateway}, nameservers: [${nameserver}], vip: 10.0.4.100 }
nodes:
${nodes.join('\n')}
patches: [${patches.join(', ')}]
accept: [{ rule: firewall-closes-port, reason: the trial is to decide }]
`;

  return operatorWorld({ text, path: 'cluster.yaml' }, options);
}

/** ApplyConfigurationRequest.Mode: what was sent to the nodes, dry runs included. */
const NO_REBOOT = 2;
const TRY = 4;

function doneSteps(on: OperatorWorld): readonly string[] {
  return on.events.flatMap((event) => (event.kind === 'step-done' ? [event.step ?? ''] : []));
}

async function isStored(on: OperatorWorld, node: string): Promise<boolean> {
  return on.simulation.view(node).machine.installation?.config === (await activeText(on, node));
}

describe.each(['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'])('Talos %s', (talos) => {
  test('a good change is tried on one node after another, and kept', async () => {
    const wish = { talos, planes: 1, workers: talos === 'v1.13.9' ? 1 : 0 };
    const before = await world(wish);
    await before.apply();
    const after = await world({ ...wish, nameserver: '9.9.9.9' }, { inside: before });
    const nodes = after.cluster.nodes.map(({ name }) => name);

    const { plan } = await after.plan();
    const result = await after.apply();

    expect(plan.steps.map(({ id, impact }) => `${id} ${impact}`)).toEqual(
      probed(
        nodes.map((name) => `change-network/${name} network`),
        ' none',
      ),
    );
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(doneSteps(after)).toEqual(probed(nodes.map((name) => `change-network/${name}`)));

    // A dry run, what runs stored once more, tried, kept.
    expect(after.applyModes).toEqual(nodes.flatMap(() => [TRY, NO_REBOOT, TRY, NO_REBOOT]));
    for (const name of nodes) expect(await isStored(after, name)).toBe(true);
  });
});

test('a wrong gateway is not tried beside the old one, on a cluster that has no record of what was applied', async () => {
  const before = await world({ planes: 1 });
  await before.apply();
  await before.forgetApplied();
  const after = await world({ planes: 1, gateway: '10.0.4.254' }, { inside: before, confirmed: ['interrupt:cp-1'] });

  expect(await after.apply()).toMatchObject({
    exit: 3,
    message: expect.stringContaining('reverted to its previous network'),
  });
});

test.each([
  [
    'time servers are addresses',
    '{ machine: { time: { servers: [10.0.4.5] } } }',
    { nameserver: '10.0.4.77' },
    'DNS query',
  ],
  ['time sync is off', '{ machine: { time: { disabled: true } } }', { gateway: '10.0.4.254' }, 'the gateway'],
])('a dead way out is not kept where %s', async (_, patch, change, why) => {
  const before = await world({ planes: 1, patches: [patch] });
  await before.apply();

  const after = await world(
    { planes: 1, patches: [patch], ...change },
    { inside: before, confirmed: ['interrupt:cp-1'] },
  );

  expect(await after.apply()).toMatchObject({ exit: 3, message: expect.stringContaining(why) });
});

test('a --prune that fails leaves what was found on the node as no drift', async () => {
  const found = await world({ planes: 1, patches: [BLOCK, open('50000-50001, 2379-2380, 6443'), SYSCTL] });
  await found.apply();
  await found.forgetApplied();
  const file = { planes: 1, patches: [BLOCK, SYSCTL] };

  const pruned = await (await world(file, { inside: found, confirmed: ['interrupt:cp-1'], prunes: true })).apply();
  const { plan } = await (await world(file, { inside: found })).plan();

  expect(pruned.exit).toBe(3);
  expect(plan.differences.map(({ wasFound }) => wasFound)).toEqual([true]);
});

const BLOCK = '{ apiVersion: v1alpha1, kind: NetworkDefaultActionConfig, ingress: block }';

function open(ports: string): string {
  return `{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: ichor, portSelector: { ports: [${ports}], protocol: tcp }, ingress: [{ subnet: 10.0.4.0/24 }] }`;
}

/** cp-1 has the VIP, and so its turn comes last. */
describe('a change that is wrong ends with the node on its old network, and no other node gets it', () => {
  const wrong: readonly (readonly [name: string, change: Wish, why: string])[] = [
    ['a gateway that is none', { gateway: '10.0.4.254' }, 'the gateway 10.0.4.254 to answer cp-2'],
    ['a resolver that does not answer', { nameserver: '10.0.4.77' }, '10.0.4.77 to answer a DNS query from cp-2'],
    ['a firewall without the port of Talos', { patches: [BLOCK, open('2379-2380, 6443')] }, 'cp-2 to'],
    ['a firewall without the ports of etcd', { patches: [BLOCK, open('50000-50001, 6443')] }, 'etcd on cp-2'],
    ['a firewall without the port of Kubernetes', { patches: [BLOCK, open('50000-50001, 2379-2380')] }, 'port 6443'],
  ];

  let before: OperatorWorld;
  beforeAll(async () => {
    before = await world({});
    await before.apply();
  });

  test.each(wrong)('%s', async (_, change, why) => {
    const running = await activeText(before, 'cp-2');
    const after = await world(change, { inside: before });

    const result = await after.apply();

    expect(result).toMatchObject({
      exit: 3,
      message: expect.stringContaining('cp-2 reverted to its previous network'),
    });
    expect(result.message).toContain(why);

    // What runs is stored once more before the first try; nothing is sent after one.
    expect(after.applyModes.filter((mode) => mode === TRY)).toHaveLength(2);
    expect(after.applyModes.at(-1)).toBe(TRY);
    expect(await activeText(after, 'cp-2')).toBe(running);
    expect(await isStored(after, 'cp-2')).toBe(true);
  });
});

describe('a run that is killed while a node tries its new network', () => {
  async function killed(): Promise<OperatorWorld> {
    const before = await world({});
    await before.apply();
    const stop = new AbortController();
    const first = await world(
      { nameserver: '9.9.9.9' },
      {
        inside: before,
        onEvent(event) {
          if (event.kind === 'step-progress' && event.message === 'accepted') stop.abort();
        },
      },
    );
    expect(await first.apply(stop.signal)).toMatchObject({ exit: 130 });
    expect(first.applyModes.at(-1)).toBe(TRY);

    return first;
  }

  test('the next one keeps it, and sends nothing else before', async () => {
    const first = await killed();
    const next = await world({ nameserver: '9.9.9.9', patches: [SYSCTL] }, { inside: first });

    const { plan } = await next.plan();
    const result = await next.apply();

    expect(plan.steps.filter(({ node }) => node === 'cp-2').map(({ id }) => id)).toEqual(['change-network/cp-2']);
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(next.applyModes[0]).toBe(NO_REBOOT);
    expect(await isStored(next, 'cp-2')).toBe(true);
  });

  test('the node goes back by itself, and the next one begins anew', async () => {
    const first = await killed();
    await first.clock.advance(4 * 60_000);
    const next = await world({ nameserver: '9.9.9.9' }, { inside: first });

    const result = await next.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
    expect(doneSteps(next)).toEqual(probed(['change-network/cp-2', 'change-network/cp-3', 'change-network/cp-1']));
  });
});

const SYSCTL = '{ machine: { sysctls: { vm.max_map_count: "262144" } } }';

test('what somebody else tries is waited for, and not kept; talosctl is kept away meanwhile', async () => {
  const before = await world({ planes: 1 });
  await before.apply();
  const running = await activeText(before, 'cp-1');
  const tried = running.replace(/^machine:\n/m, '$&    sysctls: { kernel.panic: "7" }\n');
  await before.ask('cp-1', (session) =>
    session.applyConfiguration({ config: tried, mode: 'try', tryTimeoutMs: 60_000 }),
  );
  const after = await world({ planes: 1, patches: [SYSCTL] }, { inside: before });
  const { signal } = new AbortController();

  await expect(
    before.ask('cp-1', (session) => refuseDuringTry({ name: 'cp-1', session, options: { signal } })),
  ).rejects.toMatchObject({ code: 'refused' });

  const result = await after.apply();

  expect(tried).not.toBe(running);
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(await activeText(after, 'cp-1')).toContain('262144');
  expect(await activeText(after, 'cp-1')).not.toContain('kernel.panic');
});
