/** The faults of a blind trial on real Talos: the doctor leads with what was changed by hand, and a run names what it has caused. */
import { expect, test } from 'vitest';
import { withOrigins } from '../../../src/app/diagnosis/origins.ts';
import { once } from '../../../src/base/once.ts';
import { diagnose, type Cause } from '../../../src/health/diagnose.ts';
import { gatherEvidence } from '../../../src/health/gather/gather.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { pod, problem, type Change } from '../../support/doctor-evidence.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { saveWorld } from '../../support/saved-world.ts';

const FILE = fileOf({ controlPlanes: 3, workers: 1 });
const base = once(async () => {
  const world = await operatorWorld(FILE);
  expect((await world.apply()).exit).toBe(0);
  await world.clock.advance(6 * 60_000);
  return saveWorld(world);
});
const cluster = async (more = ''): Promise<OperatorWorld> => operatorWorld(FILE + more, { inside: (await base())() });

function doctor(world: OperatorWorld, symptom?: Change): Promise<readonly Cause[]> {
  return world.using(async ({ status, sessions }) => {
    const { signal } = new AbortController();
    const options = { sessions, clock: world.clock, findings: [], onSecrets() {} };
    const evidence = await gatherEvidence((await status(signal)).evidence, options, signal);
    symptom?.(evidence);
    return diagnose(await withOrigins(evidence, { ...world, sessions }, signal));
  });
}

