/** Versions and defaults are held against the cluster as it runs, not against the file alone. */
import { expect, test } from 'vitest';
import { convergeUnattended } from '../../../../src/lifecycle/apply/index.ts';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const REBOOT = { confirmed: ['reboot:cp-1'] };

test.each([
  ['Talos', FILE.replace('v1.12.11', 'v1.12.9')],
  ['Kubernetes', FILE.replace('v1.33.6', 'v1.33.4')],
])('a file that is behind in %s is a downgrade, which only its own word allows', async (product, text) => {
  const refused = await edited(text, {
    confirmed: ['reboot:cp-1', 'reboot:w-1', 'downgrade:cp-1/etcd', 'downgrade:w-1/config'],
  });
  const before = refused.changes();

  const { plan } = await refused.plan();
  expect(plan.findings.filter(({ rule }) => rule === 'downgrade')).toMatchObject([
    { message: expect.stringMatching(`${product} .* is a downgrade .* for cp-1, w-1`) },
  ]);
  expect(await refused.apply()).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('downgrade:cp-1,downgrade:w-1'),
  });
  expect(refused.changes()).toEqual(before);

  const allowed = await edited(text, { confirmed: ['reboot:cp-1', 'downgrade:cp-1', 'downgrade:w-1'] });
  expect(await allowed.apply()).toMatchObject({ exit: 0 });
  expect((await allowed.plan()).plan.steps).toEqual([]);
});

const OLD = FILE.replace('v1.12.11', 'v1.13.9').replace('v1.33.6', 'v1.36.3');
const NEW = OLD.replace('v1.13.9', 'v1.14.1');
const onNewest = (name: string, number: number): string =>
  line(name, number).replace('{ role', '{ talos: v1.14.1, role');

/** With blank machines for w-2 and cp-2. */
const upgraded = once(async () => {
  const machines = await operatorWorld({ text: OLD + onNewest('w-2', 22) + line('cp-2', 12) });
  expect(await (await operatorWorld({ text: OLD }, { inside: machines })).apply()).toMatchObject({ exit: 0 });
  const run = await operatorWorld({ text: NEW }, { inside: machines, ...REBOOT });
  expect(await run.apply()).toMatchObject({ exit: 0 });
  return saveWorld(run);
});

const DEFAULTS = /workloadIsolation: true|FilesystemTrimConfig|secure: true/g;
const ISOLATED = 'patches: [{ apiVersion: v1alpha1, kind: SecurityProfileConfig, workloadIsolation: true }]';

async function expectSettled(run: OperatorWorld, node: string): Promise<void> {
  const { plan } = await run.plan();
  expect(plan.steps).toEqual([]);
  expect(plan.differences.filter((one) => one.node === node && one.isInert !== true)).toEqual([]);
}

test.each([
  ['nothing', '', []],
  ['a size of EPHEMERAL', 'volumes: { EPHEMERAL: { size: 40GB } }, ', []],
  ['isolation', `${ISOLATED}, `, ['workloadIsolation: true']],
])('a node that joins an upgraded cluster behaves like it, where the file asks for %s', async (_, fields, expected) => {
  const run = await edited(NEW + line('w-2', 22).replace('{ role', `{ ${fields}role`), {}, upgraded);

  expect(await run.apply()).toMatchObject({ exit: 0 });

  expect((await activeText(run, 'w-2')).match(DEFAULTS) ?? []).toEqual(expected);
  await expectSettled(run, 'w-2');
  expect((await run.plan()).plan.findings.map(({ rule }) => rule)).not.toContain('unlike-the-cluster');
});

test('a node that is installed anew stays like the others', async () => {
  const run = await edited(NEW, { confirmed: ['erase:w-1'] }, upgraded);
  expect(await run.work({ verb: 'reset', node: 'w-1', what: [], graceful: true, off: false })).toMatchObject({
    exit: 0,
  });

  expect(await run.apply()).toMatchObject({ exit: 0 });

  expect(await activeText(run, 'w-1')).not.toMatch(DEFAULTS);
  await expectSettled(run, 'w-1');
});

