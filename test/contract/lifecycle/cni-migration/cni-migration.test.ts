/** From Talos' flannel to Cilium on simulated machines: the plan, the order, what stops it, and that any run continues the one before. */
import { describe, expect, test } from 'vitest';
import { IchorError } from '../../../../src/base/errors.ts';
import { once } from '../../../../src/base/once.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { fileOf, type Shape } from '../../../support/cluster-shape.ts';
import { callsInTurn, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const SMALL: Shape = { controlPlanes: 1, workers: 1 };
const CILIUM = { cni: 'cilium', network: { kubeProxy: false } } as const;
const MIGRATED = fileOf({ ...SMALL, ...CILIUM });
const confirmed = ['interrupt:pod-network', 'reboot:cp-1'];
const SETS = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system' };

async function broughtUp(shape: Shape): Promise<OperatorWorld> {
  const world = await operatorWorld(shape);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

const small = once(async () => saveWorld(await broughtUp(SMALL)));

async function edited(file = MIGRATED, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld(file, { inside: (await small())(), confirmed, ...options });
}

async function daemonSets(world: OperatorWorld): Promise<readonly string[]> {
  return (await world.withKubernetes(({ objects }) => objects.list(SETS)))
    .map(({ metadata }) => metadata.name)
    .toSorted();
}

async function expectFinished(world: OperatorWorld, sets = ['cilium']): Promise<void> {
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await daemonSets(world)).toEqual(sets);
}

function expectOneRebootEach(world: OperatorWorld): void {
  expect(callsInTurn(world, 'Reboot').toSorted()).toEqual(world.cluster.nodes.map(({ name }) => `${name} Reboot 1`));
}

/** Runs until the first such event of a step whose id begins with `id`. */
async function stoppedAt(id: string, kind: RunEvent['kind'], file = MIGRATED, options: WorldOptions = {}) {
  const stop = new AbortController();
  const onEvent = (event: RunEvent): void => {
    if (event.kind === kind && event.step?.startsWith(id) === true) stop.abort();
  };
  const world = await edited(file, { ...options, onEvent });
  expect(await world.apply(stop.signal)).toMatchObject({ exit: 130 });

  return world;
}

function putWorkload(world: OperatorWorld, path: string, pod: object = {}): void {
  const name = path.split('/').at(-1);
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image: 'example.org/app:1' }], ...pod } };
  world.put(`/apis/apps/v1/namespaces/${path}`, {
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template },
  });
}

function closedWindow({ clock }: OperatorWorld): string {
  const hour = (hours: number): string => new Date(clock.now() + hours * 3_600_000).toISOString().slice(11, 16);
  return `limits: { waves: [{ nodes: [cp-1] }, { nodes: [w-1], windows: [{ hours: "${hour(5)}-${hour(8)}", timezone: UTC }] }] }\n`;
}

test('the plan names the policies, the stateful workloads and the webhooks, and nothing changes without the consent', async () => {
  const world = await edited(MIGRATED, { confirmed: ['reboot:cp-1'] });
  putWorkload(world, 'default/statefulsets/db');
  putWorkload(world, 'default/deployments/photos', {
    volumes: [{ name: 'a', persistentVolumeClaim: { claimName: 'a' } }],
  });
  putWorkload(world, 'default/deployments/web');
  world.put('/apis/networking.k8s.io/v1/namespaces/default/networkpolicies/closed', { metadata: { name: 'closed' } });

  for (const failurePolicy of ['Fail', 'Ignore']) {
    const name = failurePolicy.toLowerCase();
    const webhooks = [
      { failurePolicy, clientConfig: { service: { name } }, rules: [{ apiGroups: [''], resources: ['pods'] }] },
    ];
    world.put(`/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/${name}`, {
      metadata: { name },
      webhooks,
    });
  }

  const { exit, hint, plan } = await world.apply();

  expect(plan?.steps.map(({ id }) => id)).toMatchInlineSnapshot(`
    [
      "probe-pods/before",
      "save-etcd",
      "begin-cni-migration",
      "disable-flannel/cp-1",
      "remove-flannel",
      "install-addon/cni",
      "reboot-for-cni/cp-1",
      "reboot-for-cni/w-1",
      "try-addon/cni",
      "end-cni-migration",
      "probe-pods/after",
    ]
  `);
  expect(plan?.findings.filter(({ rule }) => rule.startsWith('cni-')).map(({ message }) => message)).toEqual([
    expect.stringContaining('experimental'),
    expect.stringMatching(/NetworkPolicies.*: default\/closed$/),
    expect.stringMatching(/: Deployment default\/photos, StatefulSet default\/db$/),
    expect.stringMatching(/webhooks.*: fail$/),
  ]);
  expect({ exit, hint }).toEqual({ exit: 4, hint: expect.stringContaining('--confirm interrupt:pod-network') });
  expect(world.changes()).toEqual([]);
});

