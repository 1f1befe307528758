/** A change that breaks its node or the pod test ends the run early, and is taken back. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/index.ts';
import { DEFAULT_LATENCIES } from '../../../../src/sim/latencies.ts';
import { readActiveMachineConfig } from '../../../../src/talos-api/resources/machine-config.ts';
import { BREAKING_EDITS, type BreakingEdit } from '../../../support/breaking-edits.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { advance, EMPTY_PROGRESS } from '../../../../src/app/views/progress.ts';

const MINUTE = 60_000;
const STOP = 'limits: { onFailure: stop }\n';
const PAIR = FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.35.4');
const FILES = { pair: PAIR, three: `${PAIR}${line('cp-2', 12)}${line('cp-3', 13)}` };
const SAVED = { pair: once(() => broughtUp(FILES.pair)), three: once(() => broughtUp(FILES.three)) };
const REBOOTS = { confirmed: ['reboot:cp-1', 'reboot:cp-2', 'reboot:cp-3', 'reboot:w-1'] };
const EDITS: readonly (readonly [string, BreakingEdit])[] = Object.entries(BREAKING_EDITS);
const { reservation, dnsAddress, auditFormat } = BREAKING_EDITS;

function withPatches(text: string, ...patches: readonly object[]): string {
  return `${text}patches: ${JSON.stringify(patches)}\n`;
}

function onNode(text: string, node: string, patch: object): string {
  return text.replace(`${node}: { `, `${node}: { patches: [${JSON.stringify(patch)}], `);
}

function configOf(world: OperatorWorld, node: string): Promise<string> {
  return world.ask(node, async (session) => (await readActiveMachineConfig(session, {}))?.text ?? '');
}

async function nodesWith(world: OperatorWorld, mark: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const { name } of world.cluster.nodes) if ((await configOf(world, name)).includes(mark)) found.push(name);

  return found;
}

function revertedNodes({ events }: OperatorWorld): readonly (string | undefined)[] {
  return events
    .filter(({ kind, step }) => kind === 'step-started' && step?.startsWith('revert/'))
    .map(({ node }) => node);
}

function timeOf({ events }: OperatorWorld, kind: RunEvent['kind'], step: RegExp): number {
  return events.find((event) => event.kind === kind && step.test(event.step ?? ''))?.time ?? NaN;
}

describe.each(['pair', 'three'] as const)('on the cluster "%s"', (shape) => {
  test.each(EDITS)('the edit "%s" is taken back, and stays pending', async (_, edit) => {
    const world = await edited(withPatches(FILES[shape], edit.patch), REBOOTS, SAVED[shape]);
    const before = await configOf(world, 'cp-1');
    const limits = (await world.plan()).plan.findings.filter(({ rule }) => rule === 'way-back');

    const { exit, message, hint } = await world.apply();

    expect(limits).toEqual([]);
    expect(message).toMatch(edit.cause);
    expect(message).toMatch(/The change was reverted on [^:]*$/);
    expect([exit, hint]).toEqual([3, expect.stringContaining('No node has the change.')]);
    expect(JSON.stringify(world.events.filter(({ step }) => step?.startsWith('revert/')))).not.toContain('warning:');
    expect(await nodesWith(world, edit.mark)).toEqual([]);

    if (edit.needsReboot !== true) expect(await configOf(world, 'cp-1')).toBe(before);
    expect((await world.status()).conditions.filter(({ state }) => state === 'failed')).toEqual([]);

    const { plan } = await world.plan();
    expect(plan.steps.filter(({ args }) => 'places' in args)).not.toEqual([]);
    const former = await operatorWorld({ text: FILES[shape] }, { inside: world });
    expect((await former.plan()).plan).toMatchObject({ steps: [], differences: [] });
  });
});

test.each(EDITS.filter(([, { breaks }]) => breaks !== 'DNS'))(
  'with `onFailure: stop`, the edit "%s" ends the run within minutes, and stays',
  async (_, edit) => {
    const world = await edited(withPatches(`${FILES.three}${STOP}`, edit.patch), REBOOTS, SAVED.three);

    const { exit, message, hint } = await world.apply();

    const tookMs = timeOf(world, 'step-failed', /config/) - timeOf(world, 'step-started', /config/);
    expect(tookMs).toBeLessThan((edit.needsReboot === true ? 3 : 2) * MINUTE);
    expect([exit, message, hint]).toEqual([3, expect.stringMatching(edit.cause), expect.stringContaining('Undo')]);
    expect(await nodesWith(world, edit.mark)).toEqual(['cp-1']);
  },
);

test('the log of the crash is reported before the revert replaces its pod', async () => {
  const world = await edited(withPatches(PAIR, auditFormat.patch), {}, SAVED.pair);

  await world.apply();

  const [first] = world.events.filter(({ step }) => step?.startsWith('revert/'));
  expect(first).toMatchObject({
    message: expect.stringMatching(/^the log of kube-apiserver ended with:\n.*audit log format/),
  });
});

test('a setting that breaks a later node goes back on all nodes that got it', async () => {
  const large = { machine: { kubelet: { extraConfig: { systemReserved: { memory: '512Mi' } } } } };
  const text = onNode(withPatches(FILES.three, large), 'cp-3', reservation.patch);
  const world = await edited(text, {}, SAVED.three);

  expect((await world.apply()).exit).toBe(3);

  expect(revertedNodes(world)).toEqual(['cp-3', 'cp-2', 'cp-1']);
  expect(await nodesWith(world, 'systemReserved')).toEqual([]);
});

test('the board counts the steps of the way back, and still shows the failed step', async () => {
  const world = await edited(withPatches(PAIR, reservation.patch), {}, SAVED.pair);
  await world.apply();

  let progress = EMPTY_PROGRESS;
  for (const event of world.events) progress = advance(progress, event);

  expect(progress.stepsAll).toBe(progress.steps.size);
  expect(progress.steps.get('change-config/cp-1')?.state).toBe('failed');
});

test('a failed pod test takes the change back on all nodes, in reverse order and one at a time', async () => {
  const world = await edited(onNode(withPatches(FILES.three, SOUND), 'w-1', dnsAddress.patch), {}, SAVED.three);

  await world.apply();

  const marks = world.events.filter(
    ({ kind, step }) => /^step-(started|done)$/.test(kind) && step?.startsWith('revert/'),
  );
  expect(marks.map(({ node }) => node)).toEqual(['w-1', 'w-1', 'cp-3', 'cp-3', 'cp-2', 'cp-2', 'cp-1', 'cp-1']);
});

test('a correction is not taken back for what an earlier run has broken', async () => {
  const first = await edited(onNode(`${PAIR}${STOP}`, 'w-1', dnsAddress.patch), {}, SAVED.pair);
  expect((await first.apply()).exit).toBe(3);
  const more = { machine: { kubelet: { extraConfig: { maxPods: 99 } } } };
  const second = await operatorWorld(
    { text: onNode(withPatches(PAIR, more), 'w-1', dnsAddress.patch) },
    { inside: first },
  );

  expect((await second.apply()).exit).toBe(3);

  expect(revertedNodes(second)).toEqual([]);
});

test('a repair goes in a step of its own, which the plan names and no failure takes back', async () => {
  const first = await edited(onNode(`${PAIR}${STOP}`, 'w-1', reservation.patch), {}, SAVED.pair);
  await first.apply();
  const patch = { machine: { ...Object(BREAKING_EDITS.evictionSignal.patch).machine, nodeLabels: { tier: 'db' } } };
  const second = await operatorWorld({ text: onNode(PAIR, 'w-1', patch) }, { inside: first });

  const { plan } = await second.plan();
  const { exit } = await second.apply();

  const changes = plan.steps.filter(({ kind }) => kind === 'change-config');
  expect(changes.map(({ id }) => id)).toEqual(['change-config/w-1/repair', 'change-config/w-1']);
  expect(plan.findings.map(({ message }) => message).join()).toContain('cannot be reverted, because it is a repair');
  expect([exit, revertedNodes(second)]).toEqual([expect.toBeOneOf([3, 5]), []]);
});

test.each([
  ['a volume', { apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'data', volumeType: 'directory' }, 'a volume'],
  ['a minor of etcd', { cluster: { etcd: { image: 'registry.k8s.io/etcd:v3.9.0' } } }, 'a new etcd minor version'],
])('the plan says that %s cannot be taken back', async (_, patch, why) => {
  const world = await edited(withPatches(PAIR, patch), REBOOTS, SAVED.pair);

  const { findings } = (await world.plan()).plan;

  expect(findings.filter(({ rule }) => rule === 'way-back')).toMatchObject([{ message: expect.stringContaining(why) }]);
});

test.each([
  ['v1.35.5', 0],
  ['v1.36.3', 1],
])('the plan names an upgrade of Kubernetes to %s only if it cannot be taken back', async (version, count) => {
  const world = await edited(PAIR.replace('v1.35.4', version), {}, SAVED.pair);

  const { findings } = (await world.plan()).plan;

  expect(findings.filter(({ rule }) => rule === 'way-back')).toHaveLength(count);
});

describe.each(['pair', 'three'] as const)('on the cluster "%s", a breaking edit', (shape) => {
  const image = { cluster: { scheduler: { image: 'mirror.test/kube-scheduler:v1.35.4' } } };
  const patchRelease = FILES[shape].replace('v1.35.4', 'v1.35.5');

  test.each([
    ['of DNS beside a patch release', withPatches(patchRelease, dnsAddress.patch), dnsAddress],
    ['of the API server beside a patch release', withPatches(patchRelease, auditFormat.patch), auditFormat],
    ['of DNS beside another image', withPatches(FILES[shape], dnsAddress.patch, image), dnsAddress],
    ['of the last node beside a patch release', onNode(patchRelease, 'w-1', dnsAddress.patch), dnsAddress],
  ])('%s is taken back before Kubernetes is upgraded', async (_, text, edit) => {
    const world = await edited(text, {}, SAVED[shape]);

    const { exit, hint } = await world.apply();

    const started = world.events.filter(({ kind }) => kind === 'step-started').map(({ step }) => step);
    expect([exit, hint]).toEqual([3, expect.stringContaining('No node has the change.')]);
    expect(await nodesWith(world, edit.mark)).toEqual([]);
    expect(started.filter((step) => step?.startsWith('upgrade-kubernetes/'))).toEqual([]);
    expect((await world.status()).conditions.filter(({ state }) => state === 'failed')).toEqual([]);
  });
});

test('a sound edit and a patch release are applied by one run', async () => {
  const world = await edited(withPatches(FILES.three.replace('v1.35.4', 'v1.35.5'), SOUND), {}, SAVED.three);

  const { exit, message } = await world.apply();

  expect(exit, message).toBe(0);
  expect((await world.plan()).plan).toMatchObject({ steps: [], differences: [] });
});

test('a run that keeps a new image does not say that no node has the change', async () => {
  const text = `${withPatches(FILES.three, dnsAddress.patch)}image: { extensions: [iscsi-tools] }\n`;
  const world = await edited(text, {}, SAVED.three);

  const { exit, message, hint } = await world.apply();

  expect([exit, await nodesWith(world, dnsAddress.mark)], message).toEqual([3, []]);
  expect(hint).toContain('a failed pod test does not roll back an upgrade');
  expect(hint).not.toContain('No node has the change');
});

test('after a revert, the records are those of a cluster that has never had the edit', async () => {
  const world = await edited(withPatches(PAIR, reservation.patch), {}, SAVED.pair);
  const pendingEdits = async () => (await world.status()).evidence.pending;
  const before = await pendingEdits();

  await world.apply();

  expect(JSON.stringify(before)).toContain('systemReserved');
  expect(await pendingEdits()).toEqual({ ...before, reverted: expect.stringContaining('reverted') });
});

test('a revert that restores a credential says so, and does not show it', async () => {
  const login = (password: string) => ({
    apiVersion: 'v1alpha1',
    kind: 'RegistryAuthConfig',
    name: 'a.test',
    username: 'me',
    password,
  });
  const first = await edited(withPatches(PAIR, login('the-old-password')), {}, SAVED.pair);
  expect((await first.apply()).exit).toBe(0);

  const text = withPatches(PAIR, login('the-new-password'), BREAKING_EDITS.messageSize.patch);
  const second = await operatorWorld({ text }, { inside: first });

  const { hint } = await second.apply();

  expect(hint).toMatch(/old credential.*RegistryAuthConfig/);
  expect(JSON.stringify(second.events)).not.toContain('the-old-password');
});

async function withEventAt(
  text: string,
  at: RegExp,
  happen: (world: OperatorWorld) => void,
  options: WorldOptions = {},
) {
  let hasHappened = false;
  const onEvent = (event: RunEvent): void => {
    if (hasHappened || !at.test(`${event.kind} ${event.step} ${'message' in event ? event.message : ''}`)) return;
    hasHappened = true;
    happen(world);
  };
  const world: OperatorWorld = await edited(text, { ...options, onEvent }, SAVED.three);

  return world;
}

const SENT = /^step-progress change-config\S+ accepted/;

test('an interruption takes nothing back', async () => {
  const stop = new AbortController();
  const world = await withEventAt(withPatches(FILES.three, reservation.patch), SENT, () => stop.abort());

  const { exit, hint } = await world.apply(stop.signal);

  expect(exit).toBe(130);
  expect(hint).toContain('The next run cannot revert the changes that this run made on cp-1');
  expect(await nodesWith(world, reservation.mark)).toEqual(['cp-1']);
});

test('an interruption after the failure says that the change stays, and does not advise the same file', async () => {
  const stop = new AbortController();
  const text = withPatches(FILES.three, reservation.patch);
  const world = await withEventAt(text, /^step-failed/, () => stop.abort());

  const { hint } = await world.apply(stop.signal);

  expect(hint).toMatch(/^The failed change may still be on cp-1.*Correct the edit/);
});

test('a run that goes on after an interruption takes its own changes back, and says that the earlier ones stay', async () => {
  const stop = new AbortController();
  const text = withPatches(FILES.three, dnsAddress.patch);
  const first = await withEventAt(text, /^step-done change-config\/cp-1/, () => stop.abort());
  await first.apply(stop.signal);
  const other = withPatches(FILES.three, { machine: { kubelet: { clusterDNS: ['10.96.0.54'] } } });
  const second = await operatorWorld({ text: other }, { inside: first });

  const { message, hint } = await second.apply();

  expect(await nodesWith(second, dnsAddress.mark)).toEqual(['cp-1']);
  expect(message).not.toContain('probably not the cause');
  expect(hint).toMatch(/^Undo or correct/);
  expect(hint).not.toContain('The changes stay in place');
  expect(hint).toContain('The changes of an earlier run stay in place.');
  expect(hint).not.toContain('No node has the change');
});

test.each([
  ['a sound change', { machine: { kubelet: { extraConfig: { maxPods: 99 } } } }, 'maxPods: 99', 130],
  ['a crash', reservation.patch, reservation.mark, 3],
  ['broken DNS', dnsAddress.patch, dnsAddress.mark, 3],
])('a run that winds down after %s judges the changed node, and changes no other', async (_, patch, mark, exit) => {
  const windDown = new AbortController();
  const world = await withEventAt(withPatches(FILES.three, patch), /^step-waiting change-config/, () =>
    windDown.abort(),
  );

  const result = await world.using((opened) =>
    opened.apply({ windDown: windDown.signal }, new AbortController().signal),
  );

  expect(result.exit, result.message).toBe(exit);
  expect(await nodesWith(world, mark)).toEqual(exit === 3 ? [] : ['cp-1']);
  expect(world.changes().filter((call) => !call.startsWith('cp-1 '))).toEqual([]);
});

const SOUND_FOR_ETCD = { cluster: { etcd: { extraArgs: { 'heartbeat-interval': '150' } } } };
const WITH_NEW_ETCD = FILES.three.replaceAll('role: controlplane', `$&, patches: [${JSON.stringify(SOUND_FOR_ETCD)}]`);
const SOUND = { machine: { kubelet: { extraConfig: { maxPods: 99 } } } };

test.each([
  ['while it changes', SENT, 'cp-1'],
  ['during the pod test', /^step-done change-config\/w-1/, 'w-1'],
])('a node that dies %s makes no sound change go back', async (_, at, node) => {
  const text = withPatches(FILES.three, SOUND);
  const world = await withEventAt(text, at, ({ simulation }) => simulation.fault(node, { kind: 'dead' }));

  expect((await world.apply()).exit).not.toBe(0);

  expect(revertedNodes(world)).toEqual([]);
});

test('the way back does not cost etcd its quorum, and is not tried again', async () => {
  const text = onNode(WITH_NEW_ETCD, 'w-1', dnsAddress.patch);
  const kill = ({ simulation }: OperatorWorld): void => simulation.fault('cp-1', { kind: 'dead' });
  const world = await withEventAt(text, /^step-done revert\/reboot-for-config/, kill, REBOOTS);

  const { exit, message, hint } = await world.apply();

  expect([exit, message]).toEqual([3, expect.stringContaining('The revert failed')]);
  expect(hint).toContain('does not retry the revert');
  const reboots = world.changes().filter((change) => / Reboot /.test(change));
  expect(reboots.toSorted()).toEqual(['cp-1 Reboot 1', 'cp-2 Reboot 1', 'cp-3 Reboot 2']);
});

test('with eightfold latencies, sound changes of every component stay, and a slow wait says when it gives up', async () => {
  const timers = ['call', 'bootPause', 'bootTimeout', 'nodeMonitorGrace', 'vipLease'];
  const slow = Object.entries(DEFAULT_LATENCIES).map(([name, ms]) => [name, timers.includes(name) ? ms : 8 * ms]);
  const first = await operatorWorld({ text: FILES.three }, { latencies: Object.fromEntries(slow) });
  expect((await first.apply()).exit).toBe(0);

  const extraArgs = { v: '2' };
  const components = { apiServer: { extraArgs }, controllerManager: { extraArgs }, scheduler: { extraArgs } };
  const text = withPatches(
    WITH_NEW_ETCD,
    SOUND,
    { cluster: components },
    { ...BREAKING_EDITS.messageSize.patch, content: '[grpc]\n  max_recv_message_size = 16777216\n' },
  );
  const world = await operatorWorld({ text }, { inside: first, ...REBOOTS });

  const { exit, message } = await world.apply();

  expect(exit, message).toBe(0);
  expect(revertedNodes(world)).toEqual([]);
  expect(JSON.stringify(world.events)).toMatch(/still waiting for [^"]+\. This step will time out in \d+ minutes/);
});
