/** Budgets that an operator lifts by itself, and nodes that their owner has closed for pods. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../src/base/once.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { saveWorld } from '../../support/saved-world.ts';

const node = (name: string, role: string, number: number): string =>
  `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.${number}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
const text = `
ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
${node('cp-1', 'controlplane', 11)}
${node('w-1', 'worker', 21)}
${node('w-2', 'worker', 22)}
`;
const REBOOT = { verb: 'reboot', node: 'w-1' } as const;

const broughtUp = once(async () => {
  const first = await operatorWorld({ text });
  expect(await first.apply()).toMatchObject({ exit: 0 });
  return saveWorld(first);
});

type Labels = Readonly<Record<string, string>>;
const PLURALS = { Deployment: 'deployments', StatefulSet: 'statefulsets', PodDisruptionBudget: 'poddisruptionbudgets' };
type Wish = readonly [kind: keyof typeof PLURALS, name: string, spec: object];

function pinned(name: string, host: string, labels: Labels, kind: Wish[0] = 'Deployment'): Wish {
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': host },
    containers: [{ name: 'a', image: 'example.org/a:1' }],
  };
  return [kind, name, { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } }];
}

function budget(name: string, matchLabels: Labels): Wish {
  return ['PodDisruptionBudget', name, { minAvailable: 1, selector: { matchLabels } }];
}

async function worldWith(...wishes: readonly Wish[]): Promise<OperatorWorld> {
  const world = await operatorWorld({ text }, { inside: (await broughtUp())() });
  await world.withKubernetes(async ({ objects }) => {
    for (const [kind, name, spec] of wishes) {
      const apiVersion = kind === 'PodDisruptionBudget' ? 'policy/v1' : 'apps/v1';
      const metadata = { namespace: 'default', name };
      const place = { apiVersion, plural: PLURALS[kind], ...metadata };
      await objects.apply(place, { apiVersion, kind, metadata, spec }, { manager: 'test', force: true });
    }
    // The simulated scheduler places pods when they are read.
    await objects.list({ apiVersion: 'v1', plural: 'pods' });
  });

  return world;
}

describe('a budget that its operator lifts after the cordon', () => {
  const manager = { 'longhorn.io/component': 'instance-manager', 'longhorn.io/node': 'w-1' };
  const instance = (role: string): Labels => ({ 'cnpg.io/cluster': 'db', 'cnpg.io/instanceRole': role });
  const primary = [pinned('db-1', 'w-1', instance('primary')), budget('db-primary', instance('primary'))];

  test.each([
    ['Longhorn', [pinned('engine', 'w-1', manager), budget('engine', manager)]],
    ['CloudNativePG', [...primary, pinned('db-2', 'w-2', instance('replica'))]],
  ])('of %s is no warning, and the drain ends without a consent', async (operator, wishes) => {
    const world = await worldWith(...wishes);

    const { findings } = await world.preview(REBOOT);
    const result = await world.work(REBOOT);

    expect(findings.filter(({ rule }) => rule === 'drain-budget')).toMatchObject([
      { severity: 'notice', message: expect.stringContaining(operator) },
    ]);
    expect(result, result.message).toMatchObject({ exit: 0 });
  });

  test('holds a database without a standby, and neither the plan nor the failure suggests to suspend it', async () => {
    const world = await worldWith(...primary);

    const { findings } = await world.preview(REBOOT);
    const result = await world.work(REBOOT);

    const hint = expect.stringContaining('`enablePDB: false`');
    expect(findings).toContainEqual(expect.objectContaining({ severity: 'warning', hint }));
    expect(JSON.stringify(findings)).not.toContain('suspend');
    expect(result).toMatchObject({ exit: 3, hint });
  });
});

describe('a node that its owner has closed for new pods', () => {
  const place = { apiVersion: 'v1', plural: 'nodes', name: 'w-1' };

  test.each([
    ['its cordon', 'Deployment', { unschedulable: true }],
    ['its taint repair', 'StatefulSet', { taints: [{ key: 'repair', effect: 'NoSchedule' }] }],
  ] as const)('is back although %s keeps the pod of a %s Pending', async (barrier, kind, spec) => {
    const world = await worldWith(pinned('bound', 'w-1', { app: 'bound' }, kind));
    await world.withKubernetes(({ objects }) => objects.merge(place, { spec }));
    const start = world.clock.now();

    const { findings } = await world.preview(REBOOT);
    const result = await world.work(REBOOT);

    expect(JSON.stringify(findings)).toContain(`${barrier} stays, and keeps default/bound-`);
    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(world.clock.now() - start).toBeLessThan(5 * 60_000);
    expect(JSON.stringify(world.events)).toContain(`${barrier} keeps pods of ${kind} default/bound Pending`);
    expect(await world.withKubernetes(({ objects }) => objects.get(place))).toMatchObject({ spec });
  });

  test('does not hold the end of `ichor apply`', async () => {
    const changed = `${text}patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]\n`;
    const world = await operatorWorld({ text: changed }, { inside: (await broughtUp())() });
    await world.withKubernetes(({ objects }) => objects.merge(place, { spec: { unschedulable: true } }));
    const start = world.clock.now();

    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(world.clock.now() - start).toBeLessThan(60_000);
  });
});
