/** A wait and `status` name the cause that the node states. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../src/base/once.ts';
import { advance, EMPTY_PROGRESS } from '../../../src/app/views/progress.ts';
import { renderAll } from '../../../src/observe/machine-config/render-nodes.ts';
import { broughtUp, edited, FILE, line, patched } from '../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { RunLog } from '../../../src/cli/terminal/run-log.ts';
import { withoutPin } from '../../support/without-pin.ts';

const THREE = `${FILE}${line('cp-2', 12)}${line('cp-3', 13)}`;
const three = once(() => broughtUp(THREE));

/** All that `apply` waits for in its first minutes. */
async function waitsOf(world: OperatorWorld, minutes = 5) {
  const stop = new AbortController();
  world.clock.setTimer(minutes * 60_000, () => stop.abort());
  await world.apply(stop.signal);
  return world.events.filter((event) => event.kind === 'step-waiting');
}

async function statusOf(world: OperatorWorld) {
  const status = await world.using((opened) => opened.status(new AbortController().signal));
  return { ...status, problem: status.conditions.find(({ name }) => name === 'no-diagnostics') };
}

/** `check` refuses an argument that it knows to be gone, so these come as another tool's configs. */
async function withArgument(part: 'kubelet' | 'apiServer'): Promise<OperatorWorld> {
  const sound = patched(`{ ${part === 'kubelet' ? 'machine' : 'cluster'}: { ${part}: { extraArgs: { v: "2" } } } }`);
  const flag = part === 'kubelet' ? 'container-runtime' : 'insecure-port';
  const first = await operatorWorld(sound);
  const configs = new Map(
    [...renderAll(first.cluster, { bundle: first.bundle, features: [] })].map(([name, { config }]) => [
      name,
      config.replace('v: "2"', `${flag}: "2"`),
    ]),
  );

  return operatorWorld(sound, { inside: first, configs });
}

describe('a first bring-up that is stuck', () => {
  test.each([
    // The two minors log a failed query in different forms.
    ...['v1.13.9', 'v1.14.7'].map((talos) => ({
      what: `a silent time server on ${talos}`,
      cause: /cp-1: .*time is not in sync.*time\.cloudflare\.com.*i\/o timeout/,
      async make() {
        const file = FILE.replace(/^talos: .*/m, `talos: ${talos}`);
        const world = await operatorWorld(`${file}\naccept: [{ rule: no-time, reason: a test }]\n`);
        world.simulation.fault('cp-1', { kind: 'time-server-silent', server: 'time.cloudflare.com' });
        return world;
      },
    })),
    {
      what: 'an image that cannot be pulled',
      cause: /cp-1: .*registry\.k8s\.io\/etcd:\S+ cannot be pulled: .*no such host/,
      async make() {
        const world = await operatorWorld(FILE);
        world.simulation.fault('cp-1', { kind: 'image-missing', image: 'registry.k8s.io/etcd' });
        return world;
      },
    },
  ])('by $what says so in its wait and in status', async ({ cause, make }) => {
    const world = await make();

    const waits = await waitsOf(world);
    const { problem } = await statusOf(world);

    const named = waits.findLast(({ what }) => cause.test(what));
    const ofStep = waits.filter(({ step }) => step === named?.step);
    expect(ofStep.at(-1)?.what).toMatch(cause);
    expect(new Set(ofStep.slice(-2).map(({ what }) => what)).size).toBe(1);
    expect(new Set(ofStep.map(({ since }) => since)).size).toBe(1);
    expect(problem).toMatchObject({ state: 'failed', message: expect.stringMatching(cause), hint: expect.any(String) });
  });
});

test.each([
  ['kubelet', /kubelet keeps crashing: unknown flag: --container-runtime/],
  ['apiServer', /cp-1: .*kube-apiserver keeps crashing: Error: unknown flag: --insecure-port/],
] as const)('an argument that the %s refuses ends a first bring-up early, and status names it', async (part, cause) => {
  const world = await withArgument(part);
  const since = world.clock.now();

  expect(await world.apply()).toMatchObject({ exit: 3, message: expect.stringMatching(cause) });

  expect(world.clock.now() - since).toBeLessThan(5 * 60_000);
  expect((await statusOf(world)).problem).toMatchObject({ state: 'failed', message: expect.stringMatching(cause) });
});