test.each([
  ['v1.12.11', false, ['cilium']],
  ['v1.14.1', true, ['cilium', 'kube-proxy']],
])('a single node on Talos %s with kubeProxy: %s moves in one run', async (talos, kubeProxy, sets) => {
  const shape = { controlPlanes: 1, talos };
  const world = await edited(fileOf({ ...shape, cni: 'cilium', network: { kubeProxy } }), {
    inside: await broughtUp(shape),
  });

  await expectFinished(world, sets);
  expectOneRebootEach(world);
});

test.each<[string, RunEvent['kind']]>([
  ['begin-cni-migration', 'step-done'],
  ['disable-flannel/cp-1', 'step-progress'],
  ['remove-flannel', 'step-progress'],
  ['install-addon/cni', 'step-progress'],
  ['reboot-for-cni/cp-1', 'step-progress'],
  ['reboot-for-cni/w-1', 'step-progress'],
  ['try-addon/cni', 'step-done'],
])('a run that is stopped in %s (%s) is finished from another computer', async (id, kind) => {
  const stopped = await stoppedAt(id, kind);
  await stopped.clock.advance(20_000);
  const world = await edited(MIGRATED, { inside: stopped, computer: 'other' });

  await expectFinished(world);
  expectOneRebootEach(world);
});

test('three control planes take a network change first, and go on after a stop while one of them is down', async () => {
  const shape = { controlPlanes: 3 };
  const rule =
    '{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: vxlan, portSelector: { ports: [8472], protocol: udp }, ingress: [{ subnet: 10.0.4.0/24 }] }';
  const file = `${fileOf({ ...shape, ...CILIUM })}patches: [${rule}]\n`;
  const stopped = await stoppedAt('reboot-for-cni', 'step-progress', file, { inside: await broughtUp(shape) });
  await stopped.clock.advance(20_000);
  const world = await edited(file, { inside: stopped });

  expect(
    stopped.events.filter(({ kind, step }) => kind === 'step-done' && step?.startsWith('change-network')),
  ).toHaveLength(3);

  await expectFinished(world);
  expectOneRebootEach(world);
});

test('`status` reports a migration that has stopped halfway, which ends with corrected values and outside a window', async () => {
  const stopped = await stoppedAt('install-addon/cni', 'step-done');

  expect((await stopped.status()).causes).toMatchObject([{ rule: 'cni-migration-unfinished', fails: 'status' }]);
  const corrected = MIGRATED.replace('cni: cilium', 'cni: { cilium: { values: { MTU: 1400 } } }');
  await expectFinished(await edited(corrected + closedWindow(stopped), { inside: stopped }));
});

test('a resumed run fails if DNS does not work at its end, although it did not work at its start either', async () => {
  const stopped = await stoppedAt('install-addon/cni', 'step-done');
  await stopped.withKubernetes(({ objects }) =>
    objects.merge({ ...SETS, plural: 'deployments', name: 'coredns' }, { spec: { replicas: 0 } }),
  );

  const result = await (await edited(MIGRATED, { inside: stopped })).apply();

  expect(result).toMatchObject({ exit: 3, message: expect.stringMatching(/^pods on .* cannot/) });
});

test('flannel comes back if the file asks for it before Cilium is installed', async () => {
  const stopped = await stoppedAt('remove-flannel', 'step-done');
  const world = await edited(fileOf(SMALL), { inside: stopped, confirmed: [] });

  await expectFinished(world, ['kube-flannel', 'kube-proxy']);
  expect((await world.status()).causes).toEqual([]);
});

const helm = (): Promise<never> => Promise.reject(new IchorError('failed', 'the chart does not exist'));

test.each<[string, (world: OperatorWorld) => Promise<{ message: string }>, RegExp]>([
  [
    'the chart cannot be read',
    async (inside) => (await edited(MIGRATED, { inside, addonSources: { helm } })).apply(),
    /does not exist/,
  ],
  [
    "one node's window is closed",
    async (inside) => (await edited(MIGRATED + closedWindow(inside), { inside })).apply(),
    /maintenance window/,
  ],
  [
    'no CNI takes its place',
    async (inside) => (await edited(fileOf({ ...SMALL, cni: 'none' }), { inside })).apply(),
    /still differ/,
  ],
  [
    '`--node` leaves a node out',
    (world) =>
      world.using((opened) =>
        opened.run(operations.apply({ nodes: new Set(['cp-1']) }), {}, new AbortController().signal),
      ),
    /cannot leave out w-1/,
  ],
])('flannel stays if %s', async (_, run, message) => {
  const world = await edited();

  expect((await run(world)).message).toMatch(message);
  expect(world.changes()).toEqual([]);
  expect(await daemonSets(world)).toEqual(['kube-flannel', 'kube-proxy']);
});

