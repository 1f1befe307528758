/** Whichever Kubernetes request fails, no fault is taken for gone, and a healthy cluster is not taken for broken. */
import { expect, test } from 'vitest';
import { once } from '../../../src/base/once.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { gatherEvidence } from '../../../src/health/gather/gather.ts';
import { resultsOf } from '../../../src/health/judge.ts';
import { overallState } from '../../../src/health/overall.ts';
import { recordFailedTests } from '../../../src/health/pod-probe/failure-record.ts';
import type { HealthResult } from '../../../src/health/results.ts';
import { defineRule, type Rule } from '../../../src/health/rule.ts';
import { onCluster } from '../../../src/health/search.ts';
import { conditionOf, conditions, fields, namespacedName } from '../../../src/kubernetes/kinds/fields.ts';
import { defineKind } from '../../../src/kubernetes/kinds/kind.ts';
import { deleteObject } from '../../../src/sim/cluster/written-objects.ts';
import type { CallFault } from '../../../src/sim/faults.ts';
import type { Simulation } from '../../../src/sim/simulation.ts';
import { FILE } from '../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { requestsDuring, SERVER_ERROR } from '../../support/kubernetes-requests.ts';
import { putObject } from '../../support/put-object.ts';
import { saveWorld } from '../../support/saved-world.ts';
import { watchedFleet } from '../../support/watched-fleet.ts';

const { signal } = new AbortController();
/** Up to 1.12, Talos recreates a deleted kube-proxy. */
const TEXT = FILE.replace('v1.12.11', 'v1.13.9');
const API_SERVICES = 'GET /apis/apiregistration.k8s.io/v1/apiservices';
/** Without these, the API counts as down, which is a fault of its own. */
const SIGNS_OF_LIFE = ['GET /readyz', 'GET /version', 'GET /api/v1/nodes'];

const saved = once(async () => {
  const world = await operatorWorld(TEXT);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  await world.clock.advance(10 * 60_000);

  return saveWorld(world);
});

async function healthyWorld(): Promise<OperatorWorld> {
  return operatorWorld(TEXT, { inside: (await saved())() });
}

function addKind(simulation: Simulation, plane: string, [group, kind, plural]: readonly string[]): void {
  const name = `${plural}.${group}`;
  const versions = [{ name: 'v1', served: true, storage: true }];

  putObject(simulation, plane, `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`, {
    metadata: { name },
    spec: { group, names: { kind, plural }, scope: 'Namespaced', versions },
  });
}

/** Deletes kube-proxy, and adds a database that is down. */
async function breakCluster(simulation: Simulation, plane: string, pass: (ms: number) => Promise<unknown>) {
  const kind = { apiVersion: 'apps/v1', plural: 'daemonsets', kind: 'DaemonSet', isNamespaced: true, short: [] };
  simulation.act(plane, (turn) => deleteObject(turn, { kind, namespace: 'kube-system', name: 'kube-proxy' }));

  addKind(simulation, plane, ['postgresql.cnpg.io', 'Cluster', 'clusters']);
  await pass(60_000);
  putObject(simulation, plane, '/apis/postgresql.cnpg.io/v1/namespaces/default/clusters/db', {
    metadata: { name: 'db', namespace: 'default' },
    spec: { instances: 1 },
    status: { phase: 'Failed', readyInstances: 0 },
  });
}

async function brokenWorld(): Promise<OperatorWorld> {
  const world = await healthyWorld();
  await breakCluster(world.simulation, 'cp-1', (ms) => world.clock.advance(ms));
  await world.withKubernetes(({ objects }) => recordFailedTests(objects, [{ node: 'w-1', what: 'reach DNS' }], signal));

  return world;
}

async function statusResults(world: OperatorWorld): Promise<readonly HealthResult[]> {
  return (await world.status()).results;
}

function doctorResults(world: OperatorWorld, rules?: readonly Rule[]): Promise<readonly HealthResult[]> {
  return world.using(async ({ status, sessions }) => {
    const options = { sessions, clock: world.clock, findings: [], onSecrets() {}, rules };
    const evidence = await gatherEvidence((await status(signal)).evidence, options, signal);

    return resultsOf({ evidence, causes: diagnose(evidence, rules) }, rules);
  });
}

/** Looks once for each request of the view, while every attempt at that request fails. */
async function withEachFailing(
  world: OperatorWorld,
  look: (world: OperatorWorld) => Promise<readonly HealthResult[]>,
  fault: CallFault = SERVER_ERROR,
): Promise<ReadonlyMap<string, readonly HealthResult[]>> {
  const { simulation } = world;
  const seen = new Map<string, readonly HealthResult[]>();

  for (const method of new Set(await requestsDuring(simulation, () => look(world)))) {
    simulation.faults.add({ method, fault });
    seen.set(method, await look(world));
    simulation.faults.clear();
  }

  expect(seen.size).toBeGreaterThan(25);
  return seen;
}

function idsIn(results: readonly HealthResult[], state: HealthResult['state']): readonly string[] {
  return [...new Set(results.filter((result) => result.state === state).map(({ id }) => id))];
}

test.each([
  ['status', statusResults],
  ['the doctor', (world: OperatorWorld) => doctorResults(world)],
])('no failed result of %s turns good', async (_, look) => {
  const world = await brokenWorld();
  const failed = idsIn(await look(world), 'failed');
  expect(failed).toEqual(expect.arrayContaining(['manifest-object-missing', 'storage-unavailable', 'pod-test-failed']));

  for (const [request, results] of await withEachFailing(world, look)) {
    const stillOpen = [...idsIn(results, 'failed'), ...idsIn(results, 'unknown')];

    expect(
      failed.filter((id) => !stillOpen.includes(id)),
      request,
    ).toEqual([]);
  }
});

