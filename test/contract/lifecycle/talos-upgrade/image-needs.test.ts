/** A feature that is added to, and taken out of, a running cluster: image and documents in one apply. */
import { describe, expect, test } from 'vitest';
import { wantedImages } from '../../../../src/images/node-image.ts';
import { readBootedImage } from '../../../../src/talos-api/resources/extensions.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import {
  activeDocument,
  activeText,
  callsInTurn,
  operatorWorld,
  submitByHand,
  valueAt,
  type OperatorWorld,
  type WorldOptions,
} from '../../../support/example-world.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { isNoInterimProbe, probed } from '../../../support/probed.ts';

interface Wish {
  readonly talos?: string;
  readonly kubernetes?: string;
  readonly features?: string;
  readonly patches?: string;
  readonly planes?: number;
  readonly workers?: number;
}

const TAILSCALE = 'features: { tailscale: { authKey: { env: TS_KEY } } }';

function spec({
  talos = 'v1.13.9',
  kubernetes = 'v1.36.3',
  features = '',
  patches = '',
  planes = 1,
  workers = 1,
}: Wish): string {
  const nodes = [
    ...Array.from({ length: planes }, (_, index) => node(`cp-${index + 1}`, 'controlplane', index + 1)),
    ...Array.from({ length: workers }, (_, index) => node(`w-${index + 1}`, 'worker', index + 11)),
  ];
  return `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: ${talos}
kubernetes: ${kubernetes}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
${nodes.join('\n')}
${features}
${patches}
`;
}

function node(name: string, role: string, number: number): string {
  const two = String(number).padStart(2, '0');
  return `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.1${two}, mac: "00:23:24:00:00:${two}", install: { disk: { serial: S${number} } } }`;
}

function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  // The only voter of etcd goes because it is named.
  return operatorWorld({ text: spec(wish), path: 'cluster.yaml' }, { confirmed: ['reboot:cp-1'], ...options });
}

const MINORS = [
  ['v1.11.6', 'v1.34.1'],
  ['v1.12.11', 'v1.35.4'],
  ['v1.13.9', 'v1.36.3'],
  ['v1.14.1', 'v1.36.3'],
] as const;

const IN_ORDER = ['save-etcd', 'upgrade/cp-1', 'match-image/cp-1', 'upgrade/w-1', 'match-image/w-1'];

function leftAlone({ plan }: RunResult): readonly string[] {
  return (plan?.differences ?? []).flatMap(({ node, differences }) => differences.map(({ path }) => `${node} ${path}`));
}

function evidenceOf(on: OperatorWorld, step: string): string | undefined {
  return on.events
    .flatMap((event) =>
      (event.kind === 'step-done' || event.kind === 'step-skipped') && event.step === step ? [event.evidence] : [],
    )
    .at(-1);
}

describe.each(MINORS)('Talos %s', (talos, kubernetes) => {
  test('tailscale is added: image and documents meet at one boot of each node, and its service runs', async () => {
    const before = await world({ talos, kubernetes });
    await before.apply();
    const after = await world({ talos, kubernetes, features: TAILSCALE }, { inside: before });

    const { plan } = await after.plan();
    const result = await after.apply();

    expect(plan.steps.map(({ id }) => id).filter(isNoInterimProbe)).toEqual(probed(IN_ORDER));
    expect(plan.steps[2]?.args['needs']).toContain('ExtensionServiceConfig/tailscale');
    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
    expect(evidenceOf(after, 'match-image/cp-1')).toContain('has ExtensionServiceConfig/tailscale, ext-tailscale runs');
    expect(leftAlone(result)).toEqual([]);

    for (const node of ['cp-1', 'w-1']) {
      const { extensions } = await after.ask(node, (session) => readBootedImage(session));
      const service = await activeDocument(after, node, 'ExtensionServiceConfig', 'tailscale');
      expect(extensions.map(({ name }) => name)).toEqual(['tailscale']);
      expect(valueAt(service, 'environment')).toContain(`TS_HOSTNAME=${node}`);
    }

    expect(callsInTurn(after, 'Upgrade')).toEqual(['cp-1 Upgrade 1', 'w-1 Upgrade 1']);

    const without = await world(
      { talos, kubernetes },
      { inside: before, confirmed: ['reboot:cp-1', 'interrupt:cp-1'] },
    );
    const removed = await without.apply();

    expect(removed, removed.message).toMatchObject({ exit: 0, plan: { steps: [] } });
    expect(evidenceOf(without, 'match-image/w-1')).toBe('ExtensionServiceConfig/tailscale was removed');
    expect(await activeDocument(without, 'w-1', 'ExtensionServiceConfig')).toBeUndefined();
    expect((await without.ask('w-1', (session) => readBootedImage(session))).extensions).toEqual([]);
  });
});

