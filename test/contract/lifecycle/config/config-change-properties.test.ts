/**
 * Random changes of a running cluster's file, with calls that fail and runs that are killed: never more than one control plane or worker is
 * down, etcd always has its majority, and the last run applies everything. `npm run test:faults` tries thousands of them.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hasQuorum } from '../../../../src/sim/cluster/etcd.ts';
import type { MachineView } from '../../../../src/sim/machine/view.ts';
import { assertSchedules } from '../../../support/fault-schedules.ts';
import { interruptions, runInterrupted, type Interruption } from '../../../support/interrupted-run.ts';
import { once } from '../../../../src/base/once.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const NODES = ['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2'] as const;

/** Each takes another way to the nodes: live, restarts, a reboot, and the network. */
const PATCHES = {
  sysctl: '{ machine: { sysctls: { vm.max_map_count: "262144" } } }',
  kubelet: '{ machine: { kubelet: { extraConfig: { maxPods: 200 } } } }',
  apiServer: '{ cluster: { apiServer: { extraArgs: { v: "2" } } } }',
  reboot: '{ machine: { env: { GODEBUG: x } } }',
  hosts: '{ machine: { network: { extraHostEntries: [{ ip: 10.0.4.9, aliases: [nas] }] } } }',
} as const;

const LIVE = ['sysctl', 'kubelet', 'apiServer', 'hosts'] as const;

interface Change {
  readonly patches: readonly (keyof typeof PATCHES)[];
  readonly nameserver: string;
  readonly gateway: string;
  /** Other addresses for a control plane and a worker. */
  readonly moves: boolean;
}

interface Attempt {
  readonly change: Change;
  readonly interruption: Interruption;
}

const MOVED: Readonly<Record<string, string>> = { 'cp-2': '10.0.4.61', 'w-1': '10.0.4.63' };

function world({ patches, nameserver, gateway, moves }: Change, options: WorldOptions = {}): Promise<OperatorWorld> {
  const node = (name: string, index: number): string =>
    `  ${name}: { role: ${name.startsWith('cp') ? 'controlplane' : 'worker'}, platform: metal, address: ${(moves ? MOVED[name] : undefined) ?? `10.0.4.1${index}`}, mac: "00:23:24:00:00:1${index}", install: { disk: { serial: S${index} } } }`;
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: ${gateway}, nameservers: [${nameserver}], vip: 10.0.4.100 }
nodes:
${NODES.map(node).join('\n')}
patches: [${patches.map((name) => PATCHES[name]).join(', ')}]
`;

  return operatorWorld({ text, path: 'cluster.yaml' }, { ...options, askConsent: async () => true });
}

const PLAIN: Change = { patches: [], nameserver: '1.1.1.1', gateway: '10.0.4.1', moves: false };

const broughtUp = once(async () => {
  const first = await world(PLAIN);
  expect(await first.apply()).toMatchObject({ exit: 0 });
  return saveWorld(first);
});

test('with any change, failed call or killed run, quorum and limits hold, and the next run finishes', async () => {
  await assertSchedules(
    fc.property(
      fc.array(attempts(), { minLength: 1, maxLength: 2 }),
      changes([...LIVE, 'reboot']),
      async (before, last) => {
        const running = await world(PLAIN, { inside: (await broughtUp())() });
        const broken = watch(running);

        for (const { change, interruption } of before)
          await runInterrupted(await world(change, { inside: running }), interruption);
        const end = await world({ ...last, gateway: PLAIN.gateway }, { inside: running });

        // A trial that an earlier run has left is decided first, or goes back by itself: that run may end with it. It also moves no node while
        // one is still in its reboot.
        const first = await end.apply();
        if (first.exit !== 0) await end.clock.advance(5 * 60_000);
        const result = first.exit === 0 ? first : await end.apply();
        const again = await end.plan();

        expect(result, result.message).toMatchObject({ exit: 0 });
        expect(again.plan).toMatchObject({ steps: [], differences: [] });
        expect([...broken]).toEqual([]);

        // Whatever runs there was started with the address of now.
        for (const { member, name } of running.simulation.views())
          expect([name, member?.clientUrl.replace(/2379$/, '2380')]).toEqual([name, member?.peerUrl]);
      },
    ),
    2,
  );
});

/** Rules that must hold at every moment, checked after each change of the world. */
function watch({ simulation }: OperatorWorld): ReadonlySet<string> {
  const broken = new Set<string>();
  simulation.onChange(() => {
    const views = simulation.views();
    for (const { etcd } of Object.values(simulation.world().clusters))
      if (!hasQuorum(etcd)) broken.add('etcd lost its majority');
    const planes = views.filter((view) => view.name.startsWith('cp') && !isPlaneUp(view)).map(({ name }) => name);
    const workers = views.filter((view) => view.name.startsWith('w') && view.run?.kubelet !== 'healthy');
    if (planes.length > 1) broken.add(`${planes.join(' and ')} were away together`);
    if (workers.length > 1) broken.add('more workers were away than the limit says');
  });

  return broken;
}

function isPlaneUp({ run, member }: MachineView): boolean {
  return run?.staticPods['kube-apiserver'] === 'running' && member?.isUp === true;
}

function changes(names: readonly (keyof typeof PATCHES)[]): fc.Arbitrary<Change> {
  return fc.record({
    patches: fc.subarray([...names]),
    nameserver: fc.constantFrom('1.1.1.1', '9.9.9.9'),
    gateway: fc.constantFrom('10.0.4.1', '10.0.4.1', '10.0.4.254'),
    moves: fc.boolean(),
  });
}

function attempts(): fc.Arbitrary<Attempt> {
  return fc.record({
    change: changes([...LIVE, 'reboot']),
    interruption: interruptions(NODES, ['ApplyConfiguration', 'Reboot', 'Get', 'EtcdStatus', 'TimeCheck']),
  });
}
