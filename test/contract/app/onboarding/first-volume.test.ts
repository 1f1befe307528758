/** local-path on nodes without a declared volume: it needs no wipe, and no later edit or operation takes its data unannounced. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { loadConfigured } from '../../../../src/render/configured.ts';
import { visibleFiles } from '../../../../src/sim/machine/written-files.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, volumesOn, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { objectsWithData } from '../../../support/pods-with-data.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const ID = 'u-local-path-provisioner';
const FOLDER = '/var/mnt/local-path-provisioner/pvc-1_kube-system_pinned';
const FILE = `${FOLDER}/kept`;
const ERASE = [`erase:cp-1/${ID}`];

const PLAIN = `${fileOf({ controlPlanes: 1, talos: 'v1.14.7' })}scheduling: true\n`;
const FEATURE = 'features: { local-path: { install: true } }\n';
const onSecondDisk = (name: string): string => `volumes: { ${name}: { disk: { serial: N1 } } }\n`;
const DISKS = [
  { name: 'sda', sizeBytes: 64 * 2 ** 30, transport: 'ata' },
  { name: 'nvme0n1', sizeBytes: 10 * 2 ** 30, transport: 'nvme', serial: 'N1' },
] as const;

async function applied(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await operatorWorld(text, options);
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
  return world;
}

const plain = once(async () => saveWorld(await applied(PLAIN, { machine: (made) => ({ ...made, disks: DISKS }) })));

/** The node has a claim with a file, in the form that the provisioner creates. */
const used = once(async () => {
  const world = await applied(PLAIN + FEATURE, { inside: (await plain())() });
  const path = '/api/v1/persistentvolumes/pinned';
  const volume = objectsWithData('cp-1')[path];
  const spec = Object.fromEntries(Object.entries(volume.spec).filter(([key]) => key !== 'local'));
  world.put(path, { ...volume, spec: { ...spec, hostPath: { path: FOLDER, type: 'DirectoryOrCreate' } } });
  world.simulation.fault('cp-1', { kind: 'file', path: FILE });

  return saveWorld(world);
});

const edited = async (more: string, saved = used): Promise<OperatorWorld> =>
  operatorWorld(PLAIN + more, { inside: (await saved())() });
const run = (world: OperatorWorld, operation: Operation) =>
  world.using((opened) => opened.run(operation, {}, new AbortController().signal));
const typeOn = async (world: OperatorWorld) => (await volumesOn(world, 'cp-1')).find(({ id }) => id === ID)?.type;
const hasFile = ({ simulation }: OperatorWorld): boolean =>
  visibleFiles(simulation.view('cp-1').machine).includes(FILE);
const messagesOf = (plan: Plan | undefined, wanted: string): readonly string[] =>
  (plan?.findings ?? []).flatMap(({ rule, message }) => (rule === wanted ? [message] : []));
const CLAIM = [expect.stringContaining(`kube-system/pinned at ${FOLDER}`)];

const CONTAINER = `${PLAIN.replace('platform: metal', 'platform: container').replace(/^ +mac:[^]*/m, '')}scheduling: true\n`;
const OLD = `${fileOf({ controlPlanes: 1, talos: 'v1.11.6' })}scheduling: true\n`;

test.each<[string, readonly string[]]>([
  ['a machine', [PLAIN]],
  ['a container', [CONTAINER]],
  ['a machine that was installed with Talos 1.11', [OLD, OLD.replace('v1.11.6', 'v1.12.11')]],
])('%s gets local-path with one edit and one apply, without a consent or a reboot', async (_, [first = '', next]) => {
  const inside = await applied(first);
  if (next !== undefined) await applied(next, { inside, confirmed: ['reboot:cp-1'] });
  const { boots } = inside.simulation.view('cp-1').machine;

  const world = await applied((next ?? first) + FEATURE, { inside });

  expect([await typeOn(world), world.simulation.view('cp-1').machine.boots]).toEqual(['directory', boots]);
  expect((await world.status()).conditions.find(({ name }) => name === 'feature-local-path')).toMatchObject({
    state: 'succeeded',
  });
  expect((await world.plan()).plan.steps).toEqual([]);
});

test('a volume for something else leaves the directory in use', async () => {
  const world = await applied(PLAIN + FEATURE + onSecondDisk('media'), { inside: (await used())() });

  expect([await typeOn(world), hasFile(world)]).toEqual(['directory', true]);
});

test('the plan that chooses another volume names the claims that stay behind', async () => {
  const world = await edited(FEATURE.replace('install', 'volume: data, install') + onSecondDisk('data'));

  expect(messagesOf((await world.plan()).plan, 'volumes-lost')).toEqual(CLAIM);
});

