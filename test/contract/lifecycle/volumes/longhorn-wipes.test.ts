/** A rolling wipe keeps a replica of each Longhorn volume, and its advice lets it finish. */
import { describe, expect, test } from 'vitest';
import { createMemo } from '../../../../src/base/once.ts';
import type { Cause } from '../../../../src/health/diagnose.ts';
import { readLonghorn } from '../../../../src/kubernetes/gates/longhorn-disks.ts';
import type { ObjectAddress, ObjectServer } from '../../../../src/kubernetes/port.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/converge-operation.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { definition } from '../../../../src/sim/cluster/stand-ins.ts';
import type { Finding } from '../../../../src/spec/finding.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type NodeWork, type OperatorWorld } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const NODES = ['cp-1', 'cp-2', 'cp-3'];
const API = { apiVersion: 'longhorn.io/v1beta2', namespace: 'longhorn-system' };
const REASON = "record diskUUID doesn't match the one on the disk";
const DIRECTORY = 'patches: [{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: longhorn, volumeType: directory }]';
/** The file before and after a change that wipes this volume. */
const CHANGES = {
  EPHEMERAL: [DIRECTORY, `${DIRECTORY}\nvolumes: { EPHEMERAL: { maxSize: 30GiB } }`],
  'u-longhorn': [
    'volumes: { longhorn: { disk: nvme, size: 40GB } }',
    'volumes: { longhorn: { disk: nvme, size: 20GB } }',
  ],
} as const;
type Wiped = keyof typeof CHANGES;

const fileWith = (rest: string, controlPlanes = 3): string =>
  `${fileOf({ controlPlanes, talos: 'v1.14.1' })}scheduling: true\nfeatures: { longhorn: { install: true } }\n${rest}\n`;
const installed = createMemo<Promise<ReturnType<typeof saveWorld>>>(4);

/** A cluster with the volume `photos`, whose file has the change. */
async function open(wiped: Wiped, { state = 'detached', replicas = 3, nodes = 3 } = {}): Promise<OperatorWorld> {
  const [before, after] = CHANGES[wiped];
  const restore = await installed(`${wiped} ${nodes}`, async () => {
    const world = await operatorWorld(fileWith(before, nodes));
    expect(await world.apply()).toMatchObject({ exit: 0 });

    for (const kind of ['Volume', 'Replica'])
      world.put(
        `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${kind.toLowerCase()}s.longhorn.io`,
        definition(API.apiVersion, kind) ?? {},
      );

    await world.clock.advance(60_000);
    return saveWorld(world);
  });
  const confirmed = NODES.slice(0, nodes).map((node) => `erase:${node}/${wiped}`);
  const world = await operatorWorld(fileWith(after, nodes), { inside: restore(), confirmed });
  world.put(`/apis/${API.apiVersion}/namespaces/${API.namespace}/volumes/photos`, {
    metadata: { name: 'photos' },
    spec: { numberOfReplicas: replicas },
    status: { state },
  });

  return world;
}

const longhornOf = (world: OperatorWorld) => world.withKubernetes(({ objects }) => readLonghorn(objects, {}));
const run = (world: OperatorWorld, operation: Operation) =>
  world.using((one) => one.run(operation, {}, new AbortController().signal));
const wipe = (node: string) => operations.wipe({ node, volume: 'longhorn' });

async function soundReplicas(world: OperatorWorld): Promise<number> {
  await world.clock.advance(60_000);
  return (await longhornOf(world)).volumes.flatMap(({ replicas }) => replicas).filter((one) => !one.isInDoubt).length;
}

/** Applies the file until the run gives advice about Longhorn, and returns that. Empty if the run ends without any. */
async function adviceOfRun(inside: OperatorWorld, wiped: Wiped): Promise<string> {
  const stop = new AbortController();
  let advice = '';
  const world = await operatorWorld(fileWith(CHANGES[wiped][1]), {
    inside,
    confirmed: NODES.map((node) => `erase:${node}/${wiped}`),
    onEvent(event) {
      if (event.kind !== 'step-progress' || !/replica|Longhorn/.test(event.message)) return;
      advice = event.message;
      stop.abort();
    },
  });
  await world.apply(stop.signal);
  expect(JSON.stringify(world.events)).not.toContain('skip:gate');

  return advice;
}

