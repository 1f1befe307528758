/** Edits whose parts depend on each other: nodes that join, leave or are selected while versions, addresses or the endpoint change. */
import { expect, test } from 'vitest';
import { CORDONED_BY } from '../../../../src/kubernetes/drain/cordon.ts';
import { once } from '../../../../src/base/once.ts';
import { leaveEtcdCluster } from '../../../../src/sim/machine/etcd.ts';
import { apiServerAt } from '../../../../src/sim/transports/reach.ts';
import { activeText, operatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { addSpareMachine } from '../../../support/spare-machine.ts';
import { broughtUp, edited, FILE, line, NEWER, patched, rulesOf } from '../../../support/edited-cluster.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';

const withTwoPlanes = once(() => broughtUp(FILE + line('cp-2', 12)));

test.each([
  ['a name', `${FILE}certSANs: [api.example.org]\n`, 'api.example.org'],
  ['a word that the config has elsewhere', `${FILE}certSANs: [1.1.1.1]\n`, /certSANs:(\s+- .*)*\s+- 1\.1\.1\.1/],
  ['the start of an address that the config has', `${FILE}certSANs: [10.0.4.2]\n`, '- 10.0.4.2\n'],
])('%s that is added to the certificates is sent', async (_, text, name) => {
  const run = await edited(text);

  expect(await run.apply()).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await activeText(run, 'cp-1')).toMatch(name);
});

test('nodes that are added with a newer Kubernetes join with the running one, and are upgraded with the others', async () => {
  const run = await edited(NEWER + line('cp-2', 12) + line('w-2', 22), { confirmed: ['reboot:cp-1'] });
  for (const name of ['cp-2', 'w-2']) addSpareMachine(run, name, name);
  const versions = new Map<string, Set<string>>();
  run.simulation.onChange(() => {
    for (const { name, node } of run.simulation.views())
      if (node !== undefined) versions.set(name, (versions.get(name) ?? new Set()).add(node.kubeletVersion));
  });

  const result = await run.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  for (const name of ['cp-2', 'w-2'])
    expect([...(versions.get(name) ?? [])]).toEqual(['v1.33.6', 'v1.34.13', 'v1.35.4']);
});

test('a control plane that is not in the file any more holds the upgrade', async () => {
  const run = await edited(NEWER, {}, withTwoPlanes);

  const result = await run.apply();

  expect(result).toMatchObject({ exit: 4, outcomes: [], message: 'cp-2 is a member of etcd, but not in the file' });
});

test.each([
  ['Kubernetes', NEWER, 'cp-1', 'w-1'],
  ['Talos', FILE.replace('v1.12.11', 'v1.14.1'), 'w-1', 'cp-1'],
])('a run on one node ends after the first stage of %s, and says whom it waits for', async (_, text, node, other) => {
  const run = await edited(text, { confirmed: ['reboot:cp-1'] });

  const result = await run.using((opened) =>
    opened.apply({ command: 'ichor apply', nodes: new Set([node]) }, new AbortController().signal),
  );

  expect(result).toMatchObject({ exit: 2, hint: expect.stringContaining(`when this one is done on ${other}`) });
});

test('no upgrade of Kubernetes begins while a worker is off', async () => {
  const run = await edited(NEWER);
  run.simulation.power('w-1', 'off');

  const { plan } = await run.plan();

  expect(plan.steps.map(({ kind }) => kind)).not.toContain('upgrade-kubernetes');
  expect(plan.findings).toContainEqual(expect.objectContaining({ hint: expect.stringContaining('ichor remove w-1') }));
});

test('a fixed address that becomes a reservation which DHCP does not have is not given up', async () => {
  const run = await edited(FILE.replace('address: 10.0.4.21', 'address: { reserved: 10.0.4.21 }'));

  const result = await run.apply();

  expect(result.exit).toBe(3);
  expect(JSON.stringify(result)).toContain('to get 10.0.4.21 from DHCP');
  expect(run.simulation.view('w-1').network.addresses.map(({ ip }) => ip)).toEqual(['10.0.4.21']);
});

