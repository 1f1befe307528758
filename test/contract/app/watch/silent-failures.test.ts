/** With its default settings, `ichor watch` names a silent failure within five minutes, and stays quiet about everyday work. */
import { expect, test } from 'vitest';
import { startSequence } from '../../../../src/sim/machine/sequences.ts';
import type { Environment } from '../../../../src/app/environment/environment.ts';
import {
  inject,
  OPEN_ADDRESSES,
  put,
  putLoadBalancer,
  putWeb,
  SILENT_FAULTS,
  type Fleet,
} from '../../../support/silent-faults.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';

const MINUTE = 60_000;

function oneNode(change = (text: string) => text): Promise<Fleet> {
  return watchedFleet({ home: 1 }, { change: (text) => change(`${text}scheduling: true\n`) });
}

/** Also returns when the watcher has tried the addresses of Services. */
async function watching(fleet: Fleet) {
  const tries: number[] = [];
  const around = (usual: Environment): Environment => {
    const { ports = expect.unreachable() } = usual;
    const look: typeof ports.probe.look = async (host, port, ...rest) => {
      if (port !== 80) return ports.probe.look(host, port, ...rest);

      tries.push(fleet.clock.now());
      return OPEN_ADDRESSES.get(fleet)?.includes(host) === true ? 'open' : 'filtered';
    };

    return { ...usual, ports: { ...ports, probe: { look } } };
  };
  const watch = await fleet.watch('', { around });
  await watch.looks('home', 2);

  return { ...watch, tries, firing: () => watch.logged('alert-firing') };
}

async function run(fleet: Fleet, words: string): Promise<{ exit: number; text: string }> {
  const lines: string[] = [];
  const exit = await fleet.start(`${words} --file clusters/home.yaml`, { onLine: (line) => lines.push(line) }).ended();

  return { exit, text: lines.join(' ').replaceAll(/\s+/g, ' ') };
}

/** Calls Reboot as talosctl does, and waits until the machine is down. */
async function rebootByHand(fleet: Fleet): Promise<void> {
  fleet.simulation('home').act('node-0', (turn) => startSequence(turn, 'reboot', {}));
  await fleet.clock.until(() => fleet.simulation('home').view('node-0').run === undefined);
}

test.each(SILENT_FAULTS)('$alert says that $name', async ({ alert, says, change, prepare, cause }) => {
  const fleet = await oneNode(change);
  await prepare?.(fleet);
  await fleet.clock.pass(MINUTE);
  const watch = await watching(fleet);
  const until = fleet.clock.now() + 5 * MINUTE;

  await cause(fleet);
  await fleet.clock.until(() => watch.firing().length > 0 || fleet.clock.now() > until);
  const rule = watch.firing()[0]?.cause;

  expect(watch.firing()).toMatchObject([{ alert, msg: expect.stringMatching(says) }]);
  expect(await run(fleet, 'status')).toMatchObject({ exit: 0 });
  expect((await run(fleet, 'doctor')).text).toContain(`[${rule}]`);
});

test('the doctor says that SMART was not checked on a node without DiskSMARTConfig', async () => {
  const fleet = await oneNode();

  expect((await run(fleet, 'doctor')).text).toMatch(/Not examined:.*SMART disk status on node-0/);
});

test('an update, a scale to zero and a reboot that takes four minutes raise no alert', async () => {
  const fleet = await oneNode();
  putWeb(fleet);
  const watch = await watching(fleet);

  for (const work of [() => putWeb(fleet, { priority: 1 }), () => putWeb(fleet, {}, 0), () => putWeb(fleet)]) {
    work();
    await fleet.clock.pass(6 * MINUTE);
  }

  await rebootByHand(fleet);
  inject(fleet, { kind: 'silent' });
  await fleet.clock.pass(4 * MINUTE);
  inject(fleet, { kind: 'heal' });
  await fleet.clock.pass(15 * MINUTE);

  expect(watch.firing()).toEqual([]);
});

test('a node that does not come back from a reboot is reported after all', async () => {
  const fleet = await oneNode();
  const watch = await watching(fleet);

  await rebootByHand(fleet);
  inject(fleet, { kind: 'dead' });
  await fleet.clock.pass(15 * MINUTE);

  expect(watch.firing()).toMatchObject([{ alert: 'ClusterUnreachable' }]);
});

test('a hung mount is measured less and less often, since each try blocks a thread of the node', async () => {
  const fleet = await oneNode();
  const calls = () => [...fleet.simulation('home').faults.calls].find(([key]) => key.includes('Mounts'))?.[1];
  const path = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~nfs/data';
  inject(fleet, { kind: 'mount', source: 'nas:/data', path, sizeBytes: 1, usedBytes: 0, state: 'hung' });

  await watching(fleet);
  await fleet.clock.pass(30 * MINUTE);

  expect(calls()).toBeGreaterThan(1);
  expect(calls()).toBeLessThanOrEqual(6);
});

test.each(['/var', '/var/mnt/data'])('%s raises one alert when it is nearly full', async (path) => {
  const fleet = await oneNode();
  const watch = await watching(fleet);

  inject(fleet, { kind: 'mount', source: '/dev/sdc', path, sizeBytes: 1e11, usedBytes: 87e9 });
  await fleet.clock.pass(15 * MINUTE);

  expect(watch.firing()).toMatchObject([{ alert: 'VolumeFilling', subject: path }]);
});