async function remove(objects: ObjectServer, address: ObjectAddress): Promise<void> {
  await objects.remove(address, (await objects.get(address))?.metadata.uid ?? '');
}

async function follow(world: OperatorWorld, advice: string): Promise<void> {
  const commands = [
    ...advice.matchAll(
      /`kubectl -n longhorn-system (?:patch|delete) (\w+)\.longhorn\.io ([^`]+?)(?: --type merge -p '([^']*)'| --ignore-not-found)?`/g,
    ),
  ];
  expect(commands.length, advice).toBeGreaterThan(0);

  for (const [, plural = '', names = '', patch] of commands)
    for (const name of names.split(' '))
      await world.withKubernetes<unknown>(({ objects }) =>
        patch === undefined
          ? remove(objects, { ...API, plural, name })
          : objects.merge({ ...API, plural, name }, JSON.parse(patch), {}),
      );
}

const hintsOf = (findings: readonly Finding[] = []): string =>
  findings.flatMap(({ rule, hint }) => (/^(replicas-wiped|longhorn-manual-step)$/.test(rule) ? hint : [])).join('\n');

async function storageCauses(world: OperatorWorld): Promise<readonly Cause[]> {
  await world.clock.advance(60_000);
  return (await world.status()).causes.filter(({ rule }) => /^(storage-|longhorn-|check-)/.test(rule));
}

/** The same cluster with a file that has no change. */
async function unchanged(options: Parameters<typeof open>[1] = {}): Promise<OperatorWorld> {
  const inside = await open('u-longhorn', options);
  await longhornOf(inside);
  const confirmed = NODES.map((node) => `erase:${node}/u-longhorn`);
  return operatorWorld(fileWith(CHANGES['u-longhorn'][0]), { inside, confirmed });
}

/** Wipes the disk of cp-1, and then gives the volume this state. Returns the advice of the wipe's plan. */
async function wipeFirst(world: OperatorWorld, state: string): Promise<string> {
  const { exit, message, plan } = await run(world, wipe('cp-1'));
  expect(exit, message).toBe(0);
  await world.withKubernetes(({ objects }) =>
    objects.merge({ ...API, plural: 'volumes', name: 'photos' }, { status: { state } }, {}),
  );
  return hintsOf(plan?.findings);
}

/** Each view's advice for a disk that is wiped already. */
const ADVISERS: Record<string, (world: OperatorWorld, planned: string) => Promise<string>> = {
  'the plan of the wipe': async (_, planned) => planned,
  'the next plan': async (world) => hintsOf((await world.plan()).plan.findings),
  'the doctor': async (world) => (await storageCauses(world)).map(({ remedy }) => remedy).join('\n'),
  async 'the wait of a reboot'(inside) {
    const stop = new AbortController();
    let advice = '';
    const world = await operatorWorld(fileWith(CHANGES['u-longhorn'][0]), {
      inside,
      onEvent(event) {
        if (event.kind !== 'step-progress' || !event.message.includes('kubectl -n longhorn')) return;
        advice = event.message;
        stop.abort();
      },
    });
    await world.work({ verb: 'reboot', node: 'cp-2' } as NodeWork, stop.signal);

    return advice;
  },
};

test.each(Object.keys(ADVISERS))('the commands of %s register a wiped disk again', async (adviser) => {
  const world = await unchanged();
  const planned = await wipeFirst(world, 'attached');

  expect(await storageCauses(world)).toMatchObject([
    { rule: 'storage-degraded', severity: 'warning' },
    { rule: 'longhorn-disk-broken', severity: 'warning', nodes: ['cp-1'], summary: expect.stringContaining(REASON) },
  ]);

  await follow(world, (await ADVISERS[adviser]?.(world, planned)) ?? '');

  expect([await soundReplicas(world), await storageCauses(world)]).toEqual([3, []]);
});