test('a good bring-up on a slow line prints no failure, no cause and no advice', async () => {
  const world = await operatorWorld(THREE, { latencies: { etcdPull: 90_000, kubeletPull: 60_000 } });

  expect(await world.apply()).toMatchObject({ exit: 0 });

  let progress = EMPTY_PROGRESS;
  const lines = world.events.flatMap(
    (event) => new RunLog(true).lineOf(event, (progress = advance(progress, event))) ?? [],
  );
  expect(lines.filter((text) => /failed|cannot be pulled|crashing|longer than|rpc error/i.test(text))).toEqual([]);
});

test('without a majority, status names it and waits for no API server', async () => {
  const world = await edited(THREE, {}, three);
  for (const name of ['cp-2', 'cp-3']) world.simulation.power(name, 'off');
  const since = world.clock.now();

  const { problem, observation } = await statusOf(world);

  expect(problem).toMatchObject({
    state: 'failed',
    message: expect.stringContaining('cp-1: etcd has lost quorum'),
  });
  expect(observation.kubernetes).toEqual({ kind: 'unread', why: 'etcd has lost quorum' });
  expect(world.clock.now() - since).toBeLessThan(5_000);
});

describe('a database over its quota', () => {
  const GIB = 2 ** 30;
  const full = async (text = THREE): Promise<OperatorWorld> => {
    const world = await edited(text, {}, three);
    world.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 3 * GIB, usedBytes: GIB });
    return world;
  };
  const write = (world: OperatorWorld) =>
    world.withKubernetes((session) =>
      session.writeLease({
        place: { namespace: 'default', name: 'x' },
        before: undefined,
        terms: { holder: 'x', durationMs: 1000, acquiredAt: 0, renewedAt: 0, transitions: 0 },
      }),
    );

  test('fails status with the alarm, while every member stays a healthy voter', async () => {
    const { problem, observation, plan } = await statusOf(await full());

    expect(problem).toMatchObject({ state: 'failed', isLasting: true, message: expect.stringContaining('NOSPACE') });
    expect(observation.nodes[0]?.facts.etcd).toMatchObject({ value: { healthy: true, alarms: ['NOSPACE'] } });
    expect(plan).toMatchObject({ steps: [], findings: [{ rule: 'etcd-alarm' }] });
  });

  test('holds back a change that restarts something, and names the alarm', async () => {
    const world = await full(`${THREE}patches: [{ machine: { kubelet: { extraArgs: { v: "2" } } } }]\n`);

    const { plan } = await world.plan();

    expect(plan.steps).toEqual([]);
    expect(plan.differences[0]?.why).toContain('NOSPACE');
  });

  test('takes writes again only when every member is defragmented and the alarm is disarmed', async () => {
    const world = await full();
    await expect(write(world)).rejects.toThrow('database space exceeded');

    await world.ask('cp-1', (session) => session.etcdDefragment());
    expect(await world.ask('cp-1', (session) => session.etcdDisarmAlarms())).toHaveLength(3);
    expect(await world.ask('cp-1', (session) => session.etcdAlarms())).toHaveLength(2);

    for (const name of ['cp-2', 'cp-3']) await world.ask(name, (session) => session.etcdDefragment());
    await expect(write(world)).rejects.toThrow('database space exceeded');
    await world.ask('cp-1', (session) => session.etcdDisarmAlarms());

    expect(await write(world)).toBeDefined();
    expect((await statusOf(world)).problem).toMatchObject({ state: 'succeeded' });
  });
});

describe('a second address that sorts lower', () => {
  test('that the file does not know of is a warning of the plan, on a node without the pin', async () => {
    const world = await operatorWorld(FILE, {
      edit: withoutPin,
      machine: (made) => ({
        ...made,
        links: [...made.links, { name: 'eth1', mac: made.links[0]?.mac.replace('00:23', '02:23') ?? '' }],
        addresses: [
          ...made.addresses,
          ...(made.name === 'cp-1' ? [{ kind: 'static', link: 'eth1', ip: '10.0.1.5', prefix: 24 } as const] : []),
        ],
      }),
    });
    await world.apply();

    expect((await world.plan()).plan.findings).toMatchObject([
      {
        rule: 'other-node-address',
        message: expect.stringContaining('its Kubernetes Node gets 10.0.1.5 and etcd announces 10.0.1.5'),
      },
    ]);
  });
});