test('nodes are sent to the address of kube-vip only when that may have it', async () => {
  const vip = FILE.replace('10.0.4.11:6443', '10.0.4.99:6443').replace('nameservers:', 'vip: 10.0.4.99, nameservers:');
  const text = `${vip}features: { kube-vip: { install: true } }\n`;
  const unnamed = await edited(text);

  const waiting = await unnamed.apply();
  const config = await activeText(unnamed, 'w-1');
  const result = await (await operatorWorld({ text }, { inside: unnamed, confirmed: ['interrupt:cp-1'] })).apply();

  expect(waiting).toMatchObject({ exit: 4, outcomes: [] });
  expect(JSON.stringify(waiting.plan?.differences)).toContain('once a control plane has the VIP 10.0.4.99');
  expect(config).toContain('https://10.0.4.11:6443');
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
});

test('the control plane that is the endpoint is not removed, and its reboot says so', async () => {
  const run = await edited(FILE + line('cp-2', 12), { confirmed: ['erase:cp-1'] }, withTwoPlanes);

  const removed = await run.work({ verb: 'remove', node: 'cp-1', keepsDisk: false });
  const { findings } = await run.preview({ verb: 'reboot', node: 'cp-1' });

  expect(removed).toMatchObject({ exit: 4, message: expect.stringContaining('cp-1 is the endpoint 10.0.4.11') });
  expect(findings.map(({ rule }) => rule)).toContain('endpoint-goes');
});

test('the endpoint does not answer while the control plane that it names is off', async () => {
  const run = await edited(FILE + line('cp-2', 12), {}, withTwoPlanes);
  const answers = (): boolean => apiServerAt(run.simulation, '10.0.4.11', 6443) !== undefined;
  expect(answers()).toBe(true);

  run.simulation.act('cp-1', leaveEtcdCluster);

  run.simulation.power('cp-1', 'off');

  expect(apiServerAt(run.simulation, '10.0.4.12', 6443)).toBeDefined();
  expect(answers()).toBe(false);
});

test('no node joins with other ranges than the cluster has', async () => {
  const run = await edited(FILE.replace('nameservers:', 'services: 10.60.0.0/16, nameservers:') + line('w-2', 22));
  addSpareMachine(run, 'w-2', 'w-2');
  await run.clock.advance(120_000);

  const result = await run.apply();

  expect(result).toMatchObject({
    exit: 4,
    message: "w-2 would join with serviceSubnets settings that differ from the cluster's",
  });
  expect(run.simulation.view('w-2').run?.config).toBeUndefined();
});

test('the document of an extension that somebody has made on a node stays', async () => {
  const run = await edited(FILE);
  const own = 'apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: nut-client\nenvironment: [A=b]\n';
  const config = `${await activeText(run, 'w-1')}---\n${own}`;
  await run.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));

  const { plan } = await run.plan();
  const pruning = await (await operatorWorld({ text: FILE }, { inside: run, prunes: true })).plan();

  expect(plan).toMatchObject({ steps: [], differences: [{ why: expect.stringContaining('--prune') }] });
  expect(pruning.plan.steps.map(({ id }) => id)).toEqual(['match-image/w-1']);
});

test('the only control plane is replaced: the plan warns of an empty cluster, and recover begins on the new machine', async () => {
  const before = await edited(FILE);
  const snapshot = createMemoryDatabaseFile('saved.db');
  await before.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));
  before.simulation.power('cp-1', 'off');
  const text = FILE.replace('00:00:11"', '00:00:51"').replace('S11', 'S51');
  const run = await operatorWorld({ text }, { inside: before, confirmed: ['erase:cp-1'] });
  addSpareMachine(run, 'cp-1', 'spare');
  await run.clock.advance(120_000);

  const rules = await rulesOf(run);
  const recovered = await run.using((opened) =>
    opened.run(operations.recover({ snapshot }), {}, new AbortController().signal),
  );
  const result = await run.apply();

  expect(rules).toContain('new-cluster');
  expect(recovered, recovered.message).toMatchObject({ exit: 0 });
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(result.outcomes.map(({ step }) => step.kind)).not.toContain('reboot');
});

const audit = (rules: string): string =>
  `{ cluster: { apiServer: { auditPolicy: { apiVersion: audit.k8s.io/v1, kind: Policy, rules: [${rules}] } } } }`;
const kubelet = (settings: string): string => `{ machine: { kubelet: { extraConfig: { ${settings} } } } }`;

