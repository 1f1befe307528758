/** Releases beyond Ichor's tables, from the edit to the empty plan. `vm-next-talos` shows the same on real nodes. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Operation } from '../../../../src/lifecycle/core/index.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { importRunning, valuesIn } from '../../../support/imported-life.ts';
import { operatorShell } from '../../../support/operator-shell.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { NEXT_TALOS } from '../../../support/next-release.ts';

const file = (talos: string, patches = '', ofPlane = ''): string =>
  `${FILE.replace('v1.12.11', talos).replace('v1.33.6', 'v1.36.3').replace('controlplane,', `controlplane, patches: [${ofPlane}],`)}${line('w-2', 22)}patches: [${patches}]\n`;
const document = (kind: string, rest: string): string => `{ apiVersion: v1alpha1, kind: ${kind}, ${rest} }`;
const STARTS = Object.fromEntries(
  ['v1.13.9', 'v1.14.1', 'v1.15.0', NEXT_TALOS].map((talos) => [talos, once(() => broughtUp(file(talos)))]),
);

const KIND = document('FutureConfig', 'word: hush');
const FIELD = '{ machine: { future: { word: hush } } }';
const KEY = document('KubePrismConfig', 'word: hush');
const VALUE = document('ExternalVolumeConfig', 'name: media, filesystemType: smb, mount: { smb: { server: hush } }');
const CONSENTS = ['reboot:cp-1', 'interrupt:cp-1', 'send:FutureConfig', 'send:machine.future'];

async function expectSettled(world: OperatorWorld): Promise<void> {
  const { steps, differences } = (await world.plan()).plan;
  expect([steps.map(({ id }) => id), differences.filter(({ isInert, wasFound }) => !isInert && !wasFound)]).toEqual([
    [],
    [],
  ]);
}

async function applyAndImport(world: OperatorWorld): Promise<string> {
  const run = await world.apply();
  expect(run.exit, run.message).toBe(0);
  await expectSettled(world);
  const { text, findings, variables } = await importRunning(world);
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(text).not.toContain('PRIVATE KEY');

  const secretOf = valuesIn(Object.fromEntries(variables.map(({ name, value = '' }) => [name, value])));
  await expectSettled(await operatorWorld({ text }, { inside: world, secretOf }));
  return text;
}

test.each([
  [NEXT_TALOS, NEXT_TALOS, [KIND, FIELD, KEY, VALUE]],
  ['v1.14.1', 'v1.14.40', [KIND, FIELD, KEY, VALUE]],
  ['v1.13.9', NEXT_TALOS, [KIND, FIELD, VALUE]],
])('from %s to %s, unknown settings are sent, never shown, imported, and removed again', async (from, to, patches) => {
  const world = await edited(file(to, patches.join()), { confirmed: CONSENTS }, STARTS[from]);

  const { plan } = await world.plan();
  const imported = await applyAndImport(world);

  expect(JSON.stringify(plan)).not.toContain('hush');
  expect(plan.findings.filter(({ rule }) => rule === 'talos-without-notes')).toHaveLength(from === to ? 0 : 1);
  expect(imported).toContain('FutureConfig');
  expect(imported).not.toMatch(/word: hush/);

  const running = await activeText(world, 'w-2');
  expect(running.match(/hush/g)).toHaveLength(patches.length);
  expect(running.includes('KubeClusterConfig')).toBe(from !== 'v1.13.9');

  const without = await operatorWorld({ text: file(to) }, { inside: world, confirmed: CONSENTS });
  expect(await without.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(without, 'w-2')).not.toContain('hush');
});

test('an unknown kind needs a consent', async () => {
  const { plan } = await (await edited(file(NEXT_TALOS, KIND), {}, STARTS[NEXT_TALOS])).plan();

  expect(plan.steps).toEqual([]);
  expect(plan.differences[0]?.why).toContain('`--confirm send:FutureConfig,interrupt:cp-1`');
});

test.each([KIND, FIELD, KEY, VALUE])('%s goes to one worker first', async (patch) => {
  const text = `${file(NEXT_TALOS).replaceAll('worker,', `worker, patches: [${patch}],`)}limits: { maxUnavailable: 2 }\n`;

  const { plan } = await (await edited(text, { confirmed: CONSENTS }, STARTS[NEXT_TALOS])).plan();
  const steps = plan.steps.filter(({ kind }) => kind !== 'probe-pods');

  expect(steps.map(({ node }) => node)).toEqual(['w-1', 'w-2']);
  expect(steps[1]?.waitsFor).toContain(steps[0]?.id);
});

test('a volume of an unknown type is ready on one worker before the next gets it', async () => {
  const patch = document('UserVolumeConfig', 'name: data, volumeType: future');
  const text = file(NEXT_TALOS).replaceAll('worker,', `worker, patches: [${patch}],`);

  const { steps } = (await (await edited(text, { confirmed: CONSENTS }, STARTS[NEXT_TALOS])).plan()).plan;

  const ready = steps.find(({ kind, node }) => kind === 'volume-ready' && node === 'w-1');
  expect(steps.find(({ id }) => id === 'apply-volumes/w-2')?.waitsFor).toContain(ready?.id);
});

describe("a later patch release, and a worker's setting that Talos 1.14.9 refuses", () => {
  const sizeless = document('RawVolumeConfig', 'name: data, provisioning: { diskSelector: { match: "!system_disk" } }');
  const sound = FILE.replace('v1.12.11', 'v1.14.40').replace('v1.33.6', 'v1.36.3');
  const text = `${sound.replace('worker,', `worker, patches: [${sizeless}],`)}labels: { a: b }\n`;
  const running = once(async () => {
    const first = await operatorWorld(sound, { inside: await operatorWorld(text) });
    expect(await first.apply()).toMatchObject({ exit: 0 });
    return saveWorld(first);
  });

  async function booted(): Promise<OperatorWorld> {
    const world = await operatorWorld(text);
    await world.clock.advance(120_000);
    return world;
  }

  test.each<[string, () => Promise<OperatorWorld>, Operation]>([
    ['the first apply', booted, operations.apply()],
    ['an edit', () => edited(text, {}, running), operations.apply()],
    [
      'a rebuild',
      () => edited(text, { confirmed: ['destroy:home', 'erase:cp-1', 'erase:w-1'] }, running),
      operations.rebuildAll(),
    ],
  ])('%s prints the warning, and the worker refuses before any step', async (_, open, operation) => {
    const result = await (await open()).using((opened) => opened.run(operation, {}, new AbortController().signal));

    expect(result.plan?.findings.filter(({ rule }) => rule === 'newer-than-ichor')).toMatchObject([
      { node: 'w-1', message: expect.stringContaining('by the rules of Talos v1.14.9'), where: { line: 10 } },
    ]);
    expect(result).toMatchObject({
      exit: 4,
      outcomes: [],
      message: expect.stringMatching(/^w-1 (refuses|would refuse) its config.*minSize/s),
    });
  });
});

const OTHER_CA = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const AS_FIELD = '{ cluster: { etcd: { extraArgs: { election-timeout: "4321" } } } }';
const AS_DOCUMENT = document('EtcdMemberConfig', 'extraArgs: { election-timeout: "4321" }');
const ACCEPTED = document('EtcdCAConfig', `acceptedCAs: [${JSON.stringify(OTHER_CA)}]`);

test.each([
  ['v1.15.0', AS_FIELD, true],
  ['v1.15.0', AS_DOCUMENT, true],
  ['v1.14.1', AS_DOCUMENT, false],
  ['v1.14.1', `${AS_FIELD}, ${ACCEPTED}`, true],
])("a control plane that came up with %s takes %s; etcd's documents: %s", async (from, patch, hasDocuments) => {
  const world = await edited(file('v1.15.0', '', patch), { confirmed: CONSENTS }, STARTS[from]);

  await applyAndImport(world);

  const running = await activeText(world, 'cp-1');
  expect(running).toContain('"4321"');
  expect([running.includes('kind: EtcdCAConfig'), /^ +etcd:/m.test(running)]).toEqual([hasDocuments, !hasDocuments]);
});

test("etcd's CA is rotated in its document", async () => {
  const shell = await operatorShell(file('v1.15.0'));
  const ca = (): string | undefined => shell.simulation.view('cp-1').run?.config?.facts.etcdCa?.crt;
  await shell.ichor('apply --yes');
  const before = ca();

  await shell.ichor('rotate etcd-ca --yes --confirm interrupt:etcd-ca,overwrite:secrets');

  expect(ca()).toContain('CERTIFICATE');
  expect(ca()).not.toBe(before);
  expect(await shell.ichor('plan')).toContain('Nothing to do');
});
