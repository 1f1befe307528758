/** A change stays only if all that worked before it is seen to work afterwards, and a sound one is never taken back. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { readActiveMachineConfig } from '../../../../src/talos-api/resources/machine-config.ts';
import { BREAKING_EDITS, SILENT_EDITS } from '../../../support/breaking-edits.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/index.ts';

const PAIR = FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.35.4');
const FILES = { pair: PAIR, three: `${PAIR}${line('cp-2', 12)}${line('cp-3', 13)}${line('w-2', 22)}` };
const SAVED = { pair: once(() => broughtUp(FILES.pair)), three: once(() => broughtUp(FILES.three)) };
const SOUND = { machine: { kubelet: { extraConfig: { maxPods: 99 } } } };
const DEAD_MIRROR = 'http://mirror.test:5000';
const mirrorOf = (url: string) => ({
  machine: { registries: { mirrors: { 'registry.k8s.io': { endpoints: [url], skipFallback: true } } } },
});
const EDITS = { ...SILENT_EDITS, mirror: { patch: mirrorOf(DEAD_MIRROR), mark: DEAD_MIRROR, lost: /registry.k8s.io/ } };

function withPatches(text: string, ...patches: readonly object[]): string {
  return `${text}patches: ${JSON.stringify(patches)}\n`;
}

async function nodesWith(world: OperatorWorld, mark: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const { name } of world.cluster.nodes) {
    const config = await world.ask(name, (session) => readActiveMachineConfig(session, {}));
    if (config?.text.includes(mark) === true) found.push(name);
  }

  return found;
}

function startedSteps({ events }: OperatorWorld, pattern: RegExp): readonly (string | undefined)[] {
  return events.filter(({ kind, step }) => kind === 'step-started' && pattern.test(step ?? '')).map(({ step }) => step);
}

describe.each(['pair', 'three'] as const)('on the cluster "%s"', (shape) => {
  test.each(Object.entries(EDITS))('the edit "%s" crashes nothing, and is taken back', async (id, edit) => {
    const world = await edited(withPatches(FILES[shape], edit.patch), {}, SAVED[shape]);
    for (const { name } of world.cluster.nodes)
      world.simulation.fault(name, { kind: 'image-missing', image: DEAD_MIRROR });

    const { exit, message } = await world.apply();

    expect([exit, message]).toEqual([3, expect.stringMatching(edit.lost)]);
    expect(await nodesWith(world, edit.mark)).toEqual([]);
    expect((await world.status()).conditions.filter(({ state }) => state === 'failed')).toEqual([]);

    // A scheduler shows its fault only once all of them have it.
    if (id !== 'schedulerName') expect(startedSteps(world, /^change-config/)).toEqual(['change-config/cp-1']);
  });
});

describe("the only control plane's reboot for etcd", () => {
  const ETCD = { cluster: { etcd: { extraArgs: { 'listen-metrics-urls': 'http://0.0.0.0:2381' } } } };
  const withFlag = (extraArgs: object) =>
    PAIR.replace('cp-1: { ', `cp-1: { patches: ${JSON.stringify([ETCD, { cluster: { apiServer: { extraArgs } } }])}, `);
  const SOUND_FLAG = withFlag({ 'max-requests-inflight': '500' });

  test.each([
    [['reboot:cp-1'], 0, 'reboot-for-config/cp-1'],
    [[], 2, 'change-config/cp-1'],
  ])("applies the API server's flag too, unless it lacks its consent: %j", async (confirmed, exit, step) => {
    const world = await edited(SOUND_FLAG, { confirmed }, SAVED.pair);

    expect((await world.apply()).exit).toBe(exit);

    expect(startedSteps(world, /^(change-config|reboot-for-config)/)).toEqual([step]);
    expect(await nodesWith(world, 'max-requests-inflight')).toEqual(['cp-1']);
  });

  test('applies it beside a new name server too', async () => {
    const world = await edited(SOUND_FLAG.replace('1.1.1.1', '9.9.9.9'), { confirmed: ['reboot:cp-1'] }, SAVED.pair);

    expect((await world.apply()).exit).toBe(0);

    expect(startedSteps(world, /config\/cp-1/)).toEqual(['reboot-for-config/cp-1']);
  });

  test('says that the rest of the edit stays when it is taken back', async () => {
    const text = withPatches(withFlag({ 'audit-log-format': 'text' }), SOUND);
    const world = await edited(text, { confirmed: ['reboot:cp-1'] }, SAVED.pair);

    const { hint } = await world.apply();

    expect(await nodesWith(world, 'maxPods: 99')).toContain('cp-1');
    expect(hint).toMatch(/other settings.* stay on cp-1/);
    expect(hint).not.toContain('No node has');
  });

  test('is taken back if that flag breaks the API server', async () => {
    const world = await edited(withFlag({ 'audit-log-format': 'text' }), { confirmed: ['reboot:cp-1'] }, SAVED.pair);

    const { exit, message } = await world.apply();

    expect([exit, await nodesWith(world, 'audit-log-format: text')], message).toEqual([3, []]);
    expect((await world.status()).conditions.filter(({ state }) => state === 'failed')).toEqual([]);
  });
});

test('the first node of each role is tested before the next is touched, and the cluster at the end', async () => {
  const world = await edited(withPatches(FILES.three, SOUND), {}, SAVED.three);

  expect((await world.apply()).exit).toBe(0);

  expect(startedSteps(world, /^(change-config|probe-pods)/)).toEqual([
    'probe-pods/before',
    'change-config/cp-1',
    'probe-pods/first',
    'change-config/cp-2',
    'change-config/cp-3',
    'change-config/w-1',
    'probe-pods/first-2',
    'change-config/w-2',
    'probe-pods/after',
  ]);
});

test.each([
  ['a label', { machine: { nodeLabels: { rack: 'a' } } }, false],
  ['a sysctl', { machine: { sysctls: { 'vm.max_map_count': '262144' } } }, true],
  ['a mirror', mirrorOf('http://cache.test:5000'), true],
])('the table of settings says whether %s needs a pod test', async (_, patch, isTested) => {
  const world = await edited(withPatches(PAIR, patch), {}, SAVED.pair);

  expect((await world.apply()).exit).toBe(0);

  expect(startedSteps(world, /^probe-pods/).length > 0).toBe(isTested);
});

test.each([
  ['CoreDNS is turned off', { cluster: { coreDNS: { disabled: true } } }],
  ['the DNS domain changes', { cluster: { network: { dnsDomain: 'home.arpa' } } }],
  ['KubeSpan is turned on', { machine: { network: { kubespan: { enabled: true } } } }],
])('nothing is taken back when %s', async (_, patch) => {
  const confirmed = ['interrupt:cp-1', 'reboot:cp-1', 'reboot:w-1'];
  const world = await edited(withPatches(PAIR, SOUND, patch), { confirmed }, SAVED.pair);

  const { message } = await world.apply();

  expect(startedSteps(world, /^revert/), message).toEqual([]);
  expect(await nodesWith(world, 'maxPods: 99'), message).toEqual(['cp-1', 'w-1']);
});

test('nothing is taken back when Cilium takes the place of kube-proxy', async () => {
  const withCilium = (kubeProxy: boolean) =>
    PAIR.replace('[1.1.1.1] }', `[1.1.1.1], cni: cilium, kubeProxy: ${kubeProxy} }`);
  const saved = await broughtUp(withCilium(true));
  const world = await edited(withCilium(false), { confirmed: ['sync:manifests'] }, async () => saved);

  const { exit, message } = await world.apply();

  expect([exit, startedSteps(world, /^revert/)], message).toEqual([0, []]);
  expect(startedSteps(world, /^probe-pods/)).toContain('probe-pods/after');
});

test("a registry's login may go, although images then no longer resolve", async () => {
  const login = { apiVersion: 'v1alpha1', kind: 'RegistryAuthConfig', name: 'registry.k8s.io', auth: 'bWU6c2VjcmV0' };
  const first = await edited(withPatches(PAIR, login), {}, SAVED.pair);
  expect((await first.apply()).exit).toBe(0);

  const onEvent = ({ kind, step }: RunEvent) => {
    if (kind === 'step-done' && step === 'change-config/cp-1')
      world.simulation.fault('cp-1', { kind: 'image-missing', image: 'registry.k8s.io/pause' });
  };
  const world: OperatorWorld = await operatorWorld({ text: PAIR }, { inside: first, onEvent });

  expect((await world.apply()).exit).toBe(0);

  expect(await nodesWith(world, 'RegistryAuthConfig')).toEqual([]);
});

test('a node that has not got the change takes nothing back when it fails', async () => {
  const text = FILES.three.replace('w-1: { ', `w-1: { patches: [${JSON.stringify(SOUND)}], `);
  const onEvent = ({ kind, step }: RunEvent) => {
    if (kind === 'step-done' && step === 'change-config/w-1') world.simulation.fault('w-2', { kind: 'dead' });
  };
  const world: OperatorWorld = await edited(text, { onEvent }, SAVED.three);

  await world.apply();

  expect(startedSteps(world, /^(change-config|revert)/)).toEqual(['change-config/w-1']);
});

/** The gate tries this many calls, spread evenly over the run. `ICHOR_RUNS=1000` tries each. */
const TRIED_CALLS = Number(process.env['ICHOR_RUNS'] ?? 12);

test.each([
  ['a crash', BREAKING_EDITS.reservation],
  ['a lost result', SILENT_EDITS.servingCertificate],
])('no single failed call keeps %s from being taken back', async (_, { patch, mark }) => {
  const open = () => edited(withPatches(PAIR, patch), {}, SAVED.pair);
  const countCalls = ({ simulation }: OperatorWorld) =>
    [...simulation.faults.calls.values()].reduce((a, b) => a + b, 0);
  const whole = await open();
  await whole.apply();
  const calls = countCalls(whole);

  const left: string[] = [];
  for (let nth = 1; nth <= calls; nth += Math.ceil(calls / TRIED_CALLS)) {
    const world = await open();
    world.simulation.faults.add({ nth, fault: { kind: 'broken' } });

    const { exit, message } = await world.apply();

    world.simulation.faults.clear();
    if (exit === 0 || (await nodesWith(world, mark)).length > 0) left.push(`call ${nth} of ${calls}: ${message}`);
  }

  expect(calls).toBeGreaterThan(100);
  expect(left).toEqual([]);
});
