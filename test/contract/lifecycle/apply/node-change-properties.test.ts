/**
 * Random upgrades in waves and maintenance windows, renamed nodes and new hardware, with calls that fail and runs that are killed: etcd keeps its
 * majority, the limits of the file hold, and the last runs finish and put everything back. `npm run test:faults` tries thousands of them.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { hasQuorum } from '../../../../src/sim/cluster/etcd.ts';
import type { MachineView } from '../../../../src/sim/machine/view.ts';
import { once } from '../../../../src/base/once.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { assertSchedules } from '../../../support/fault-schedules.ts';
import { interruptions, runInterrupted, type Interruption } from '../../../support/interrupted-run.ts';
import { addSpareMachine } from '../../../support/spare-machine.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const NODES = ['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2'] as const;
const BUDGET = { apiVersion: 'policy/v1', plural: 'poddisruptionbudgets', namespace: 'default', name: 'db' };

interface Wish {
  readonly talos: 'v1.13.8' | 'v1.13.9';
  readonly maxUnavailable: 1 | 2;
  /** The canary, then each wave; nodes by their first names. */
  readonly canary?: string | undefined;
  readonly waves: readonly (readonly string[])[];
  /** Hour of the day at which a window of six hours opens. */
  readonly opens?: number | undefined;
  /** Nodes with another name than at first. */
  readonly renamed: readonly string[];
  /** Nodes with other hardware than at first. */
  readonly replaced: readonly string[];
}

const PLAIN: Wish = { talos: 'v1.13.8', maxUnavailable: 1, waves: [], renamed: [], replaced: [] };

function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  const nameOf = (node: string): string => (wish.renamed.includes(node) ? `new-${node}` : node);
  const hour = (value: number): string => `${String(value % 24).padStart(2, '0')}:00`;
  const limits = [
    `maxUnavailable: ${wish.maxUnavailable}`,
    ...(wish.canary === undefined ? [] : [`canary: ${nameOf(wish.canary)}`]),
    ...(wish.waves.length === 0
      ? []
      : [`waves: [${wish.waves.map((nodes) => `{ nodes: [${nodes.map(nameOf).join(', ')}] }`).join(', ')}]`]),
    ...(wish.opens === undefined
      ? []
      : [`windows: [{ hours: "${hour(wish.opens)}-${hour(wish.opens + 6)}", timezone: UTC }]`]),
  ];
  const node = (name: string, index: number): string => {
    const number = `${wish.replaced.includes(name) ? 5 : 1}${index}`;
    return `  ${nameOf(name)}: { role: ${name.startsWith('cp') ? 'controlplane' : 'worker'}, platform: metal, address: 10.0.4.1${index}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
  };
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: ${wish.talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
limits: { ${limits.join(', ')} }
nodes:
${NODES.map(node).join('\n')}
`;
  const renames = NODES.flatMap((name) => [`rename:${name}`, `rename:new-${name}`]);
  const downgrades = NODES.flatMap((name) => [`downgrade:${name}`, `downgrade:new-${name}`]);
  const confirmed = ['suspend:budget/default/db', ...renames, ...downgrades];

  return operatorWorld({ text, path: 'cluster.yaml' }, { ...options, confirmed });
}

const broughtUp = once(async () => {
  const first = await world(PLAIN);
  expect(await first.apply()).toMatchObject({ exit: 0 });
  await guardDatabase(first);
  return saveWorld(first);
});

test('with any upgrade, rename or new hardware, failed call or killed run, quorum, limits and windows hold, and everything is put back', async () => {
  await assertSchedules(
    fc.property(fc.array(attempts(), { maxLength: 1 }), wishes(), interruption(), async (before, last, stop) => {
      const running = await world(PLAIN, { inside: (await broughtUp())() });
      const budget = await budgetOf(running);
      const watched = watch(running);

      for (const attempt of before) {
        watched.wish = { ...attempt.wish, replaced: [] };
        await runInterrupted(await world(watched.wish, { inside: running }), attempt.interruption);
      }

      const replaced = await swapHardware(running, last);
      watched.wish = { ...last, replaced };
      await runInterrupted(await world(watched.wish, { inside: running }), stop);
      const end = await world(watched.wish, { inside: running });
      const result = await applyInWindows(end);
      const { plan } = await end.plan();

      expect(result, result.message).toMatchObject({ exit: 0 });
      // The config still names the installer of before, which nothing reads.
      expect([...plan.steps, ...plan.differences.filter(({ isInert }) => isInert !== true)]).toEqual([]);
      expect([...watched.broken]).toEqual([]);
      expect(await leftovers(end)).toEqual([]);
      expect(await budgetOf(end)).toEqual(budget);
    }),
    2,
  );
});

/** Two pods that may never be fewer: without a word about the budget, no worker could be drained. */
async function guardDatabase(running: OperatorWorld): Promise<void> {
  const matchLabels = { app: 'db' };
  const metadata = { name: 'db', namespace: 'default' };
  const template = {
    metadata: { labels: matchLabels },
    spec: { containers: [{ name: 'db', image: 'example.org/a:1' }] },
  };
  const by = { manager: 'test', force: true };
  await running.withKubernetes(async ({ objects }) => {
    await objects.apply(
      { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'default', name: 'db' },
      {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata,
        spec: { replicas: 2, selector: { matchLabels }, template },
      },
      by,
    );
    const spec = { minAvailable: 2, selector: { matchLabels } };
    await objects.apply(BUDGET, { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec }, by);
  });
}