test.each(['attached', 'detached'])(
  'a volume without a replica is a fault while %s, but fails no run',
  async (state) => {
    const world = await unchanged({ replicas: 1 });
    const planned = await wipeFirst(world, state);
    const causes = await storageCauses(world);
    const advice = [planned, hintsOf((await world.plan()).plan.findings), JSON.stringify(causes)];

    expect(causes[0]).toMatchObject({ rule: 'storage-unavailable', severity: 'error', fails: 'status' });
    for (const text of advice) expect(text).toMatch(/^(?!.*delete replicas).*Delete no replica/s);
    expect(await world.apply()).toMatchObject({ exit: 0, message: expect.stringContaining('Longhorn volume photos') });
  },
);

test.each(['plan', 'doctor'])('after a removal, the commands of the %s leave Longhorn healthy', async (adviser) => {
  const before = await unchanged({ state: 'attached' });
  const inside = await operatorWorld(fileWith(CHANGES['u-longhorn'][0]), { inside: before });
  const request = { askConsent: async () => true };
  const removal = operations.remove({ node: 'cp-3' });
  const { exit, message, plan } = await inside.using((one) => one.run(removal, request, new AbortController().signal));
  const world = await operatorWorld(fileWith(CHANGES['u-longhorn'][0], 2), { inside });
  const causes = await storageCauses(world);

  expect(exit, message).toBe(0);
  expect(causes.map(({ rule }) => rule)).toEqual(['storage-degraded', 'longhorn-node-gone']);
  await follow(world, adviser === 'plan' ? hintsOf(plan?.findings) : causes.map(({ remedy }) => remedy).join('\n'));

  expect([await soundReplicas(world), await storageCauses(world)]).toEqual([2, []]);
});

describe.each<Wiped>(['EPHEMERAL', 'u-longhorn'])('a rolling wipe of %s', (wiped) => {
  test('names a detached volume, and waits for each disk and for the last replica', async () => {
    const world = await open(wiped);

    expect((await world.plan()).plan.findings).toContainEqual(
      expect.objectContaining({ rule: 'replicas-not-rebuilt', message: expect.stringContaining('photos') }),
    );

    for (const [words, left] of [
      [REASON, 2],
      [REASON, 1],
      ['last complete replica of photos', 1],
    ] as const) {
      const advice = await adviceOfRun(world, wiped);

      expect([advice, await soundReplicas(world)]).toEqual([expect.stringContaining(words), left]);
      await follow(world, advice);
    }

    await follow(world, await adviceOfRun(world, wiped));

    expect([(await world.apply()).exit, await soundReplicas(world)]).toEqual([0, 3]);
  });
});

test('the wait for an attached volume quotes the wiped disk, and the advice heals it', async () => {
  const world = await open('EPHEMERAL', { state: 'attached' });

  expect(JSON.stringify((await world.plan()).plan.findings)).not.toContain('replicas-not-rebuilt');
  const advice = await adviceOfRun(world, 'EPHEMERAL');
  const findings = JSON.stringify((await world.plan()).plan.findings);

  expect([advice, findings]).toEqual([expect.stringContaining(REASON), expect.stringContaining('photos is degraded')]);
  expect(findings).not.toContain('skip:gate');
  await follow(world, advice);
  expect(await soundReplicas(world)).toBe(3);
});

test('a rolling wipe waits although Longhorn has not noticed an earlier wipe yet', async () => {
  const world = await open('u-longhorn', { replicas: 2 });
  await run(world, wipe('cp-1'));

  expect((await longhornOf(world)).disks.filter(({ notReady }) => notReady)).toEqual([]);
  expect(await world.apply()).toMatchObject({ exit: 5, message: expect.stringContaining(REASON) });
  expect(await soundReplicas(world)).toBe(1);
});

