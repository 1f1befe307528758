/** What holds a node before it is taken away: the checks under `gates:`, and the Lease of another run. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { sleep } from '../../../../src/base/system.ts';
import { lastingWait, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

function world(workers: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const node = (name: string, role: string, talos: string, number: number): string =>
    `  ${name}: { role: ${role}, talos: ${talos}, platform: metal, address: 10.0.4.${number}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
${node('cp-1', 'controlplane', 'v1.13.9', 11)}
${node('w-1', 'worker', workers, 21)}
${node('w-2', 'worker', workers, 22)}
`;

  return operatorWorld({ text }, options);
}

const broughtUp = once(async () => {
  const first = await world('v1.13.8');
  expect(await first.apply()).toMatchObject({ exit: 0 });
  return saveWorld(first);
});

test('a gate that had not passed when the run was stopped holds the next run', async () => {
  const stop = new AbortController();
  const stopped = await world('v1.13.9', {
    inside: (await broughtUp())(),
    async gates({ when }) {
      if (when === 'before') return undefined;
      stop.abort();
      return 'gate smoke: fails';
    },
  });
  const failing = await world('v1.13.9', {
    inside: stopped,
    gates: async ({ when }) => (when === 'after' ? 'gate smoke: fails' : undefined),
  });
  const passing = await world('v1.13.9', { inside: stopped, gates: async () => undefined });

  expect(await stopped.apply(stop.signal)).toMatchObject({ exit: 130 });
  expect(await failing.apply()).toMatchObject({ exit: 5, message: expect.stringContaining('gate smoke: fails') });
  expect(stopped.simulation.inspect().map(({ talos }) => talos)).toEqual(['v1.13.9', 'v1.13.9', 'v1.13.8']);
  expect(await passing.apply()).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(JSON.stringify((await passing.kubernetesNodes()).map(({ annotations }) => annotations))).not.toMatch(
    /ichor\.dev\/(?!upgraded-from|grub-fallback)/,
  );
});

test('while a gate is closed the installer is not pulled again and again', async () => {
  let asked = 0;
  const run = await world('v1.13.9', {
    inside: (await broughtUp())(),
    gates: async () => ((asked += 1) <= 10 ? 'gate kafka: answered 503' : undefined),
  });

  const result = await run.apply();

  const said = run.events.flatMap((event) => (event.kind === 'step-progress' ? event.message : []));
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(said.filter((message) => message.startsWith('w-1 pulls'))).toHaveLength(2);
});

test('a gate holds a node also where no other one can take its pods', async () => {
  const inside = (await broughtUp())();
  const run = await world('v1.13.8', {
    inside,
    gates: async ({ when }) => (when === 'before' ? 'gate smoke: fails' : undefined),
  });
  await run.withKubernetes(({ objects }) =>
    objects.merge(
      { apiVersion: 'v1', plural: 'nodes', name: 'w-2' },
      { spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } },
    ),
  );
  const { boots } = run.simulation.view('w-1').machine;

  const wait = await lastingWait(run, { verb: 'reboot', node: 'w-1' });

  expect(wait).toContain('gate smoke: fails');
  expect(run.simulation.view('w-1').machine.boots).toBe(boots);
});

test('the Lease of a killed run keeps a cluster on only until it has run out', async () => {
  const run = await world('v1.13.8', { inside: (await broughtUp())() });
  const now = run.clock.now();
  const terms = { holder: 'a killed run', durationMs: 30_000, acquiredAt: now, renewedAt: now, transitions: 0 };
  const place = { namespace: 'kube-system', name: 'ichor' };
  await run.withKubernetes((session) => session.writeLease({ place, before: undefined, terms }));

  const result = await run.work({ verb: 'shutdown-all' });

  expect(result, result.message).toMatchObject({ exit: 0, message: 'home is off' });
  expect(run.clock.now() - now).toBeGreaterThan(30_000);
  expect(JSON.stringify(run.events)).toContain('waiting for a killed run to answer');
});

test('a gate that is due for one node holds `--node` and `reboot` of another', async () => {
  const gates = async ({ when }: { when: string }) => (when === 'after' ? 'gate smoke: fails' : undefined);
  const run = await world('v1.13.9', { inside: (await broughtUp())(), gates });
  const only = (name: string) =>
    run.using((opened) =>
      opened.apply({ command: 'ichor apply', nodes: new Set([name]) }, new AbortController().signal),
    );
  const held = { exit: 5, message: expect.stringMatching(/w-1.*gate smoke: fails/) };
  await only('w-1');

  expect(await only('w-2')).toMatchObject(held);
  expect(await run.work({ verb: 'reboot', node: 'w-2' })).toMatchObject(held);
  expect(run.changes().filter((call) => /^w-2 (Upgrade|Reboot)/.test(call))).toEqual([]);
});

describe('the commands of a gate', () => {
  const REBOOT = { verb: 'reboot', node: 'w-1' } as const;

  /** `act` decides the result of a command. The log has each command with the node's boots since the start. */
  async function gated(
    act: (command: string) => string | undefined = () => undefined,
    options: WorldOptions = {},
    log: string[] = [],
  ): Promise<{ readonly run: OperatorWorld; readonly log: string[] }> {
    const inside = options.inside ?? (await broughtUp())();
    const command = (name: string) => async (node: string) => {
      log.push(`${name} ${node} ${inside.simulation.view(node).machine.boots - first}`);
      return act(name);
    };
    const first = inside.simulation.view('w-1').machine.boots;
    const gateCommands = ['a', 'b'].map((name) => ({
      name,
      before: command(`${name}.before`),
      after: command(`${name}.after`),
    }));

    return { run: await world('v1.13.8', { ...options, inside, gateCommands }), log };
  }

  async function records(run: OperatorWorld): Promise<readonly string[]> {
    return (await run.kubernetesNodes()).flatMap(({ annotations }) => annotations['ichor.dev/gate-commands-due'] ?? []);
  }

  test('run once around a reboot, between the checks, and are undone in reverse order', async () => {
    const log: string[] = [];
    const { run } = await gated(undefined, { gates: async ({ when }) => void log.push(`check ${when}`) }, log);

    expect(await run.work(REBOOT)).toMatchObject({ exit: 0 });

    expect(log).toEqual([
      'check before',
      'a.before w-1 0',
      'b.before w-1 0',
      'b.after w-1 1',
      'a.after w-1 1',
      'check after',
    ]);
    expect(await records(run)).toEqual([]);
  });

  test('keep the node up when `before` fails, and what has begun is undone', async () => {
    const { run, log } = await gated((name) => (name === 'a.before' ? 'ceph ended with 1' : undefined));

    expect(await run.work(REBOOT)).toMatchObject({
      exit: 3,
      message: 'w-1 was not taken down: the `before` command of the gate a failed: ceph ended with 1',
    });
    expect(log).toEqual(['a.before w-1 0', 'a.after w-1 0']);
    expect(await records(run)).toEqual([]);
  });

  test('still run when their gate is skipped, and a failure holds nothing', async () => {
    const { run, log } = await gated(() => 'ceph ended with 1', { confirmed: ['skip:gates'] });

    expect(await run.work(REBOOT)).toMatchObject({ exit: 0 });
    expect(log).toHaveLength(4);
    expect(await records(run)).toEqual([]);
  });

  test('are finished by the next run when one was stopped, and only those that are due', async () => {
    const stop = new AbortController();
    const { run } = await gated((name) => void (name === 'a.after' && stop.abort()));
    expect(await run.work(REBOOT, stop.signal)).toMatchObject({ exit: 130 });

    const left = await records(run);
    const next = await gated(undefined, { inside: run, computer: 'another' });

    expect(await next.run.apply()).toMatchObject({ exit: 0 });

    expect([left, next.log, await records(run)]).toEqual([['a'], ['a.after w-1 0'], []]);
  });

  test('stay due while the node is off, and run before another node goes once it is on', async () => {
    const { run, log } = await gated();
    expect(await run.work({ verb: 'shutdown', node: 'w-1' })).toMatchObject({ exit: 0 });
    const left = await records(run);
    await run.clock.run(sleep(run.clock, 60_000));
    run.simulation.power('w-1', 'on');
    await run.clock.run(sleep(run.clock, 180_000));

    const result = await run.work({ verb: 'reboot', node: 'w-2' });

    expect(result, result.message).toMatchObject({ exit: 0 });

    expect(left).toEqual(['a,b']);
    expect(log.slice(2, 5).map((line) => line.slice(0, -2))).toEqual(['b.after w-1', 'a.after w-1', 'a.before w-2']);
    expect(await records(run)).toEqual([]);
  });

  test('a record of a gate that the file has lost is reported and removed', async () => {
    const { run, log } = await gated();
    const annotations = { 'ichor.dev/gate-commands-due': 'gone' };
    await run.withKubernetes(({ objects }) =>
      objects.merge({ apiVersion: 'v1', plural: 'nodes', name: 'w-1' }, { metadata: { annotations } }),
    );

    expect(await run.apply()).toMatchObject({ exit: 0 });

    expect(JSON.stringify(run.events)).toContain('the file has no `after` command for the gate gone');
    expect([log, await records(run)]).toEqual([[], []]);
  });
});