function budgetOf(running: OperatorWorld): Promise<unknown> {
  return running.withKubernetes(async ({ objects }) => {
    const found = await objects.get(BUDGET);
    return [found?.['spec'], found?.metadata.annotations ?? {}];
  });
}

/** Cordons, notes and the Lease of runs. */
async function leftovers(running: OperatorWorld): Promise<readonly string[]> {
  const nodes = await running.kubernetesNodes();
  const lease = await running.withKubernetes(({ objects }) =>
    objects.get({ apiVersion: 'coordination.k8s.io/v1', plural: 'leases', namespace: 'kube-system', name: 'ichor' }),
  );

  return [
    ...(nodes.length === NODES.length ? [] : [`Nodes ${nodes.map(({ name }) => name).join(', ')}`]),
    ...nodes.flatMap(({ name, unschedulable, annotations }) => [
      ...(unschedulable ? [`${name} is cordoned`] : []),
      ...Object.keys(annotations).flatMap((key) =>
        /^ichor\.dev\/(?!upgraded-from|grub-fallback)/.test(key) ? [`${name} has ${key}`] : [],
      ),
    ]),
    ...(lease === undefined ? [] : ['the Lease']),
  ];
}

/** Only while all others are up: else it would be the test that takes the majority away. */
async function swapHardware(running: OperatorWorld, last: Wish): Promise<readonly string[]> {
  await running.clock.advance(15 * MINUTE);
  if (last.replaced.length === 0 || !running.simulation.views().every(isUp)) return [];

  const after = await world(last, { inside: running });
  for (const node of last.replaced) {
    running.simulation.power(node, 'off');
    addSpareMachine(after, node, `spare-${node}`);
  }

  await running.clock.advance(2 * MINUTE);
  return last.replaced;
}

/** A run ends where the window does. One may fail: a trial or stored config that an earlier run has left is decided first. */
async function applyInWindows(end: OperatorWorld): Promise<RunResult> {
  let result = await end.apply();
  if (result.exit !== 0 && result.exit !== 2) result = await end.apply();

  for (let waits = 0; result.exit === 2 && waits < 24; waits += 1) {
    await end.clock.advance(2 * HOUR);
    result = await end.apply();
  }

  return result;
}

interface Watched {
  wish: Wish;
  readonly broken: ReadonlySet<string>;
}

/** Rules that must hold at every moment, checked after each change of the world. */
function watch({ simulation, clock }: OperatorWorld): Watched {
  const broken = new Set<string>();
  const watched: Watched = { wish: PLAIN, broken };
  const told = new Map(simulation.faults.calls);
  let workersBefore = 0;
  simulation.onChange(() => {
    const views = simulation.views().filter(({ name }) => !simulation.names.includes(`spare-${name}`));
    for (const { etcd } of Object.values(simulation.world().clusters))
      if (!hasQuorum(etcd)) broken.add('etcd lost its majority');
    const down = views.filter((view) => !isUp(view)).map(({ name }) => name);
    const planes = down.filter((name) => name.includes('cp'));
    const workers = down.length - planes.length;
    if (planes.length > 1) broken.add(`${planes.join(' and ')} were away together`);
    if (workers > watched.wish.maxUnavailable && workers > workersBefore)
      broken.add(`${down.join(' and ')} were away, the limit is ${watched.wish.maxUnavailable}`);
    workersBefore = workers;

    for (const [call, count] of simulation.faults.calls) {
      if (count > (told.get(call) ?? 0) && / (Reboot|Upgrade)$/.test(call) && !isInWindow(watched.wish, clock.now()))
        broken.add(`${call} outside of the window`);
      told.set(call, count);
    }
  });

  return watched;
}

function isUp({ name, run, member }: MachineView): boolean {
  return name.includes('cp')
    ? run?.staticPods['kube-apiserver'] === 'running' && member?.isUp === true
    : run?.kubelet === 'healthy';
}

/** What has begun in time may end an hour late. */
function isInWindow({ opens }: Wish, now: number): boolean {
  return opens === undefined || (new Date(now).getUTCHours() - opens + 24) % 24 < 7;
}

function wishes(): fc.Arbitrary<Wish> {
  return fc.record({
    talos: fc.constantFrom('v1.13.8', 'v1.13.9', 'v1.13.9'),
    maxUnavailable: fc.constantFrom(1, 2),
    canary: fc.constantFrom(undefined, 'w-1', 'cp-3'),
    waves: fc.constantFrom([], [['w-2'], ['cp-2', 'w-1']], [['cp-3', 'w-1'], ['cp-1']]),
    opens: fc.option(fc.nat(23), { nil: undefined }),
    renamed: fc.subarray(['cp-2', 'w-1']),
    replaced: fc.constantFrom([], ['cp-3'], ['w-2']),
  });
}

interface Attempt {
  readonly wish: Wish;
  readonly interruption: Interruption;
}

function attempts(): fc.Arbitrary<Attempt> {
  return fc.record({ wish: wishes(), interruption: interruption() });
}

function interruption(): fc.Arbitrary<Interruption> {
  return interruptions(NODES, ['ApplyConfiguration', 'Reboot', 'Upgrade', 'Get', 'EtcdStatus', 'EtcdMemberList']);
}