test('a replica on a wiped disk does not count, and no advice deletes a last one', async () => {
  const world = await open('u-longhorn', { replicas: 2 });
  await run(world, wipe('cp-1'));
  await world.clock.advance(60_000);

  const { exit, plan } = await run(world, wipe('cp-2'));
  await world.clock.advance(60_000);
  const advice = await adviceOfRun(world, 'u-longhorn');

  expect([exit, JSON.stringify(plan?.findings)]).toEqual([0, expect.stringContaining('last complete replica: photos')]);
  expect(advice).toContain('Delete no replica');
  expect(advice).not.toContain('kubectl');
});

test('a broken disk can be wiped while it keeps a volume degraded, and a sound one cannot', async () => {
  const world = await open('u-longhorn');
  await run(world, wipe('cp-1'));
  await world.withKubernetes(({ objects }) =>
    objects.merge({ ...API, plural: 'volumes', name: 'photos' }, { status: { state: 'attached' } }, {}),
  );
  expect(await soundReplicas(world)).toBe(2);

  expect(await run(world, wipe('cp-1'))).toMatchObject({ exit: 0, outcomes: [{ kind: 'done' }] });
  expect(await run(world, wipe('cp-2'))).toMatchObject({ exit: 5, message: expect.stringContaining(REASON) });
});

test('the only node is wiped with its last replica', async () => {
  const { outcomes } = await (await open('u-longhorn', { nodes: 1, replicas: 1 })).apply();

  expect(outcomes).toContainEqual({ kind: 'done', step: expect.objectContaining({ kind: 'remake-volume' }) });
});

test.each([
  ['rebuild', operations.rebuildAll(), 3],
  ['destroy', operations.destroyAll(), 3],
  ['rebuild --node', operations.rebuild({ node: 'cp-2' }), 1],
])('%s goes on beside a wiped disk', async (_, operation, resets) => {
  const inside = await open('u-longhorn');
  await run(inside, wipe('cp-1'));
  await inside.clock.advance(60_000);

  const request = { askConsent: async () => true };
  const stop = new AbortController();
  let count = 0;
  const world = await operatorWorld(fileWith(CHANGES['u-longhorn'][0]).replace('size: 40GB', 'minSize: 10GB'), {
    inside,
    onEvent(event) {
      if (event.kind === 'step-done' && event.step?.startsWith('reset-node') && ++count === resets) stop.abort();
    },
  });
  const { message } = await world.using((one) => one.run(operation, request, stop.signal));

  expect(count, message).toBe(resets);
});

test("Longhorn's volume is not renamed unattended, or under a running replica", async () => {
  const inside = await open('u-longhorn', { state: 'attached' });
  const edit = (config: string): string => config.replace(/^name: longhorn$/m, 'name: other');
  const world = await operatorWorld(fileWith('volumes: { longhorn: { disk: nvme, size: 1GB } }'), { inside, edit });

  expect(await world.apply()).toMatchObject({
    exit: 4,
    message: expect.stringContaining('in use by the Longhorn volume photos'),
  });

  await run(world, convergeUnattended('all', false));
  expect(await soundReplicas(world)).toBe(3);
});

test('the stand-in keeps a deleted Node, and a disk with replicas', async () => {
  const world = await open('u-longhorn');
  const address = { ...API, plural: 'nodes', name: 'cp-3' };
  await longhornOf(world);
  world.simulation.power('cp-3', 'off');
  await world.withKubernetes(({ objects }) => remove(objects, { apiVersion: 'v1', plural: 'nodes', name: 'cp-3' }));

  expect((await longhornOf(world)).disks.at(-1)).toMatchObject({ node: 'cp-3', isNodeGone: true });
  await expect(world.withKubernetes(({ objects }) => remove(objects, address))).rejects.toThrow('could not delete');
  await expect(
    world.withKubernetes(({ objects }) => objects.merge(address, { spec: { disks: { 'default-disk-1': null } } }, {})),
  ).rejects.toThrow('disable the disk');
});
