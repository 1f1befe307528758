/** `ichor outdated --talosconfig` on a cluster that talosctl has made. */
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ReadinessRow } from '../../../../src/cli/terminal/outdated.ts';
import { secretValuesOf } from '../../../../src/secrets/redact.ts';
import { open, PASSWORD, plainSetup, READS } from '../../../support/talosconfig-folder.ts';
import { jsonOf } from '../../../talos/lab/facts.ts';
import { putObject } from '../../../support/put-object.ts';

type Opened = Awaited<ReturnType<typeof open>>;

/** Kubernetes 1.35 no longer has this argument. */
const REMOVED = 'machine: { kubelet: { extraArgs: { pod-infra-container-image: registry.k8s.io/pause:3.10 } } }';

async function upgradesOf({ ask }: Opened): Promise<readonly ReadinessRow[]> {
  return jsonOf(await ask('outdated --output json')).upgrades;
}

function addTightBudget({ simulation }: Opened): void {
  const metadata = { name: 'db', namespace: 'default' };
  const selector = { matchLabels: { app: 'db' } };
  const template = { metadata: { labels: selector.matchLabels }, spec: { containers: [{ name: 'db', image: 'db' }] } };
  const objects = {
    '/apis/apps/v1/namespaces/default/deployments/db': { metadata, spec: { replicas: 1, selector, template } },
    '/apis/policy/v1/namespaces/default/poddisruptionbudgets/db': { metadata, spec: { minAvailable: 1, selector } },
  };

  for (const [path, object] of Object.entries(objects)) putObject(simulation, 'm1', path, object);
}

test('a healthy cluster is ready for all four upgrades, on one screen, and nothing is written or sent', async () => {
  const opened = await open(plainSetup('v1.13.9'));
  const callsBefore = new Map(opened.simulation.faults.calls);

  const { code, text } = await opened.ask('outdated');
  const upgrades = await upgradesOf(opened);

  expect(
    upgrades.map(({ name, kind, state }) => `${name} ${kind} ${state}`),
    text,
  ).toEqual(['talos patch ready', 'talos minor ready', 'kubernetes patch ready', 'kubernetes minor ready']);
  expect([code, text.split('\n').length <= 24]).toEqual([2, true]);
  expect(upgrades[0]?.outage).not.toEqual([]);
  expect(readdirSync(opened.folder, { recursive: true })).toEqual(['talosconfig']);

  for (const secret of [PASSWORD, ...secretValuesOf(opened.bundle)]) expect(text).not.toContain(secret);

  const calls = [...opened.simulation.faults.calls].filter(([call, count]) => count !== callsBefore.get(call));
  expect(calls.map(([call]) => call.split(' ')[1] ?? '').filter((method) => !READS.test(method))).toEqual([]);
  expect(opened.sent.filter((request) => !/^GET |dryRun=All/.test(request))).toEqual([]);
});

test('an upgrade that is ready names the budget that it overrides', async () => {
  const opened = await open(plainSetup('v1.13.9'));
  addTightBudget(opened);

  const { text } = await opened.ask('outdated');

  expect(text.replaceAll(/\s+/g, ' ')).toMatch(/✓ talos [^✓]* the PodDisruptionBudget default\/db forbids evicting/);
});