test('a declared volume replaces the directory only with consent, and only a wipe brings the directory back', async () => {
  const declared = FEATURE + onSecondDisk('local-path-provisioner');
  const inside = await edited(declared);

  const refused = await inside.apply();

  expect([refused.exit, messagesOf(refused.plan, 'volumes-lost'), hasFile(inside)]).toEqual([4, CLAIM, true]);

  await applied(PLAIN + declared, { inside, confirmed: ERASE });
  inside.simulation.fault('cp-1', { kind: 'file', path: FILE });
  const undeclared = await operatorWorld(PLAIN + FEATURE, { inside, confirmed: ERASE });
  const kept = await undeclared.apply();

  expect([kept.exit, await typeOn(inside), hasFile(inside)]).toEqual([4, 'partition', true]);
  expect(messagesOf(kept.plan, 'local-path-volume')).toEqual([expect.stringContaining('does not declare')]);

  expect(await run(undeclared, operations.wipe({ node: 'cp-1', volume: ID }))).toMatchObject({ exit: 0 });
  expect([await typeOn(inside), (await undeclared.apply()).exit]).toEqual(['directory', 0]);
});

test('the provisioner is installed after its volume is ready', async () => {
  const { plan } = await (await edited(FEATURE, plain)).plan();

  expect(plan.steps.find(({ id }) => id === 'install-addon/local-path')?.waitsFor).toContain(`volume-ready/cp-1/${ID}`);
});

test('only the plan that creates the directory says that it lies on EPHEMERAL, once for all nodes', async () => {
  const noticesOf = async (world: OperatorWorld) => messagesOf((await world.plan()).plan, 'volume-on-ephemeral');
  const fresh = await operatorWorld(fileOf({ controlPlanes: 3 }) + FEATURE);
  await fresh.clock.advance(300_000);
  const dead = await edited(FEATURE);
  dead.simulation.fault('cp-1', { kind: 'dead' });

  expect(await noticesOf(fresh)).toEqual([expect.stringContaining('cp-1 cp-2 cp-3')]);
  expect(await noticesOf(await edited(FEATURE, plain))).toEqual([
    expect.stringMatching(/EPHEMERAL partition, which is erased by a restore/),
  ]);
  for (const later of [await edited(FEATURE), await edited(FEATURE + onSecondDisk('media')), dead])
    expect(await noticesOf(later)).toEqual([]);
});

test.each<[string, (snapshot: ReturnType<typeof createMemoryDatabaseFile>) => Operation]>([
  ['a restore', (snapshot) => operations.restore({ snapshot })],
  ['a reset', () => operations.reset({ node: 'cp-1', graceful: false })],
  ['a reset of the system disk', () => operations.reset({ node: 'cp-1', what: ['system-disk'], graceful: false })],
  ['a wipe of EPHEMERAL', () => operations.wipe({ node: 'cp-1', volume: 'EPHEMERAL' })],
  ['a rebuild', () => operations.rebuildAll()],
  ['destroying the cluster', () => operations.destroyAll()],
])('the plan of %s names the claim in the directory', async (_, operationFor) => {
  const world = await edited(FEATURE);
  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));

  const { plan, message } = await run(world, operationFor(snapshot));

  expect([messagesOf(plan, 'volumes-lost'), hasFile(world)], message).toEqual([CLAIM, true]);
});

test('a wipe of the directory is refused, since it would leave the files', async () => {
  const result = await run(await edited(FEATURE), operations.wipe({ node: 'cp-1', volume: ID }));

  expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('Talos cannot wipe') });
});

test.each([
  ['longhorn-needs-volume', 'patches: [{ apiVersion: v1alpha1, kind: KubeletConfig }]\n'],
  ['ephemeral-takes-all', 'volumes: { longhorn: { size: 20GiB, disk: system } }\n'],
])('the hint of %s gives Longhorn a volume without a wipe', async (rule, cause) => {
  const feature = 'features: { longhorn: true }\n';
  const { findings } = await loadConfigured({ path: 'cluster.yaml', readFile: () => PLAIN + feature + cause });
  const patch = /`(\{apiVersion.*?)`/.exec(findings.find((one) => one.rule === rule)?.hint ?? '')?.[1];

  const { plan } = await (await edited(`${feature}patches: [${patch}]\n`, plain)).plan();

  expect(plan.steps.map(({ id }) => id)).toContain('volume-ready/cp-1/u-longhorn');
  expect(plan.steps.filter(({ impact }) => impact === 'destroys')).toEqual([]);
});