test.each([
  [
    'the order of rules',
    audit('{ level: None }, { level: Request }'),
    audit('{ level: Request }, { level: None }'),
    /level: Request\s+- level: None/,
  ],
  [
    'a list that becomes empty',
    kubelet('enforceNodeAllocatable: [pods]'),
    kubelet('enforceNodeAllocatable: []'),
    /enforceNodeAllocatable: \[\]/,
  ],
  ['an empty map that is added', kubelet('maxPods: 99'), kubelet('evictionHard: {}'), /evictionHard: \{\}/],
  ['an empty map that goes', kubelet('evictionHard: {}'), kubelet('maxPods: 99'), /^(?![^]*evictionHard)/],
  [
    'what the next upgrade reads',
    kubelet('maxPods: 99'),
    '{ machine: { install: { legacyBIOSSupport: true } } }',
    /legacyBIOSSupport: true/,
  ],
])('%s reaches the node', async (_, before, after, expected) => {
  const first = await edited(patched(before));
  expect(await first.apply()).toMatchObject({ exit: 0 });
  const run = await operatorWorld({ text: patched(after) }, { inside: first });

  expect(await run.apply()).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await activeText(run, 'cp-1')).toMatch(expected);
});

test.each([
  ['Secure Boot', `${FILE}image: { secureboot: true }\n`],
  ['another install disk', FILE.replace('S21', 'OTHER')],
])('%s is a difference that takes a new install', async (_, text) => {
  const { plan } = await (await edited(text)).plan();

  expect(plan.differences.at(-1)).toMatchObject({ why: expect.stringContaining('the change needs a reinstall') });
});

test('a volume that somebody has made on a node stays, also when another one is added', async () => {
  const run = await edited(FILE);
  const own = 'apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: mine\nvolumeType: directory\n';
  const config = `${await activeText(run, 'w-1')}---\n${own}`;
  await run.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  const text = `${FILE}patches: [{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: other, volumeType: directory }]\n`;

  const result = await (await operatorWorld({ text }, { inside: run })).apply();
  const kept = await activeText(run, 'w-1');
  const pruned = await (await operatorWorld({ text }, { inside: run, prunes: true })).apply();

  expect(result).toMatchObject({ exit: 2, plan: { findings: [] } });
  expect([kept.includes('name: mine'), kept.includes('name: other')]).toEqual([true, true]);
  expect(pruned).toMatchObject({ exit: 0 });
  expect(await activeText(run, 'w-1')).not.toContain('name: mine');
});

test('the order of the names in a certificate is no difference', async () => {
  const first = await edited(`${FILE}certSANs: [a.example.org, b.example.org]\n`);
  await first.apply();

  const run = await operatorWorld({ text: `${FILE}certSANs: [b.example.org, a.example.org]\n` }, { inside: first });

  expect((await run.plan()).plan).toMatchObject({ steps: [], differences: [] });
});

test('a first run that fails after Kubernetes has come up records what the file had', async () => {
  const first = await operatorWorld({ text: patched('{ machine: { sysctls: { vm.swappiness: "1" } } }') });
  first.simulation.power('w-1', 'off');
  expect(await first.apply()).toMatchObject({ exit: 5 });

  const { plan } = await (await operatorWorld({ text: FILE }, { inside: first })).plan();

  expect(plan.steps.map(({ id }) => id)).toContain('change-config/cp-1');
});

test('a wiped system disk is not wiped again', async () => {
  const run = await edited(FILE, { confirmed: ['erase:w-1', 'erase:w-1/sda'] });
  const work = { verb: 'reset', node: 'w-1', what: ['system-disk'], graceful: true, off: false } as const;
  expect(await run.work(work)).toMatchObject({ exit: 0 });

  expect(await run.work(work)).toMatchObject({ exit: 0, message: expect.stringContaining('nothing to wipe') });
});

test('the rollback after a killed one only cleans up', async () => {
  const run = await edited(FILE);
  const annotations = { [CORDONED_BY]: '`ichor rollback` (process 1 on there)' };
  await run.withKubernetes(({ objects }) =>
    objects.apply(
      { apiVersion: 'v1', plural: 'nodes', name: 'w-1' },
      { apiVersion: 'v1', kind: 'Node', metadata: { name: 'w-1', annotations }, spec: { unschedulable: true } },
      { manager: 'ichor', force: true },
    ),
  );

  const result = await run.work({ verb: 'rollback', node: 'w-1' });

  expect(result).toMatchObject({ exit: 2, outcomes: [{ step: { id: 'uncordon/w-1' } }] });
});
