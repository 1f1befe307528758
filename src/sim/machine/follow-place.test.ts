import { beforeAll, expect, test } from 'vitest';
import { makeCluster, makeConfig, makeMachine, type TestCluster } from '../../../test/contract/sim/sim-support.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration } from './apply.ts';
import { bootstrap } from './etcd.ts';

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
}

interface Place {
  readonly hostname: string;
  readonly address: string;
}

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await makeCluster('https://10.0.4.101:6443');
});

function send({ simulation }: Bench, { hostname, address }: Place): void {
  const text = makeConfig(cluster, { role: 'controlplane', hostname, address, mac: '00:23:24:00:00:01' });
  const mode = simulation.view('m1').run?.config === undefined ? 'auto' : 'no-reboot';
  simulation.act('m1', (turn) => applyConfiguration(turn, { text, mode, isDryRun: false }, simulation.validator));
}

async function running(place: Place): Promise<Bench> {
  const clock = createVirtualClock();
  const simulation = createSimulation({ clock, seed: 'place', machines: [makeMachine(1)] });
  simulation.power('m1', 'on');
  await clock.advance(60_000);
  send({ clock, simulation }, place);
  await clock.advance(100_000);
  simulation.act('m1', (turn) => bootstrap(turn, { recoverEtcd: false }));
  await clock.advance(200_000);

  return { clock, simulation };
}

function startsOf({ simulation }: Bench): number {
  const notes = simulation.view('m1').run?.services['kubelet']?.notes ?? [];
  return notes.filter(({ message }) => message.startsWith('Started task kubelet')).length;
}

test('an address change restarts the kubelet and updates the Node and the etcd peer URL, but not the client URL', async () => {
  const bench = await running({ hostname: 'node-1', address: '10.0.4.101' });
  const before = startsOf(bench);

  send(bench, { hostname: 'node-1', address: '10.0.4.111' });
  await bench.clock.advance(60_000);

  const view = bench.simulation.view('m1');
  expect(startsOf(bench)).toBe(before + 1);
  expect(view.node?.addresses).toEqual(['10.0.4.111']);
  expect(view.member).toMatchObject({ peerUrl: 'https://10.0.4.111:2380', clientUrl: 'https://10.0.4.101:2379' });
  expect(view.run?.staticPods).toEqual({
    'kube-apiserver': 'running',
    'kube-controller-manager': 'running',
    'kube-scheduler': 'running',
  });
});

test('a rename registers a second Node and keeps the first; the etcd member keeps its old name', async () => {
  const bench = await running({ hostname: 'node-1', address: '10.0.4.101' });

  send(bench, { hostname: 'other', address: '10.0.4.101' });
  await bench.clock.advance(60_000);
  const renamed = bench.simulation.view('m1');
  const nodes = Object.values(renamed.cluster?.kubernetes.nodes ?? {});

  expect(nodes.map(({ name, isKubeletUp }) => [name, isKubeletUp])).toEqual([
    ['node-1', false],
    ['other', true],
  ]);
  expect(new Set(nodes.map(({ uid }) => uid)).size).toBe(2);
  expect(renamed.member?.name).toBe('node-1');
});