test('killed at each node between its documents and its image, and started again, it ends the same; a majority of etcd stays', async () => {
  const before = await world({ planes: 3, workers: 0 });
  await before.apply();
  const patches = 'patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]';
  const after = await world({ planes: 3, workers: 0, features: TAILSCALE, patches }, { inside: before });
  const { faults } = before.simulation;
  let fewest = 3;
  before.simulation.onChange(() => {
    for (const { etcd } of Object.values(before.simulation.world().clusters))
      fewest = Math.min(fewest, etcd.members.filter((member) => !member.isLearner && member.isUp).length);
  });

  const killed: number[] = [];
  // The first call is the dry run, the second stores the documents.
  for (const [machine, method, nth] of [
    ['cp-2', 'ApplyConfiguration', 1],
    ['cp-3', 'ApplyConfiguration', 2],
    // It has the VIP, and goes last.
    ['cp-1', 'Upgrade', 1],
  ] as const) {
    faults.add({ machine, method, nth, fault: { kind: 'reply-held' } });
    const stop = new AbortController();
    const forget = faults.onHit(() => stop.abort());
    killed.push((await after.apply(stop.signal)).exit);
    forget();
    faults.clear();
  }

  const last = await after.apply();

  expect(killed).toEqual([130, 130, 130]);
  expect(last, last.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(callsInTurn(after, 'Upgrade')).toEqual(['cp-2 Upgrade 1', 'cp-3 Upgrade 1', 'cp-1 Upgrade 1']);
  expect(fewest).toBe(2);

  for (const name of ['cp-1', 'cp-2', 'cp-3']) {
    const services = await after.ask(name, (session) => session.serviceList());
    expect(services.find(({ id }) => id === 'ext-tailscale')).toMatchObject({ state: 'Running' });
    expect(valueAt(await activeDocument(after, name), 'machine', 'sysctls')).toEqual({ 'vm.max_map_count': '262144' });
  }
});

test('a node that somebody upgraded without the document, and that waits for it, gets it live', async () => {
  const before = await world({});
  await before.apply();
  const after = await world(
    { features: 'features: { tailscale: { authKey: { env: TS_KEY }, nodes: [w-1] } }' },
    { inside: before },
  );
  const image = wantedImages(after.cluster).get('w-1')?.installer ?? '';
  const systemExtensions = { officialExtensions: ['siderolabs/tailscale'] };
  await submitByHand(after, { customization: { systemExtensions } });
  await after.ask('w-1', (session) => session.upgrade({ image }));
  await after.clock.advance(300_000);

  const stage = after.simulation.view('w-1').run?.stage;
  const { plan } = await after.plan();
  const result = await after.apply();

  expect(stage).toBe('booting');
  expect(plan.steps.map(({ id }) => id)).toContain('match-image/w-1');
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(evidenceOf(after, 'match-image/w-1')).toContain('ext-tailscale runs');
  expect(callsInTurn(after, 'Upgrade')).toEqual(['w-1 Upgrade 1']);
});

test.each(['features: { nvidia: {} }', 'hardware: [zfs]'])(
  'a node with `%s` keeps its kernel modules as they are written when it is upgraded to 1.14',
  async (features) => {
    const file = (talos: string): string =>
      `${fileOf({ controlPlanes: 1, talos })}${features}\n`.replace(/kubernetes: .*/, 'kubernetes: v1.36.3');
    const before = await operatorWorld(file('v1.13.9'));
    await before.apply();
    const after = await operatorWorld(file('v1.14.1'), { inside: before, confirmed: ['reboot:cp-1'] });

    const result = await after.apply();

    expect(result.exit, result.message).toBe(0);
    expect(await activeText(after, 'cp-1')).not.toContain('KernelModuleConfig');
  },
);