test.each([
  ['/dev/sdc', /edit pvc/],
  ['nas:/data', /Other data on the server nas/],
])('the advice for a full PVC on %s fits its kind of storage', async (source, advice) => {
  const fleet = await oneNode();
  const path = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~csi/full';
  inject(fleet, { kind: 'mount', source, path, sizeBytes: 1e9, usedBytes: 1e9 });

  expect((await run(fleet, 'doctor')).text).toMatch(advice);
});

test('a mount that hangs does not resolve the alert of a full volume, which cannot be measured meanwhile', async () => {
  const fleet = await oneNode();
  const volumes = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~csi';
  inject(fleet, { kind: 'mount', source: '/dev/sdc', path: `${volumes}/full`, sizeBytes: 1e9, usedBytes: 1e9 });
  await watching(fleet);
  await fleet.told('firing home VolumeFilling node-0');

  inject(fleet, {
    kind: 'mount',
    source: 'nas:/data',
    path: `${volumes}/nfs`,
    sizeBytes: 1,
    usedBytes: 0,
    state: 'hung',
  });
  await fleet.told('firing home VolumeDead node-0');

  expect(fleet.receiver.told().filter((line) => line.startsWith('resolved'))).toEqual([]);
});

test('a restart of the watcher does not resolve a lost address, and a Service is tried at most once a minute', async () => {
  const fleet = await oneNode();
  putLoadBalancer(fleet, '10.20.0.200');
  const first = await watching(fleet);
  await fleet.clock.pass(4 * MINUTE);
  putLoadBalancer(fleet, undefined);
  await fleet.told('firing home LoadBalancerChanged default/web');
  await first.stop();

  await (await watching(fleet)).looks('home', 3);

  expect(fleet.receiver.told()).toEqual(['firing home LoadBalancerChanged default/web']);
  expect(first.tries.length).toBeGreaterThan(2);
  expect(Math.min(...first.tries.slice(1).map((at, index) => at - (first.tries[index] ?? 0)))).toBeGreaterThanOrEqual(
    MINUTE,
  );
});

test('a Service that an update has cut off is reported, although it had no pod in between', async () => {
  const fleet = await oneNode();
  const labels = { 'ichor.dev/show-url': 'true' };
  put(fleet, '/api/v1/namespaces/default/services/web', {
    metadata: { name: 'web', namespace: 'default', labels },
    spec: { type: 'LoadBalancer', ports: [{ port: 80 }], selector: { app: 'web' } },
    status: { loadBalancer: { ingress: [{ ip: '10.20.0.200' }] } },
  });
  putWeb(fleet);
  OPEN_ADDRESSES.set(fleet, ['10.20.0.200']);
  const watch = await watching(fleet);
  await fleet.clock.until(() => watch.tries.length > 0);

  putWeb(fleet, {}, 0);
  OPEN_ADDRESSES.set(fleet, []);
  await fleet.clock.pass(2 * MINUTE);
  putWeb(fleet);
  await fleet.clock.pass(5 * MINUTE);

  expect(watch.firing()).toMatchObject([{ alert: 'ServiceUnreachable', subject: 'default/web' }]);
});

test("an error that only the doctor's rules find raises an alert once it is confirmed, without its log", async () => {
  const fleet = await oneNode();
  const watch = await watching(fleet);
  const state = { waiting: { reason: 'CrashLoopBackOff', message: 'password CANARY' } };

  put(fleet, '/api/v1/namespaces/default/pods/big', {
    metadata: { name: 'big', namespace: 'default' },
    spec: { nodeName: 'node-0', containers: [{ name: 'big', image: 'big' }] },
    status: {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'False' }],
      containerStatuses: [{ name: 'big', state, lastState: { terminated: { reason: 'OOMKilled' } } }],
    },
  });
  await fleet.told('firing home ProblemFound node-0');

  expect(watch.firing()).toMatchObject([
    { cause: 'out-of-memory', msg: 'node-0: A container was killed for lack of memory (default/big).' },
  ]);
  expect(await watch.metrics()).toMatch(/^ichor_cause\{.*rule="out-of-memory"/m);
  expect(await watch.metrics()).toMatch(/^ichor_volume_available_bytes\{.*node="node-0",volume="\/var"\} \d+/m);
});

test.each([
  ['two minutes', 2, 'Possible cause: shortly before this began, `ichor apply` ran.'],
  ['half an hour', 30, undefined],
])('a run %s before a fault is named only if it is recent', async (_, minutes, sentence) => {
  const fleet = await oneNode();
  putWeb(fleet);
  const watch = await watching(fleet);

  fleet.write('clusters/home.yaml', `${fleet.texts['home']}labels: { rack: a }\n`);
  await run(fleet, 'apply --yes');
  await fleet.clock.pass(minutes * MINUTE);
  putWeb(fleet, { nodeSelector: { gpu: 'none' } });
  await fleet.told('firing home WorkloadDown Deployment default/web');

  expect(/Possible cause.*/.exec(watch.firing()[0].msg)?.[0]).toBe(sentence);
});
