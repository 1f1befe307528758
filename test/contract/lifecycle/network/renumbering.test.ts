/** A running cluster whose file was given other addresses: recognised over the real Talos API client, and left alone until its nodes are named. */
import { beforeAll, describe, expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import type { Shape } from '../../../support/cluster-shape.ts';
import { discover } from '../../../../src/observe/discovery/discover.ts';
import type { PortProbe } from '../../../../src/observe/discovery/tcp-probe.ts';
import { createInProcessNetwork } from '../../../../src/sim/transports/in-process.ts';
import { machineAt } from '../../../../src/sim/transports/reach.ts';
import { createInProcessConnector } from '../../../../src/talos-api/in-process.ts';

const SIZE = { controlPlanes: 3, workers: 1 } as const;

/** Up at its first addresses. No test changes it. */
let running: OperatorWorld;

beforeAll(async () => {
  running = await operatorWorld(SIZE);
  await running.apply();
});

function moved(more: Partial<Shape> & WorldOptions): Promise<OperatorWorld> {
  const nodes = Object.fromEntries(
    ['cp-1', 'cp-2', 'cp-3', 'w-1'].map((name, index) => [name, { address: `10.0.5.${101 + index}` }]),
  );
  return operatorWorld(
    { ...SIZE, nodes, network: { subnet: '10.0.5.0/24', gateway: '10.0.5.1', vip: '10.0.5.100' }, ...more },
    { inside: running, ...more },
  );
}

function changesOf(simulated: OperatorWorld): readonly (readonly [string, number])[] {
  return [...simulated.simulation.faults.calls].filter(([call]) => /Apply|Bootstrap|Reboot|Reset|Upgrade/.test(call));
}

describe('a renumbered file', () => {
  test('is no new cluster: one machine at an old address tells of the others, what has to follow is listed, nothing is done before a node is named', async () => {
    const before = changesOf(running);
    const simulated = await moved({ hints: ['10.0.4.102'] });

    const { plan, observation } = await simulated.plan();
    const result = await simulated.apply();

    expect(observation.nodes.map(({ reached }) => ('address' in reached ? reached.address : reached.kind))).toEqual([
      '10.0.4.101',
      '10.0.4.102',
      '10.0.4.103',
      '10.0.4.104',
    ]);
    expect(plan.steps).toEqual([]);
    expect(plan.findings.filter(({ rule }) => rule === 'renumbered').map(({ message }) => message)).toEqual(
      ['cp-1', 'cp-2', 'cp-3', 'w-1'].map(
        (name, index) =>
          `${name} runs in this cluster at 10.0.4.${101 + index}, but the file specifies 10.0.5.${101 + index}`,
      ),
    );

    const outside = plan.findings.filter(({ rule }) => rule === 'move-outside').map(({ message }) => message);
    for (const part of [
      'the old network and 10.0.5.0/24 must be routed to each other',
      'make sure that no DHCP server hands out 10.0.5.101, 10.0.5.102, 10.0.5.103, 10.0.5.104',
      'the VIP 10.0.4.100 will be replaced by 10.0.5.100 once the last control plane releases it',
      'Run `ichor talosconfig` to update them',
    ])
      expect(outside.join('\n')).toContain(part);

    expect(result.hint).toContain('--confirm move:cp-1,move:cp-2,move:cp-3,move:w-1');
    expect(result.exit).toBe(4);
    expect(changesOf(running)).toEqual(before);
    expect(simulated.births()).toBe(1);
  });

  test('of which only one machine is seen finds the others where Kubernetes knows them', async () => {
    const simulated = await moved({ at: new Map([['cp-1', '10.0.4.101']]) });

    const { plan } = await simulated.plan();

    expect(plan.steps).toEqual([]);
    expect(
      plan.findings.filter(({ severity }) => severity === 'error').map(({ rule, node }) => `${rule} ${node}`),
    ).toEqual(['renumbered cp-1', 'renumbered cp-2', 'renumbered cp-3', 'renumbered w-1']);
  });

  test('bars a node that answers at neither address', async () => {
    const inside = saveWorld(running)();
    inside.simulation.power('w-1', 'off');

    const { plan } = await (await moved({ inside, hints: ['10.0.4.102'] })).plan();

    expect(plan.steps).toEqual([]);
    expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'renumbering-unseen', node: 'w-1' }));
  });

  test('one node whose address in the file is not the one it runs at stops the plan for it', async () => {
    const nodes = { 'w-1': { address: '10.0.4.150' } };
    const simulated = await operatorWorld({ ...SIZE, nodes }, { inside: running });

    const result = await simulated.apply();

    expect(result).toMatchObject({
      exit: 4,
      message: expect.stringContaining('w-1 runs in this cluster at 10.0.4.104'),
    });
    expect(result.plan?.steps).toEqual([]);
  });

  test('a VIP is no address of a node: a machine that is found at both is kept at its own', async () => {
    const dhcp = Object.fromEntries(['cp-1', 'cp-2', 'cp-3'].map((name) => [name, { address: 'dhcp' }]));
    const simulated = await operatorWorld({ ...SIZE, nodes: dhcp, network: { vip: '10.0.4.99' } }, { inside: running });

    const { observation } = await simulated.plan();

    expect(observation.nodes.map(({ reached }) => ('address' in reached ? reached.address : reached.kind))).toEqual([
      '10.0.4.101',
      '10.0.4.102',
      '10.0.4.103',
      '10.0.4.104',
    ]);
  });
});

test('discover tells the VIP from the address of the machine that has it, wherever it sorts', async () => {
  const { clock, cluster, simulation, credentials } = running;
  const connector = createInProcessConnector({ clock, network: createInProcessNetwork(simulation) });
  const probe: PortProbe = { look: async (host) => (machineAt(simulation, host) === undefined ? 'filtered' : 'open') };

  const { vip: _, ...network } = cluster.network;
  const found = await clock.run(
    discover(
      { connector, credentials, probe, subnet: '10.0.4.96/28', cluster: { ...cluster, network } },
      new AbortController().signal,
    ),
  );

  expect(found.map((machine) => [machine.address, 'isShared' in machine && machine.isShared === true])).toEqual([
    ['10.0.4.100', true],
    ['10.0.4.101', false],
    ['10.0.4.102', false],
    ['10.0.4.103', false],
    ['10.0.4.104', false],
  ]);
});