test.each([
  ['500', SERVER_ERROR],
  ['403', { kind: 'refused', code: 'PermissionDenied', message: 'forbidden' } as const],
])('after an answer %s, a healthy cluster has unknown results and no failed one', async (_, fault) => {
  const world = await healthyWorld();
  expect(idsIn(await statusResults(world), 'unknown')).toEqual([]);

  const seen = [...(await withEachFailing(world, statusResults, fault))];
  const where = (isSo: (results: readonly HealthResult[]) => boolean): readonly string[] =>
    seen.filter(([, results]) => isSo(results)).map(([request]) => request);

  expect(where((results) => overallState(results) === 'failed').toSorted()).toEqual(SIGNS_OF_LIFE.toSorted());

  // Discovery of the groups only saves requests, and the Lease only explains faults.
  expect(where((results) => idsIn(results, 'unknown').length === 0)).toEqual([
    'GET /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/ichor',
  ]);
});

test('a list that answers 404 although discovery has its kind is unread', async () => {
  const world = await brokenWorld();
  const fault = { kind: 'refused', code: 'NotFound', message: 'not found' } as const;
  world.simulation.faults.add({ method: 'GET /apis/postgresql.cnpg.io/v1/clusters', fault });

  expect(idsIn(await statusResults(world), 'unknown')).toContain('storage-unavailable');
});

test('no alert resolves while a request of the poll fails', async () => {
  const fleet = await watchedFleet({ home: 2 });
  const simulation = fleet.simulation('home');
  await breakCluster(simulation, 'node-0', fleet.clock.pass);
  const watch = await fleet.watch('--alert-after 0');
  const standing = ['ProblemFound manifest-object-missing', 'Drift', 'StorageUnhealthy storage-unavailable/cnpg'];
  for (const alert of standing) await fleet.told(`firing home ${alert}`);

  for (const method of new Set(await requestsDuring(simulation, () => watch.looks('home')))) {
    simulation.faults.add({ method, fault: SERVER_ERROR });
    await watch.looks('home', 2);
    simulation.faults.clear();

    expect(
      standing.filter((alert) => fleet.receiver.told().includes(`resolved home ${alert}`)),
      method,
    ).toEqual([]);
  }
});

test('status and the doctor say that the health is unknown, and exit with 5', async () => {
  const fleet = await watchedFleet({ home: 2 });
  const { faults } = fleet.simulation('home');

  async function run(words: string) {
    const lines: string[] = [];
    const command = fleet.start(`${words} --file clusters/home.yaml`, { onLine: (line) => lines.push(line) });

    return { exit: await command.ended(), text: lines.join('\n') };
  }

  // The second look succeeds.
  faults.add({ method: API_SERVICES, nth: 1, times: 4, fault: SERVER_ERROR });
  expect(await run('status')).toEqual({ exit: 0, text: expect.stringContaining('home: healthy') });

  faults.add({ method: API_SERVICES, fault: SERVER_ERROR });
  const screen =
    /home: health unknown.*\? Could not read APIServices: .*leader changed\s+Not checked: api-service-down/s;
  expect(await run('status')).toEqual({ exit: 5, text: expect.stringMatching(screen) });
  expect(await run('doctor')).toEqual({ exit: 5, text: expect.stringContaining('home: health unknown') });
  expect((await run('status --output json')).text).toMatch(/"notChecked": \[\s*"api-service-down"\s*\]/);

  faults.clear();
  faults.add({ method: 'GET /api/v1/persistentvolumes', fault: SERVER_ERROR });
  const advisory = /home: healthy.*- Could not read PersistentVolumes: .*Not checked: .*volumes-on-dead-node/s;
  expect(await run('status')).toEqual({ exit: 0, text: expect.stringMatching(advisory) });
});

test('a rule for a custom resource needs no reader of its own', async () => {
  const kind = defineKind('external-secrets.io/v1', 'externalSecrets', () => ({
    status: fields({ conditions: conditions() }),
  }));
  const rule = defineRule({
    id: 'external-secret-fails',
    component: 'workloads',
    reads: ['objects'],
    needs: [kind],
    title: 'An ExternalSecret is not ready',
    why: 'Its Secret is missing or out of date.',
    remedy: 'Correct its key, or the credentials of its SecretStore.',
    find: onCluster(({ externalSecrets }) => ({
      evidence: externalSecrets.filter((one) => conditionOf(one, 'Ready')?.status === 'False').map(namespacedName),
    })),
  });
  const world = await healthyWorld();
  const state = async () => (await doctorResults(world, [rule])).find(({ id }) => id === rule.id)?.state;
  const put = (status: object): void =>
    world.put('/apis/external-secrets.io/v1/namespaces/default/externalsecrets/db', {
      metadata: { name: 'db', namespace: 'default' },
      status,
    });

  expect(await state(), 'without the CRD').toBe('good');

  addKind(world.simulation, 'cp-1', ['external-secrets.io', 'ExternalSecret', 'externalsecrets']);
  await world.clock.advance(60_000);
  put({ conditions: [{ type: 'Ready', status: 'False' }] });
  expect(await state()).toBe('failed');

  put({ conditions: 'fine' });
  expect(await state(), 'with an object that does not parse').toBe('unknown');
});
