/** What a running cluster keeps on its way to the next minors, and what the plan says before. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { heldBackFindings } from '../../../../src/lifecycle/add-ons/index.ts';
import type { PlanInput } from '../../../../src/lifecycle/core/step/draft.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { read } from '../../../../src/observe/facts/observation.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { document, variedFile } from '../../../support/checked.ts';
import { broughtUp, edited } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const file = (...variations: readonly string[]): string =>
  variedFile('w: null, scheduling: true, secrets: secrets.yaml', ...variations);
const found = ({ findings }: Plan, rule: string) => findings.filter((one) => one.rule === rule);
const configOf = (world: OperatorWorld): string => world.simulation.world().machines['cp']?.run?.config?.text ?? '';
const confirmed = ['reboot:cp'];

const LONGHORN = 'features: { longhorn: { install: true } }';
const NEXT = 'talos: v1.14.7';
const running = once(() => broughtUp(file(LONGHORN)));
const FOLDER = [
  /destination: \/var\/lib\/longhorn\n/,
  /"path":"\/var\/lib\/longhorn"/,
  /imageGCHighThresholdPercent: 70/,
];

test('Longhorn keeps its folder and its mount through the upgrade, and a rebuild names the replicas', async () => {
  const world = await edited(file(LONGHORN, NEXT), { confirmed }, running);

  expect(await world.apply()).toMatchObject({ exit: 0 });

  for (const part of FOLDER) expect(configOf(world)).toMatch(part);
  expect((await world.plan()).plan.steps).toEqual([]);
  const { signal } = new AbortController();
  const { plan } = await world.using((opened) =>
    opened.run(operations.rebuildAll(), { approve: async () => false }, signal),
  );
  expect(plan && found(plan, 'replicas-wiped')).toMatchObject([
    { message: expect.stringContaining('/var/lib/longhorn') },
  ]);
});

test('a new node on 1.14 has the same folder, and the kubelet settings of other features', async () => {
  const world = await operatorWorld(file(NEXT, LONGHORN, 'features: { metrics-server: true }'));

  expect(await world.apply()).toMatchObject({ exit: 0 });

  for (const part of [...FOLDER, /rotate-server-certificates/, /defaultRuntimeSeccompProfileEnabled: true/])
    expect(configOf(world)).toMatch(part);
  expect(configOf(world)).not.toContain('kind: KubeletConfig');
});

test('a volume that arrives with the upgrade is not taken for the place of the replicas', async () => {
  const volume = `patches: [${document('UserVolumeConfig', 'name: longhorn, volumeType: directory')}]`;
  const world = await edited(file(LONGHORN, NEXT, volume), { confirmed }, running);

  const { plan } = await world.plan();

  expect(found(plan, 'talos-change').map(({ message }) => message)).toContainEqual(
    expect.stringContaining('replicas stay in /var/lib/longhorn'),
  );
  expect(await world.apply()).toMatchObject({ exit: 0 });
  for (const part of FOLDER) expect(configOf(world)).toMatch(part);
});

test('the plan gives the order for a Kubernetes that Cilium holds back, and no plan of that order warns', async () => {
  const versions = (talos: string, kubernetes: string, cilium: string): string =>
    file(`talos: ${talos}, kubernetes: ${kubernetes}, network: { cni: { cilium: { version: ${cilium} } } }`);
  let world = await edited(versions('v1.14.7', 'v1.36.8', '1.19.6'), {}, () =>
    broughtUp(versions('v1.13.9', 'v1.34.3', '1.19.6')),
  );

  expect(found((await world.plan()).plan, 'kubernetes-held-back')).toMatchObject([
    {
      severity: 'warning',
      message: 'Cilium 1.19.6 is not tested with Kubernetes 1.36 or later',
      hint: expect.stringContaining(
        ': `talos: v1.14.7` with `kubernetes: v1.35.12`; Cilium 1.20; `kubernetes: v1.36.8`.',
      ),
    },
  ]);

  for (const [kubernetes, cilium] of [
    ['v1.35.12', '1.19.6'],
    ['v1.35.12', '1.20.6'],
    ['v1.36.8', '1.20.6'],
  ] as const) {
    world = await operatorWorld(versions('v1.14.7', kubernetes, cilium), { inside: world, confirmed });
    expect(found((await world.plan()).plan, 'kubernetes-held-back')).toEqual([]);
    expect(await world.apply()).toMatchObject({ exit: 0 });
  }
});

test('a Kubernetes minor that no Cilium is tested with is a warning, and a patch release is none', async () => {
  const versions = (kubernetes: string): string =>
    file(`talos: v1.14.7, kubernetes: ${kubernetes}, network: { cni: { cilium: { version: 1.20.6 } } }`);
  const inside = await edited(versions('v1.36.8'), {}, () => broughtUp(versions('v1.36.3')));
  const minor = await operatorWorld(versions('v1.37.3'), { inside });

  expect(found((await inside.plan()).plan, 'cni-untested')).toEqual([]);
  expect(found((await minor.plan()).plan, 'cni-untested')).toMatchObject([
    { severity: 'warning', message: expect.stringContaining('not tested with Kubernetes 1.37') },
  ]);
});

test.each([', ', ' } }, { cluster: { '])('manifests stay beside their headers, divided by %j', async (between) => {
  const manifests = 'proxy: { mode: nftables }, extraManifests: ["https://a.test/m.yaml"]';
  const patches = `cp: { patches: [{ cluster: { ${manifests}${between}extraManifestHeaders: { Accept: yaml } } }] }`;

  const { rendered } = await operatorWorld(file(NEXT, patches));

  expect(rendered.get('cp')?.config).toMatch(/ extraManifests:\n[^]* extraManifestHeaders:\n/);
});

test('the plan warns of a Kubernetes beyond the range of a running chart', () => {
  const addons = [{ name: 'longhorn', version: '1.9.0', kubeVersion: '>=1.25.0-0, <1.37.0-0' }];
  const input = { observation: { platform: read({ addons, networkAgents: [] }, 'test') } } as unknown as PlanInput;
  const to = (version: string) => heldBackFindings(input, [{ part: 'kubernetes', version }], 'v1.35.4');

  expect(to('v1.36.8')).toEqual([]);
  expect(to('v1.37.3')).toMatchObject([{ message: expect.stringContaining('longhorn 1.9.0 needs Kubernetes >=1.25') }]);
});
