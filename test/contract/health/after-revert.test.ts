/** Around a breaking edit, the checks and the advice go by what the nodes run, and not by what the cluster file asks for. */
import { expect, test } from 'vitest';
import { once } from '../../../src/base/once.ts';
import { withOrigins } from '../../../src/app/diagnosis/origins.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { BREAKING_EDITS } from '../../support/breaking-edits.ts';
import { broughtUp, edited, FILE } from '../../support/edited-cluster.ts';
import { createMemoryNotes } from '../../support/memory-store.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const STOP = 'limits: { onFailure: stop }\n';
const PAIR = FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.35.4');
const SAVED = once(() => broughtUp(PAIR));
const { reservation, dnsAddress, auditFormat } = BREAKING_EDITS;

function withPatches(text: string, ...patches: readonly object[]): string {
  return `${text}patches:\n${patches.map((patch) => `  - ${JSON.stringify(patch)}\n`).join('')}`;
}

/** The edit stays on the nodes, since the file turns reverts off. */
async function brokenBy(...patches: readonly object[]): Promise<OperatorWorld> {
  const world = await edited(withPatches(`${PAIR}${STOP}`, ...patches), {}, SAVED);
  expect((await world.apply()).exit).toBe(3);

  return world;
}

/** An edit that has failed on the first node reaches no other, so the worker gets another wrong address. */
async function withoutDns(): Promise<OperatorWorld> {
  const text = withPatches(`${PAIR}${STOP}`, { machine: { kubelet: { clusterDNS: ['10.96.0.54'] } } });
  const world = await operatorWorld({ text }, { inside: await brokenBy(dnsAddress.patch) });
  await world.using((opened) => opened.apply({ nodes: new Set(['w-1']) }, new AbortController().signal));

  return world;
}

test('a `clusterDNS` that was taken back raises no alarm', async () => {
  const world = await edited(withPatches(PAIR, dnsAddress.patch), {}, SAVED);

  const ending = await world.apply();
  const status = await world.status();

  for (const { conditions } of [ending, status])
    expect(conditions?.find(({ name }) => name === 'coredns')).toMatchObject({ state: 'succeeded' });
  expect(status.causes.map(({ rule }) => rule)).toEqual(['change-pending']);
});

test.each([
  { name: 'a breaking edit is taken back', patch: dnsAddress.patch, exit: 3, isKept: false },
  {
    name: 'a sound edit stays',
    patch: { machine: { kubelet: { extraConfig: { maxPods: 170 } } } },
    exit: 5,
    isKept: true,
  },
])('although a dead worker ends the run, $name', async ({ patch, exit, isKept }) => {
  const world = await edited(withPatches(PAIR, patch), {}, SAVED);
  world.simulation.power('w-1', 'off');
  await world.clock.advance(120_000);

  const ending = await world.apply();

  expect(ending.exit, ending.message).toBe(exit);
  expect(ending.outcomes.filter(({ step }) => step.id === 'probe-pods/after')).toMatchObject([
    { kind: isKept ? 'done' : 'failed' },
  ]);
  expect((await world.plan()).plan.steps.some(({ id }) => id === 'change-config/cp-1')).toBe(!isKept);
});

test('a wrong `clusterDNS` on the nodes is an outage, even once the file is corrected', async () => {
  const corrected = await operatorWorld({ text: PAIR }, { inside: await withoutDns() });

  expect((await corrected.status()).causes.map(({ rule }) => rule)).toContain('no-cluster-dns');
  expect((await corrected.apply()).exit).toBe(0);
});

test('no reboot is advised while the cluster has no DNS, even if no failed pod test is recorded', async () => {
  const { evidence } = await (await withoutDns()).status();
  const { failedTests: _, ...kubernetes } = evidence.kubernetes ?? expect.unreachable();

  const stays = diagnose({ ...evidence, kubernetes }).find(({ rule }) => rule === 'setting-stays');

  expect(stays).toMatchObject({ remedy: expect.stringContaining('Do not reboot'), commands: [] });
});

test('a node whose kubelet crashes is not said to be starting, and the crash is said once', async () => {
  const world = await brokenBy(reservation.patch);
  await world.clock.advance(60_000);

  const { causes } = await world.status();

  expect(causes.map(({ rule }) => rule)).not.toContain('node-starting');
  expect(causes[0]?.summary).toMatch(/^[\w-]+: kubelet keeps crashing: failed to run Kubelet/);
});

test('an edit that no node has run is not blamed for the crash of another component', async () => {
  const sound = { machine: { kubelet: { extraConfig: { systemReserved: { memory: '512Mi' } } } } };
  const first = await edited(withPatches(PAIR, sound), {}, SAVED);
  await first.apply();
  const crashed = await operatorWorld(
    { text: withPatches(`${PAIR}${STOP}`, sound, auditFormat.patch) },
    { inside: first },
  );
  await crashed.apply();
  const text = withPatches(PAIR, reservation.patch, auditFormat.patch);

  const { causes } = await (await operatorWorld({ text }, { inside: crashed })).status();

  expect(causes[0]?.rule).toBe('api-server-crashes');
  expect(causes[0]?.remedy).not.toContain('systemReserved');
});

test.each([
  ['this computer', 'ichor apply'],
  ['another computer', 'ichor apply --prune'],
])('for an argument of the API server that %s has sent, the doctor advises `%s`', async (sender, command) => {
  const notes = createMemoryNotes();
  const text = withPatches(`${PAIR}${STOP}`, auditFormat.patch);
  const broken = await edited(text, sender === 'this computer' ? { notes } : {}, SAVED);
  await broken.apply();
  const world = await operatorWorld({ text }, { inside: broken, notes });
  const { evidence } = await world.status();
  const sources = { ...world, sessions: { talos: async () => undefined, kubernetes: () => undefined } };

  const [cause] = diagnose(await withOrigins(evidence, sources, new AbortController().signal));

  expect(cause?.remedy).toContain(`After you edit the file, run \`${command}\`.`);
});

test('the end of a reverted run names the setting that the crash quotes, with its line', async () => {
  const harmless = { machine: { sysctls: { 'vm.max_map_count': '262144' } } };
  const text = withPatches(PAIR, harmless, reservation.patch);
  const line = text.trimEnd().split('\n').length;

  const { hint } = await (await edited(text, {}, SAVED)).apply();

  expect(hint?.split('\n')).toEqual([
    `Undo or correct \`machine.kubelet.extraConfig.systemReserved.memory\` (cluster.yaml:${line}) in the file before the next \`ichor apply\`.`,
    'No node has the change.',
  ]);
});

test('a run says that it has rolled an image back, and does not miss the extension of that image', async () => {
  const text = `${PAIR.replace('w-1: { ', 'w-1: { image: { extensions: [qemu-guest-agent] }, ')}accept: [{ rule: extension-wrong-platform, reason: a test }]\n`;
  const world = await edited(text, { confirmed: ['reboot:w-1'] }, SAVED);

  const { message, conditions } = await world.apply();

  expect(message).toContain('reverted on w-1 by rolling back the Talos image');
  expect(JSON.stringify(world.events)).toContain('w-1 was rolled back to its previous image and config');
  expect(conditions?.filter(({ state }) => state === 'failed')).toEqual([]);
});
