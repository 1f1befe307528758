/** Reboots and shutdowns of nodes whose pods have network volumes. The test plays the CSI driver, which the simulator lacks. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { textAt } from '../../../../src/sim/machine/tree.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { SERVER_ERROR } from '../../../support/kubernetes-requests.ts';
import { saveWorld } from '../../../support/saved-world.ts';

function clusterOf(controlPlanes: number, workers = 0) {
  const text = `${fileOf({ controlPlanes, workers })}scheduling: true\n`;
  const saved = once(async () => {
    const world = await operatorWorld(text);
    expect(await world.apply()).toMatchObject({ exit: 0 });
    return saveWorld(world);
  });

  return async (options: WorldOptions = {}, more = '') =>
    operatorWorld(text + more, { inside: (await saved())(), confirmed: ['reboot:cp-1', 'stop:cp-1'], ...options });
}

const CLUSTERS = { one: clusterOf(1), four: clusterOf(3, 1) };
const REBOOT = { verb: 'reboot', node: 'cp-1' } as const;
const CSI = { csi: { driver: 'example.org', volumeHandle: 'a' } };
const POD = {
  nodeSelector: { 'kubernetes.io/hostname': 'cp-1' },
  containers: [{ name: 'a', image: 'example.org/a:1' }],
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
};

function putVolume(world: OperatorWorld, source: object = CSI): void {
  world.put('/api/v1/persistentvolumes/pv', { spec: { claimRef: { namespace: 'default', name: 'data' }, ...source } });
}

function attachTo(world: OperatorWorld, nodeName: string): void {
  world.put('/apis/storage.k8s.io/v1/volumeattachments/a', {
    spec: { nodeName, source: { persistentVolumeName: 'pv' } },
    status: { attached: true },
  });
}

async function deploy(world: OperatorWorld): Promise<void> {
  const labels = { app: 'db' };
  world.put('/apis/apps/v1/namespaces/default/deployments/db', {
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: POD } },
  });
  expect(await podsOf(world)).toMatchObject([{ phase: 'Running' }]);
}

const podsOf = (world: OperatorWorld) => world.withKubernetes((session) => session.pods({ namespace: 'default' }));
const said = ({ events }: OperatorWorld) => JSON.stringify(events.filter(({ kind }) => kind === 'step-progress'));
const powerCalls = (world: OperatorWorld) => world.changes().filter((call) => /Reboot|Shutdown/.test(call));

function placedPods({ simulation }: OperatorWorld): readonly unknown[] {
  return Object.values(simulation.world().clusters)
    .flatMap(({ kubernetes }) => Object.entries(kubernetes.written))
    .filter(([key, pod]) => key.startsWith('v1 pods default') && textAt(pod, 'spec', 'nodeName') !== undefined)
    .map(([, pod]) => pod);
}

async function expectServingAfterPowerOn(world: OperatorWorld): Promise<void> {
  for (const { name, power } of world.simulation.inspect()) if (!power) world.simulation.power(name, 'on');
  await world.clock.advance(5 * 60_000);
  expect(await podsOf(world)).toMatchObject([{ phase: 'Running' }]);
  expect((await world.kubernetesNodes()).filter(({ unschedulable }) => unschedulable)).toEqual([]);
  expect((await world.plan()).plan.steps).toEqual([]);
}

describe.each([
  ['four', REBOOT, 600],
  ['one', REBOOT, 600],
  ['one', { verb: 'shutdown', node: 'cp-1' }, 300],
  ['four', { verb: 'shutdown-all' }, 120],
] as const)('on %s nodes, %j', (size, work, seconds) => {
  test('takes the node down only after its pod has ended and its volume is detached', async () => {
    let atDetach: unknown;
    const world = await CLUSTERS[size]({
      onEvent(event) {
        if (event.kind !== 'step-progress' || !event.message.endsWith('released: default/data is still attached'))
          return;
        world.clock.setTimer(15_000, () => {
          atDetach = { calls: powerCalls(world), pods: placedPods(world) };
          attachTo(world, 'elsewhere');
        });
      },
    });
    putVolume(world);
    attachTo(world, 'cp-1');
    await deploy(world);

    const result = await world.work(work);

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(atDetach).toEqual({ calls: [], pods: [] });
    expect(said(world)).not.toContain('going on');
    await expectServingAfterPowerOn(world);
  });

  test('names a volume that never detaches, and goes on', async () => {
    const world = await CLUSTERS[size]();
    putVolume(world);
    attachTo(world, 'cp-1');
    await deploy(world);
    const start = world.clock.now();

    expect(await world.work(work)).toMatchObject({ exit: 0 });
    expect(said(world)).toMatch(/continuing, [^"]*default\/data is still attached/);
    expect(world.clock.now() - start).toBeLessThan(seconds * 1_000);
  });
});

test('a shutdown of the cluster stops the pods with network volumes, although its plan could not read them', async () => {
  const method = 'GET /api/v1/persistentvolumes';
  const world = await CLUSTERS.four({
    onEvent(event) {
      if (event.kind === 'step-started') world.simulation.faults.clear();
    },
  });
  putVolume(world);
  attachTo(world, 'cp-1');
  await deploy(world);
  const failed: string[] = [];
  world.simulation.faults.onHit((hit) => failed.push(hit.method));
  world.simulation.faults.add({ method, fault: SERVER_ERROR });

  expect(await world.work({ verb: 'shutdown-all' })).toMatchObject({ exit: 0 });
  expect(failed).toContain(method);
  expect(said(world)).toContain('default/data is still attached');
  expect(placedPods(world)).toEqual([]);
});

test('a pod with a local volume is left alone', async () => {
  const world = await CLUSTERS.one();
  putVolume(world, { hostPath: { path: '/var/mnt/data' } });
  await deploy(world);

  expect(await world.work(REBOOT)).toMatchObject({ exit: 0 });
  expect(said(world)).not.toContain('network volumes');
});

test('the volume of a pod that stays is not waited for', async () => {
  const world = await CLUSTERS.four();
  putVolume(world);
  attachTo(world, 'cp-1');
  world.put('/api/v1/namespaces/default/pods/bare', { spec: { ...POD, nodeName: 'cp-1' } });

  expect(await world.work(REBOOT)).toMatchObject({ exit: 0 });
  expect(said(world)).not.toContain('network volumes');
});

test('a refused shutdown gives the only node its pods back', async () => {
  const world = await CLUSTERS.one();
  putVolume(world);
  await deploy(world);
  world.simulation.faults.add({ method: 'Shutdown', fault: { kind: 'refused', code: 'Internal', message: 'no' } });

  expect(await world.work({ verb: 'shutdown', node: 'cp-1' })).toMatchObject({ exit: 3 });
  await expectServingAfterPowerOn(world);
});

describe('a gate on an object', () => {
  const gate = (fields: string) => `gates: { backup: { object: { apiVersion: batch/v1, ${fields} } } }\n`;
  const putBackup = (world: OperatorWorld, status: string) =>
    world.put('/apis/batch/v1/namespaces/default/cronjobs/photos', {
      metadata: { labels: { app: 'photos' } },
      status: { phase: 'Copying', conditions: [{ type: 'Busy', status }] },
    });

  test.each([
    ['kind: CronJob, condition: Busy=False', 'gate backup: CronJob default/photos has Busy=True'],
    ['kind: CronJob, condition: busy!=true, labels: { app: photos }', 'has busy=True'],
    ['kind: CronJob, condition: Ready', 'has no Ready'],
    ['kind: CronJob, condition: status.phase!=Copying', 'has status.phase=Copying'],
    ['kind: CronJob, condition: Busy, name: music', 'there is no CronJob music'],
    ['kind: CronJobs, condition: Busy', 'the cluster has no kind CronJobs'],
  ])('with %s holds the only node', async (fields, why) => {
    const world = await CLUSTERS.one({}, gate(fields));
    const stop = new AbortController();
    world.clock.setTimer(20_000, () => stop.abort());
    putBackup(world, 'True');

    expect(await world.work(REBOOT, stop.signal)).toMatchObject({ exit: 130 });
    expect(JSON.stringify(world.events.findLast(({ kind }) => kind === 'step-waiting'))).toContain(why);
    expect(powerCalls(world)).toEqual([]);
  });

  test.each([
    'Busy, name: photos',
    'Failed!=True',
    'status.phase=Copying',
    'Ready, namespace: other',
    'Ready, labels: { app: music }',
  ])('with the condition %s passes', async (fields) => {
    const world = await CLUSTERS.one({}, gate(`kind: CronJob, condition: ${fields}`));
    putBackup(world, 'True');

    expect(await world.work(REBOOT)).toMatchObject({ exit: 0 });
  });

  test('can be skipped, and never holds the shutdown of the cluster', async () => {
    const closed = gate('kind: Missing, condition: Ready');
    const skipping = await CLUSTERS.one({ confirmed: ['reboot:cp-1', 'skip:gate/backup'] }, closed);

    expect(await skipping.work(REBOOT)).toMatchObject({ exit: 0 });
    expect(await (await CLUSTERS.one({}, closed)).work({ verb: 'shutdown-all' })).toMatchObject({ exit: 0 });
  });
});

describe('reboot --all', () => {
  const rebootAll = (world: OperatorWorld) =>
    runConsenting(world, operations.rebootAll(), new AbortController().signal);

  test('reboots each node once, the canary first, with the gates around each', async () => {
    const log: string[] = [];
    const world = await CLUSTERS.four(
      { gates: async ({ node, when }) => void log.push(`${when} ${node}`) },
      'limits: { canary: w-1 }\n',
    );
    const boots = () => world.simulation.inspect().map((machine) => machine.boots);
    const before = boots();

    expect(await rebootAll(world)).toMatchObject({ exit: 0 });
    expect(boots()).toEqual(before.map((count) => count + 1));
    expect(log).toEqual(['w-1', 'cp-2', 'cp-3', 'cp-1'].flatMap((node) => [`before ${node}`, `after ${node}`]));
  });

  test('does not begin while a node is off', async () => {
    const world = await CLUSTERS.four();
    world.simulation.power('w-1', 'off');

    expect(await rebootAll(world)).toMatchObject({ exit: 5, message: expect.stringContaining('w-1') });
    expect(powerCalls(world)).toEqual([]);
  });
});

test('a pod that the shutdown of the only node has left as Completed is deleted', async () => {
  const world = await CLUSTERS.one({
    async gates({ when }) {
      const [pod] = placedPods(world);
      const path = `/api/v1/namespaces/default/pods/${textAt(pod, 'metadata', 'name')}`;
      if (when === 'after') world.put(path, { status: { phase: 'Succeeded' } });
      return undefined;
    },
  });
  await deploy(world);
  const [old] = await podsOf(world);

  expect(await world.work(REBOOT)).toMatchObject({ exit: 0 });
  await world.clock.advance(10_000);
  expect(await podsOf(world)).toMatchObject([{ phase: 'Running', name: expect.not.stringMatching(old?.name ?? '') }]);
});