test('patches give the defaults of a new cluster to an upgraded one', async () => {
  const patches = [
    'kind: SecurityProfileConfig, workloadIsolation: true',
    'kind: FilesystemTrimConfig, interval: 168h',
    'kind: VolumeConfig, name: EPHEMERAL, mount: { secure: true }',
  ].map((fields) => `  - { apiVersion: v1alpha1, ${fields} }\n`);
  const run = await edited(
    `${NEW}patches:\n${patches.join('')}`,
    { confirmed: ['reboot:cp-1', 'reboot:w-1'] },
    upgraded,
  );

  expect(await run.apply()).toMatchObject({ exit: 0 });

  expect((await activeText(run, 'w-1')).match(DEFAULTS)).toHaveLength(3);
});

test('a node of a new cluster has the defaults of one', async () => {
  const machines = await operatorWorld({ text: NEW + line('w-2', 22) });
  expect(await (await operatorWorld({ text: NEW }, { inside: machines })).apply()).toMatchObject({ exit: 0 });

  expect(await machines.apply()).toMatchObject({ exit: 0 });

  expect((await activeText(machines, 'w-2')).match(DEFAULTS)).toHaveLength(3);
});

test('a control plane with an older etcd than the cluster is not installed', async () => {
  const run = await edited(NEW + line('cp-2', 12).replace('{ role', '{ talos: v1.13.9, role'), {}, upgraded);

  const { plan } = await run.plan();

  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'etcd-too-old', node: 'cp-2' }));
  expect(plan.steps.filter(({ node }) => node === 'cp-2')).toEqual([]);
});

test('an argument that the next etcd lacks goes with the upgrade, or stops it', async () => {
  const withArgument = (text: string, name: string): string =>
    text.replace('cp-1: {', `cp-1: { patches: [{ cluster: { etcd: { extraArgs: { ${name}: "9" } } } }],`);
  const saved = once(() => broughtUp(withArgument(OLD, 'experimental-compaction-batch-limit')));
  const text = withArgument(NEW, 'compaction-batch-limit');

  const world = await edited(text, {}, saved);
  const unattended = convergeUnattended('all', true);
  const { plan } = await world.using((opened) => opened.run(unattended, {}, new AbortController().signal));
  expect(plan?.findings).toContainEqual(
    expect.objectContaining({ rule: 'etcd-argument', severity: 'error', hint: expect.stringContaining('reboot:cp-1') }),
  );
  expect((await world.plan()).plan.findings.map(({ rule }) => rule)).not.toContain('etcd-argument');
  expect(plan?.steps.filter(({ node }) => node === 'cp-1')).toEqual([]);

  const run = await edited(text, REBOOT, saved);
  const step = (await run.plan()).plan.steps.find(({ kind }) => kind === 'upgrade');
  expect([step?.id, String(step?.args['changes'])]).toEqual(['upgrade/cp-1', expect.stringContaining('experimental-')]);
  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(run, 'cp-1')).not.toContain('experimental-');
});

test('multipathd gets its file during the first boot of Talos 1.14', async () => {
  const hardware = (text: string): string => text.replaceAll('{ role', '{ hardware: [multipath], role');
  const patch =
    'patches: [{ apiVersion: v1alpha1, kind: EtcFileConfig, name: multipath.conf, contents: "defaults {}" }]\n';
  const run = await edited(hardware(NEW) + patch, REBOOT, () => broughtUp(hardware(OLD)));

  expect(await run.apply()).toMatchObject({ exit: 0 });

  await expectSettled(run, 'w-1');
});

test('a machine from whose UUID Talos makes no key gets no config that needs one', async () => {
  const patch =
    'patches: [{ apiVersion: v1alpha1, kind: VolumeConfig, name: STATE, encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } }]\n';
  const uuid = '03000200-0400-0500-0006-000700080009';
  const run = await operatorWorld(
    { text: OLD + patch },
    { machine: (one) => (one.name === 'w-1' ? { ...one, uuid } : one) },
  );

  expect(await run.apply()).toMatchObject({
    exit: 4,
    message: expect.stringContaining('refuses to derive a `nodeID` key for STATE'),
  });

  const { plan } = await run.plan();
  expect(plan.findings.filter(({ rule }) => rule === 'disk-key')).toMatchObject([{ severity: 'error', node: 'w-1' }]);
});
