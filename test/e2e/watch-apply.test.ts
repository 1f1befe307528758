/** `ichor watch --apply --git` on simulated machines and a repository on this computer. The tests are one story, in order. */
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { issueCredentials } from '../../src/app/credentials/secrets.ts';
import { simulatedEnvironment } from '../../src/app/environment/environment.ts';
import { wallClock } from '../../src/base/system.ts';
import type { KubernetesSession, Manifest } from '../../src/kubernetes/port.ts';
import { createSocketKubernetesConnector } from '../../src/kubernetes/sockets.ts';
import { parseBundle } from '../../src/secrets/bundle.ts';
import { silentContext } from '../support/cli-in-process.ts';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { fileOf } from '../support/cluster-shape.ts';
import { GitRepository } from '../support/git-repository.ts';

const OPEN = 'limits: { windows: [{ hours: "00:00-24:00", timezone: UTC }] }';
/** Too short for an upgrade, whatever the time. */
const CLOSED = 'limits: { windows: [{ hours: "03:00-03:01", timezone: UTC }] }';

/** The budget's name alone could come from a refusal, before any node is cordoned. */
const BLOCKED_DRAIN = 'evicting 1 pod; default/db';

const TOKEN = 'the-token-of-this-test';
const PATIENCE_MS = 400_000;

const sandbox = new Sandbox();
const repository = new GitRepository(sandbox.path('ops'));
const hooked: string[] = [];
const receiver = createServer(
  (request, response) => void textOf(request).then((body) => response.end(void hooked.push(body))),
);
const started: RunningCli[] = [];
let simulator: Simulator;
let watch: RunningCli;

/** The workers are to run this version. */
function file(talos: string, more = ''): string {
  const nodes = { 'w-1': { talos }, 'w-2': { talos } };
  return `${fileOf({ controlPlanes: 1, workers: 2, talos: 'v1.13.7', nodes })}${more}\n`;
}

function push(talos: string, more = ''): string {
  return repository.commit({ 'cluster.yaml': file(talos, more) }).slice(0, 12);
}

function start(...args: string[]): RunningCli {
  const hook = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const flags = [
    '--listen',
    '127.0.0.1:0',
    '--interval',
    '60',
    '--timeout',
    '20000',
    '--alert-after',
    '1',
    '--webhook',
    'env:HOOK',
  ];
  const running = sandbox.start(
    ['watch', '--apply', '--git', 'ops', ...flags, '--log-level', 'debug', '--world', simulator.world, ...args],
    { HOOK: hook, ICHOR_UI_TOKEN: TOKEN },
  );
  started.push(running);

  return running;
}

async function stop(signal: NodeJS.Signals) {
  watch.process.kill(signal);
  return watch.ended;
}

function says(text: string): Promise<void> {
  return watch.waitFor(text, 1, PATIENCE_MS);
}

/** So many looks from now: an actor has had its turn between them. */
function looks(count: number): Promise<void> {
  return watch.waitFor('"event":"looked"', watch.output().split('"event":"looked"').length - 1 + count, PATIENCE_MS);
}

function logged(event: string): Record<string, string>[] {
  const lines = watch
    .output()
    .split('\n')
    .filter((line) => line.includes(`"event":"${event}"`) && line.endsWith('}'));
  return lines.map((line) => JSON.parse(line));
}

async function viewed(path: string): Promise<unknown> {
  const headers = { authorization: `Bearer ${TOKEN}` };
  return (await fetch(`http://${logged('listening')[0]?.['listen']}/api/${path}`, { headers })).json();
}

async function upgrades(): Promise<string[]> {
  const { calls } = await simulator.inspect();
  return Object.entries(calls).flatMap(([call, count]) =>
    call.endsWith(' Upgrade') ? `${call.split(' ')[0]} ${count}` : [],
  );
}

async function withKubernetes<T>(task: (session: KubernetesSession) => Promise<T>): Promise<T> {
  const bundle = parseBundle(readFileSync(sandbox.path('secrets.yaml'), 'utf8'), 'secrets.yaml');
  const { kubernetes } = await issueCredentials(bundle, silentContext(sandbox.folder).context);
  const connector = createSocketKubernetesConnector(simulatedEnvironment(simulator.world, wallClock));
  const session = connector.connect({ host: '10.0.4.101', port: 6443 }, kubernetes);
  return task(session).finally(() => session.close());
}

/**
 * A pod on each worker, and a budget that lets so many of them go. With none, a drain lasts. A third pod is Pending and uses up the budget,
 * since the plan refuses a budget that can never allow an eviction.
 */
function allowEvictions(count: number): Promise<void> {
  const maxUnavailable = count + 1;
  const selector = { matchLabels: { app: 'db' } };
  const template = {
    metadata: { labels: { app: 'db' } },
    spec: { containers: [{ name: 'a', image: 'example.org/a:1' }] },
  };
  const metadata = { name: 'db', namespace: 'default' };
  const labels = { app: 'db', part: 'spare' };
  const spare = {
    replicas: 1,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { ...template.spec, nodeSelector: { zone: 'none' } } },
  };
  const objects: [string, Manifest][] = [
    [
      'deployments',
      { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { ...metadata, name: 'spare' }, spec: spare },
    ],
    ['deployments', { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { replicas: 2, selector, template } }],
    [
      'poddisruptionbudgets',
      { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec: { maxUnavailable, selector } },
    ],
  ];

  return withKubernetes(async (session) => {
    for (const [plural, object] of objects)
      await session.objects.apply(
        { apiVersion: object.apiVersion, plural, ...metadata, name: object.metadata.name },
        object,
        {
          manager: 'test',
          force: true,
        },
      );
  });
}