test('what blocks is what the import, the edit and `plan` find, and the cluster file gives the same verdicts', async () => {
  const opened = await open(plainSetup('v1.13.9', [REMOVED, 'cluster: { allowSchedulingOnControlPlanes: true }']));
  addTightBudget(opened);

  const upgrades = await upgradesOf(opened);
  expect(
    upgrades.map(({ state }) => state),
    JSON.stringify(upgrades),
  ).toEqual(['blocked', 'blocked', 'ready', 'blocked']);
  expect(JSON.stringify(upgrades)).not.toMatch(/cluster\.yaml|"where"/);

  await opened.run('import cluster --talosconfig talosconfig --own-key');
  const verdicts = (all: readonly ReadinessRow[]) =>
    all.map(({ version, blockers }) => [version, blockers.map(({ rule }) => rule)]);
  expect(verdicts(jsonOf(await opened.run('outdated --output json')).upgrades)).toEqual(verdicts(upgrades));

  const path = join(opened.folder, 'cluster.yaml');
  const imported = readFileSync(path, 'utf8');

  for (const { name, version, state, blockers } of upgrades) {
    writeFileSync(path, imported.replace(new RegExp(`^${name}: \\S+`, 'm'), `${name}: ${version}`));
    const { code, text } = await opened.run('plan');

    if (state === 'ready') expect(code, text).toBe(2);
    for (const { rule } of blockers) expect(text).toContain(`[${rule}]`);
  }
});

test('the next minor is blocked if it takes the NVIDIA runtime from a device plugin', async () => {
  const modules = ['nvidia', 'nvidia_uvm', 'nvidia_drm', 'nvidia_modeset'].map((name) => ({ name }));
  const officialExtensions = ['nvidia-container-toolkit-production', 'nvidia-open-gpu-kernel-modules-production'].map(
    (name) => `siderolabs/${name}`,
  );
  const schematic = { customization: { systemExtensions: { officialExtensions } } };
  const setup = plainSetup('v1.14.7');
  const opened = await open({
    ...setup,
    patches: { worker: [JSON.stringify({ machine: { kernel: { modules } } })] },
    machines: setup.machines.map((machine) => (machine.role === 'worker' ? { ...machine, schematic } : machine)),
  });
  const selector = { matchLabels: { app: 'plugin' } };
  const containers = [{ name: 'plugin', image: 'nvcr.io/nvidia/k8s-device-plugin:v0.18.0' }];
  putObject(opened.simulation, 'm1', '/apis/apps/v1/namespaces/kube-system/daemonsets/plugin', {
    metadata: { name: 'plugin', namespace: 'kube-system' },
    spec: { selector, template: { metadata: { labels: selector.matchLabels }, spec: { containers } } },
  });

  const [patch, minor] = (await upgradesOf(opened)).filter(({ name }) => name === 'talos');

  expect([patch?.state, minor?.state]).toEqual(['ready', 'blocked']);
  expect(JSON.stringify(minor)).toContain('nvidia-runtime-lost');
});

test('a cluster with a silent node is never called ready', async () => {
  const opened = await open(plainSetup('v1.13.9'));
  opened.simulation.power('m4', 'off');
  await opened.wait(120_000);

  const states = (await upgradesOf(opened)).map(({ state }) => state);

  expect(states).toHaveLength(4);
  expect(states).not.toContain('ready');
});

test('an upgrade that the plan holds back for an add-on is not called ready', async () => {
  const opened = await open(plainSetup('v1.13.9'), { looksReal: false });
  await opened.run('import cluster --talosconfig talosconfig --own-key');
  appendFileSync(join(opened.folder, 'cluster.yaml'), 'features: { metrics-server: { install: true } }\n');

  // The kubelets wait for the add-on's approver meanwhile, which must not take their change back.
  const applied = await opened.run('apply --yes');
  expect(applied.code, applied.text).toBe(0);
  addTightBudget(opened);

  const states = (await upgradesOf(opened)).flatMap(({ name, state }) => (name === 'talos' ? state : []));

  expect(states).toEqual(['unknown', 'unknown']);
});

test('four upgrades cost the nodes fewer than twice the calls of the doctor', async () => {
  const opened = await open(plainSetup('v1.13.9'));
  const callsSoFar = (): number => [...opened.simulation.faults.calls.values()].reduce((sum, one) => sum + one, 0);
  const callsOf = async (command: string): Promise<number> => {
    const before = callsSoFar();
    await opened.ask(command);
    return callsSoFar() - before;
  };

  const outdated = await callsOf('outdated');
  const doctor = await callsOf('doctor');

  expect(outdated).toBeLessThan(2 * doctor);
});