async function edit(world: OperatorWorld, node: string, change: (config: string) => string): Promise<void> {
  const config = change(await activeText(world, node));
  await world.ask(node, (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  await world.clock.advance(90_000);
}

async function follow(world: OperatorWorld, cause: Cause | undefined): Promise<void> {
  const confirmed = cause?.commands?.flatMap(({ confirm = [] }) => confirm) ?? [];
  const { exit, message } = await (await operatorWorld(FILE, { inside: world, confirmed })).apply();
  expect(exit, message).toBe(0);
  await world.clock.advance(6 * 60_000);
  expect((await doctor(world)).filter(({ severity }) => severity === 'error')).toEqual([]);
}

test('a changed hostname is the only problem in both views, and its advice cures', async () => {
  const world = await cluster();
  await edit(world, 'cp-3', (config) => config.replace('hostname: cp-3', 'hostname: other'));

  const causes = await doctor(world);

  expect(causes.filter(({ severity }) => severity === 'error')).toMatchObject([{ rule: 'hostname-changed' }]);
  expect((await world.status()).causes[0]?.summary).toContain('cp-3 runs under the hostname other');
  await follow(world, causes[0]);
});

test('a changed address comes first, with the address that the cluster still has', async () => {
  const world = await cluster();
  const old = world.cluster.nodes[2]?.address;
  const ip = old !== undefined && 'ip' in old ? old.ip : '';
  await edit(world, 'cp-3', (config) => config.replaceAll(`${ip}/`, `${ip.replace(/\d+$/, '57')}/`));

  const causes = await doctor(world);

  expect(causes).toMatchObject([
    {
      rule: 'address-changed',
      summary: expect.stringContaining(`etcd still has ${ip}`),
      remedy: expect.stringContaining('move:cp-3'),
    },
  ]);
});

const MIRROR =
  '---\napiVersion: v1alpha1\nkind: RegistryMirrorConfig\nname: "*"\nendpoints: [{url: "http://10.0.4.1:5000", overridePath: true}]\n';

test('a difference alone is no fault, and is shown beside any problem of its node', async () => {
  const world = await cluster();
  await edit(world, 'w-1', (config) => config + MIRROR);

  expect((await doctor(world)).filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(await doctor(world, problem('time', 'time is not in sync'))).toMatchObject([
    { rule: 'time-not-synced', differences: ['w-1: only the node has RegistryMirrorConfig/*'] },
  ]);
  expect((await doctor(world, problem('time', 'time is not in sync', '', 'cp-1')))[0]?.differences).toBeUndefined();
});

test('a mirror without the path of its API is blamed in place of the image', async () => {
  const world = await cluster();
  await edit(world, 'w-1', (config) => config + MIRROR);
  const error =
    'failed to resolve reference "docker.io/library/busybox:latest": docker.io/library/busybox:latest: not found';

  const [cause] = await doctor(world, pod('default/pull', 'ErrImagePull', error));

  expect(cause?.evidence[0]).toContain('http://10.0.4.1:5000 for * has `overridePath`');
  expect(cause?.remedy).toContain('--prune');
});

test.each([
  ['log', 'warning'],
  ['hosts {\n10.5.0.11 nas.home.arpa\n}', 'error'],
])('the plain doctor shows the Corefile with %j as a %s', async (lines, severity) => {
  const world = await cluster();
  const place = { apiVersion: 'v1', plural: 'configmaps', namespace: 'kube-system', name: 'coredns' };
  await world.withKubernetes(async ({ objects, configMap }) => {
    const Corefile = (await configMap(place))?.data['Corefile']?.replace('{\n', `{\n${lines}\n`);
    const edited = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'coredns' }, data: { Corefile } };
    await objects.apply(place, edited, { manager: 'kubectl-edit', force: true });
  });

  expect(await doctor(world)).toMatchObject([
    {
      rule: 'corefile-edited',
      severity,
      evidence: lines.split('\n').map((line) => `+ ${line}`),
      remedy: expect.stringMatching(/as a copy.*delete configmap.*ichor apply.*rollout restart/),
    },
  ]);
});

test('a run waits to see whether a controller goes on failing, names it, and ends as before', async () => {
  const world = await cluster('labels: { a: b }\n');
  const fields = '{"controller": "future.NewController"';
  const fail = (): void => {
    const log = world.simulation.view('w-1').machine.run?.log as { at: number; text: string }[];
    const at = world.clock.now();
    log.push(
      { at, text: `controller starting ${fields}}` },
      { at, text: `controller failed ${fields}, "error": "no"}` },
    );
  };
  const again = (left: number): void => {
    fail();
    if (left > 0) world.clock.setTimer(2_000, () => again(left - 1));
  };
  const run = await operatorWorld(`${FILE}labels: { a: b }\n`, {
    inside: world,
    onEvent: ({ kind, node }) => void (kind === 'step-done' && node === 'w-1' && again(100)),
  });

  const named = [{ rule: 'talos-controller-fails', severity: 'warning', nodes: ['w-1'] }];
  expect(await run.apply()).toMatchObject({ exit: 0, causes: named });
  expect((await run.status()).causes).toMatchObject(named);
  expect(await doctor(run)).toMatchObject(named);
});

test('a probe that fails throughout its grace period ends its run, and names the cause', async () => {
  const world = await cluster();
  const place = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'kube-system', name: 'coredns' };
  const times = new Map<string, number>();
  const run = await operatorWorld(`${FILE}patches: [{ machine: { kubelet: { extraArgs: { v: "2" } } } }]\n`, {
    inside: world,
    onEvent({ kind, step }) {
      if (step === 'probe-pods/first') times.set(kind, world.clock.now());
      if (step === 'probe-pods/before' && kind === 'step-done')
        void world.withKubernetes(({ objects }) => objects.merge(place, { spec: { replicas: 0 } }));
    },
  });

  expect(await run.apply()).toMatchObject({
    exit: 3,
    message: expect.stringMatching(/that worked before.*\[coredns-down\]/),
    hint: expect.stringContaining('--replicas=2'),
  });
  expect(Number(times.get('step-failed')) - Number(times.get('step-started'))).toBeLessThan(240_000);
});

test('a run does not warn of the fault that its own plan repairs', async () => {
  const world = await cluster();
  const broken = await cluster('patches: [{ cluster: { apiServer: { extraArgs: { event-ttl: soon } } } }]\n');
  for (const node of ['cp-1', 'cp-2', 'cp-3']) await edit(world, node, () => broken.rendered.get(node)?.config ?? '');
  const run = await operatorWorld(FILE, { inside: world, prunes: true });

  expect((await run.apply()).exit).toBe(0);
  expect(run.events.flatMap((event) => (event.kind === 'step-progress' ? event.message : [])).join('\n')).not.toContain(
    '`ichor apply',
  );
});

test('the removal of one of three control planes says that etcd then survives no failure', async () => {
  const world = await cluster();
  const rulesFor = async (node: string) =>
    (
      await world.using((one) => one.preview(operations.remove({ node }), new AbortController().signal))
    ).plan.findings.map(({ rule }) => rule);

  expect(await rulesFor('cp-3')).toContain('etcd-two-left');
  expect(await rulesFor('w-1')).not.toContain('etcd-two-left');
});