function cordoned(): Promise<string[]> {
  return withKubernetes(async (session) =>
    (await session.nodes()).flatMap(({ name, unschedulable }) => (unschedulable ? name : [])),
  );
}

beforeAll(async () => {
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(sandbox.path('cluster.yaml'), file('v1.13.7'));
  await sandbox.writeSecrets();
  simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
  const { code, stderr } = await sandbox.run(['apply', '--yes', '--world', simulator.world]);
  if (code !== 0) throw new Error(stderr);
});

afterAll(async () => {
  for (const running of started) running.process.kill('SIGKILL');
  await Promise.all([simulator?.stop(), ...started.map(({ ended }) => ended)]);
  receiver.close();
  sandbox.remove();
});

test('a repository without a secrets bundle gets no new one', async () => {
  push('v1.13.7');
  watch = start();

  await says('there is no secrets bundle');

  expect(logged('apply-running')).toEqual([]);
});

test('a commit is applied, and the log, the metrics and the webhook say so', async () => {
  const files = {
    'secrets.yaml': readFileSync(sandbox.path('secrets.yaml'), 'utf8'),
    'cluster.yaml': file('v1.13.7', 'labels: { site: a }'),
  };
  const revision = repository.commit(files);

  await says(`Commit ${revision.slice(0, 12)} is applied to home`);

  const nodes = await withKubernetes((session) => session.nodes());
  expect(nodes.map(({ labels }) => labels['site'])).toEqual(['a', 'a', 'a']);
  expect(JSON.stringify(await viewed('clusters/home/runs'))).toContain(`"commit":"${revision.slice(0, 12)}"`);

  const metrics = await (await fetch(`http://${logged('listening')[0]?.['listen']}/metrics`)).text();
  expect(metrics).toContain(`ichor_apply_revision_info{cluster="home",revision="${revision}"} 1`);
  await vi.waitFor(() => expect(hooked.join()).toContain(`"applied":{"revision":"${revision}"`), PATIENCE_MS);
});

test('a commit with a command is refused without --allow-exec', async () => {
  const commit = push('v1.13.7', `variables: { A: { exec: [touch, ${sandbox.path('ran')}] } }`);

  await says('a file from Git would run the secret');

  expect(existsSync(sandbox.path('ran'))).toBe(false);
  await vi.waitFor(() => expect(hooked.join()).toContain(`(commit ${commit})`), PATIENCE_MS);
});

test('an upgrade without a window is held, with the command for a person', async () => {
  const commit = push('v1.13.8');

  await says(`Commit ${commit} is held on home`);

  expect(await viewed('fleet')).toMatchObject({ clusters: [{ rollout: { commit, word: 'held' } }] });
  expect(logged('apply-held').at(-1)).toMatchObject({
    msg: expect.stringContaining('the file has no maintenance window'),
    fix: expect.stringContaining(`at commit ${commit}: \`ichor apply --file cluster.yaml --world`),
  });

  await vi.waitFor(() => expect(hooked.join()).toContain('"name":"ApplyHeld"'), PATIENCE_MS);
  expect(await upgrades()).toEqual([]);
});

test('a process that is stopped during a drain gives the node back, and the commit has not failed', async () => {
  await allowEvictions(0);
  push('v1.13.8', OPEN);
  await says(BLOCKED_DRAIN);

  const { code } = await stop('SIGTERM');

  expect([code, logged('apply-failed'), await cordoned(), await upgrades()]).toEqual([0, [], [], []]);
});

test('the next process goes on with that commit, and leaves the node cordoned when it is killed', async () => {
  watch = start();
  await says(BLOCKED_DRAIN);

  await stop('SIGKILL');

  expect([await cordoned(), await upgrades()]).toEqual([['w-1'], []]);
});

test('the process after it finishes that node past the window, and the other one in the next', async () => {
  await allowEvictions(1);
  push('v1.13.8', CLOSED);
  watch = start();

  await says('w-2 waits for a maintenance window');
  expect([await cordoned(), await upgrades()]).toEqual([[], ['w-1 1']]);

  await says(`Commit ${push('v1.13.8', OPEN)} is applied to home`);
  expect(await upgrades()).toEqual(['w-1 1', 'w-2 1']);
});

test('a commit that has failed is not tried again, also not after a restart', async () => {
  await simulator.command({ machine: 'w-1', fault: { kind: 'install-fails', message: 'the disk is broken' } });
  const failed = `Commit ${push('v1.13.9', OPEN)} has failed on home`;
  await says(failed);
  const before = await upgrades();
  await vi.waitFor(() => expect(hooked.join()).toContain('"name":"ApplyFailed"'), PATIENCE_MS);

  await stop('SIGTERM');
  watch = start();
  await says(failed);
  await looks(2);

  expect([await upgrades(), logged('apply-running')]).toEqual([before, []]);
  expect(logged('apply-failed')[0]?.['fix']).toContain('push a commit, even an empty one');
});

test('an empty commit tries it again', async () => {
  const commit = repository.commit().slice(0, 12);

  await says(`Commit ${commit} is being applied to home`);

  expect((await stop('SIGTERM')).code).toBe(0);
});