async function withDegradedVolume(options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await edited(MIGRATED, options);
  world.put('/apis/apiextensions.k8s.io/v1/customresourcedefinitions/volumes.longhorn.io', {
    metadata: { name: 'volumes.longhorn.io' },
    spec: {
      group: 'longhorn.io',
      scope: 'Namespaced',
      names: { kind: 'Volume', plural: 'volumes' },
      versions: [{ name: 'v1beta2', served: true, storage: true }],
    },
  });
  await world.clock.advance(10_000);
  const metadata = { name: 'data', namespace: 'default' };
  const volume = { apiVersion: 'longhorn.io/v1beta2', kind: 'Volume', metadata, status: { robustness: 'degraded' } };
  await world.withKubernetes(({ objects }) =>
    objects.apply({ ...volume, plural: 'volumes', ...metadata }, volume, { manager: 'test', force: true }),
  );

  return world;
}

test.each([
  [
    'a gate is closed',
    (options: WorldOptions) => edited(MIGRATED, { ...options, gates: async () => 'gate smoke: fails' }),
    'gate smoke: fails',
  ],
  ['storage is degraded', withDegradedVolume, 'the Longhorn volume data is degraded'],
])('the migration does not begin while %s', async (_, open, why) => {
  const stop = new AbortController();
  const onEvent = (event: RunEvent): void => {
    if (event.step === 'begin-cni-migration' && JSON.stringify(event).includes(why)) stop.abort();
  };
  const world = await open({ onEvent });

  expect(await world.apply(stop.signal)).toMatchObject({ exit: 130 });
  expect(world.changes()).toEqual([]);
  expect(await daemonSets(world)).toEqual(['kube-flannel', 'kube-proxy']);
});

test('the migration runs beside degraded storage if its gate is skipped', async () => {
  await expectFinished(await withDegradedVolume({ confirmed: [...confirmed, 'skip:gates'] }));
});

test('nothing of the migration is planned while a node is off', async () => {
  const world = await edited();
  world.simulation.power('w-1', 'off');

  const { plan } = await world.plan();

  expect(plan.steps.filter(({ node }) => node !== 'w-1')).toEqual([]);
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'cni-migration-waits' }));
});

const AGENT = { hostNetwork: true, tolerations: [{ operator: 'Exists' }] };

test.each(['none', 'cilium'] as const)(
  'with cni: %s, an agent that carries no pod does not replace flannel',
  async (cni) => {
    const world = await edited(fileOf({ ...SMALL, cni }));
    putWorkload(world, 'kube-system/daemonsets/kube-router', AGENT);
    putWorkload(world, 'default/daemonsets/web');
    await world.clock.advance(2 * 60_000);

    const { exit, hint } = await world.apply();

    expect(world.changes()).toEqual([]);
    expect(await daemonSets(world)).toContain('kube-flannel');
    expect([exit, hint]).toEqual(
      cni === 'none'
        ? [2, expect.stringContaining('carries all pods')]
        : [4, expect.stringContaining('remove it first')],
    );
  },
);

describe('a migration by hand', () => {
  test.each([
    { cni: 'cilium', isDeleted: false, rebooted: [], consents: confirmed, reboots: 2 },
    { cni: 'none', isDeleted: false, rebooted: ['w-1'], consents: confirmed, reboots: 1 },
    { cni: 'cilium', isDeleted: false, rebooted: ['cp-1', 'w-1'], consents: ['interrupt:pod-network'], reboots: 0 },
    { cni: 'none', isDeleted: true, rebooted: ['cp-1', 'w-1'], consents: [], reboots: 0 },
  ] as const)('is finished with cni: $cni (flannel deleted: $isDeleted, pods moved: $rebooted)', async (row) => {
    const world = await edited(fileOf({ ...SMALL, cni: row.cni }), { confirmed: row.consents });
    const volumes = [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }];
    putWorkload(world, 'kube-system/daemonsets/cilium', { volumes, ...AGENT });
    putWorkload(world, 'default/daemonsets/web');
    const flannel = { ...SETS, name: 'kube-flannel' };

    if (row.isDeleted)
      await world.withKubernetes(async ({ objects }) =>
        objects.remove(flannel, (await objects.get(flannel))?.metadata.uid ?? ''),
      );

    for (const node of row.rebooted) {
      world.simulation.power(node, 'off');
      world.simulation.power(node, 'on');
    }

    await world.clock.advance(10 * 60_000);

    await expectFinished(world, ['cilium', 'kube-proxy']);
    expect(callsInTurn(world, 'Reboot')).toHaveLength(row.reboots);
  });
});
