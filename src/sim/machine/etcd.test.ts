import { beforeAll, describe, expect, it } from 'vitest';
import { makeCluster, makeConfig, makeMachine, type TestCluster } from '../../../test/contract/sim/sim-support.ts';
import { addLearnerError, memberRemovalError, type EtcdCluster, type EtcdMember } from '../cluster/etcd.ts';
import type { Latencies } from '../latencies.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration } from './apply.ts';
import { bootstrap } from './etcd.ts';
import { clustersOf } from './turn.ts';

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
}

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await makeCluster('https://10.0.4.101:6443');
});

/** Starts `count` control planes and applies their configs, without bootstrapping etcd. */
async function configured(count: number, latencies: Partial<Latencies> = {}): Promise<Bench> {
  const clock = createVirtualClock();
  const machines = Array.from({ length: count }, (_, index) => makeMachine(index + 1));
  const simulation = createSimulation({ clock, seed: 'etcd', machines, latencies });
  for (const name of simulation.names) simulation.power(name, 'on');
  await clock.advance(60_000);

  for (const [index, name] of simulation.names.entries()) {
    const text = makeConfig(cluster, {
      role: 'controlplane',
      hostname: `node-${index + 1}`,
      address: `10.0.4.10${index + 1}`,
      mac: `00:23:24:00:00:0${index + 1}`,
    });
    simulation.act(name, (turn) =>
      applyConfiguration(turn, { text, mode: 'auto', isDryRun: false }, simulation.validator),
    );
  }

  await clock.advance(100_000);
  return { clock, simulation };
}

function bootstrapOn({ simulation }: Bench, name: string): void {
  expect(simulation.act(name, (turn) => bootstrap(turn, { recoverEtcd: false }))).toEqual({ kind: 'accepted' });
}

function voters({ simulation }: Bench): readonly string[] {
  return simulation.inspect().flatMap(({ name, isVoter }) => (isVoter ? [name] : []));
}

describe('Bootstrap', () => {
  it('cancels the running pull of the etcd image on every call', async () => {
    const bench = await configured(1, { etcdPull: 75_000 });

    for (let call = 0; call < 5; call += 1) {
      bootstrapOn(bench, 'm1');
      await bench.clock.advance(60_000);
    }

    const asked = voters(bench);
    await bench.clock.advance(20_000);

    expect(asked).toEqual([]);
    expect(voters(bench)).toEqual(['m1']);
    const events = bench.simulation.view('m1').run?.events ?? [];
    const cancelled = events.filter(({ data }) => data.kind === 'service' && data.message.endsWith('context canceled'));
    expect(cancelled).toHaveLength(5);
  });

  it('creates a separate etcd and Kubernetes cluster when called on a second node', async () => {
    const bench = await configured(3);
    bootstrapOn(bench, 'm1');
    bootstrapOn(bench, 'm2');
    await bench.clock.advance(180_000);

    const key = bench.simulation.view('m1').run?.config?.facts.clusterKey ?? '';
    const clusters = clustersOf(bench.simulation.world(), key);

    expect(clusters.map(({ etcd }) => etcd.members.map(({ machine }) => machine))).toEqual([['m1', 'm3'], ['m2']]);
    expect(bench.simulation.view('m2').cluster?.kubernetes.nodes).not.toEqual(clusters[0]?.kubernetes.nodes);
  });
});

describe('joining', () => {
  it('etcd accepts one learner at a time, and a learner that restarts is never promoted', async () => {
    const bench = await configured(3);
    bootstrapOn(bench, 'm1');
    await bench.clock.advance(10_000);
    const learners = (): readonly string[] =>
      (bench.simulation.view('m1').cluster?.etcd.members ?? []).flatMap((member) =>
        member.isLearner ? [member.machine] : [],
      );

    const first = learners();
    bench.simulation.fault(first[0] ?? '', { kind: 'restart' });
    await bench.clock.advance(600_000);

    expect(first).toHaveLength(1);
    expect(learners()).toEqual(first);
    expect(voters(bench)).toEqual(['m1']);
  });
});

describe("etcd's checks on membership changes", () => {
  const member = (id: number, patch: Partial<EtcdMember> = {}): EtcdMember => ({
    id: String(id),
    name: `node-${id}`,
    machine: `m${id}`,
    peerUrl: '',
    clientUrl: '',
    isLearner: false,
    isUp: true,
    since: 0,
    ...patch,
  });
  const etcd = (...members: readonly EtcdMember[]): EtcdCluster => ({
    generation: 1,
    members,
    raftTerm: 1,
    raftIndex: 1,
  });
  const down = { isUp: false };

  it.each([
    ['the only member', etcd(member(1)), 'not enough started members'],
    ['of two, both up', etcd(member(1), member(2)), undefined],
    ['of three, all up', etcd(member(1), member(2), member(3)), undefined],
    ['of three, another down', etcd(member(1), member(2), member(3, down)), 'unhealthy cluster'],
    ['of three, itself down', etcd(member(1, down), member(2), member(3)), undefined],
    ['of three, both others down', etcd(member(1), member(2, down), member(3, down)), 'no leader'],
    [
      'a learner beside a dead voter',
      etcd(member(1, { isLearner: true }), member(2), member(3), member(4, down)),
      undefined,
    ],
  ])('removal: %s', (_, members, why) => {
    const told = memberRemovalError(members, '1');

    if (why === undefined) expect(told).toBeUndefined();
    else expect(told).toContain(why);
  });

  it.each([
    ['all voters up', etcd(member(1), member(2)), undefined],
    ['a voter down', etcd(member(1), member(2), member(3, down)), 'unhealthy cluster'],
    ['another learner', etcd(member(1), member(2, { isLearner: true })), 'too many learner members'],
  ])('a new learner: %s', (_, members, why) => {
    const told = addLearnerError(members);

    if (why === undefined) expect(told).toBeUndefined();
    else expect(told).toContain(why);
  });
});
