/** `ichor watch --talosconfig`, on a cluster that another tool has made. */
import { expect, onTestFinished, test } from 'vitest';
import { openAsReader, READER } from '../../support/reader-folder.ts';
import { plainSetup, WORKER } from '../../support/talosconfig-folder.ts';
import { openReceiver } from '../../support/watched-fleet.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

const ADMIN = '--talosconfig talosconfig';
const NO_DISCOVERY = plainSetup('v1.13.9', ['cluster: { discovery: { enabled: false } }']);
const NODES = { apiVersion: 'v1', plural: 'nodes' };
const TOKEN = 'token-of-the-web-view';

async function openWatched() {
  const cluster = await openAsReader(NO_DISCOVERY);
  const { simulation, folder, wait } = cluster;
  const receiver = await openReceiver();
  const until = async (isReached: () => boolean): Promise<void> => {
    for (let seconds = 0; !isReached(); seconds += 5) {
      if (seconds > 3_600) throw new Error(`waited in vain for ${isReached}: ${receiver.told().join(', ')}`);
      await wait(5_000);
    }
  };
  const watch = (access: string) => {
    const lines: string[] = [];
    const words = `watch ${access} --listen 127.0.0.1:0 --log-level debug --interval 60 --webhook ${receiver.url}`;
    const place = { simulation, folder, looksReal: true, env: { ICHOR_UI_TOKEN: TOKEN } };
    const command = runOnSimulation(words.split(' '), { ...place, onLine: (line) => void lines.push(line) });
    const stop = () => (command.kill('SIGINT'), command.ended);
    onTestFinished(async () => void (await stop()));
    const logged = (event: string) => lines.map((line) => JSON.parse(line)).filter((one) => one.event === event);

    return {
      logged,
      stop,
      looks(count: number) {
        const wanted = logged('looked').length + count;
        return until(() => logged('looked').length >= wanted);
      },
      async clusters() {
        return JSON.parse(await (await this.get('api/fleet')).text()).clusters;
      },
      get: (path: string) =>
        fetch(`http://${logged('listening')[0].listen}/${path}`, { headers: { authorization: `Bearer ${TOKEN}` } }),
    };
  };
  const nodes = await cluster.admin.nodes();
  const worker = nodes.find(({ internalIps }) => internalIps.includes(WORKER))?.name ?? '';
  const told = (what: string) => until(() => receiver.told().some((one) => one.includes(what)));

  const deleteWorker = async (): Promise<void> => {
    const place = { ...NODES, name: worker };
    await cluster.admin.objects.remove(place, (await cluster.admin.objects.get(place))?.metadata.uid ?? '');
  };

  return { ...cluster, deleteWorker, receiver, watch, worker, until, told };
}

test.each([ADMIN, READER])('with %s, a healthy cluster raises no alert, and a dead node does', async (access) => {
  const { watch, receiver, simulation, worker, told } = await openWatched();
  const watching = watch(access);
  await watching.looks(4);

  expect(receiver.told()).toEqual([]);
  expect(watching.logged('not-checked')).toHaveLength(access === READER ? 2 : 1);
  expect(await (await watching.get('metrics')).text()).not.toMatch(/^ichor_(node_drift|plan_steps)/m);

  const [summary] = await watching.clusters();
  expect(summary).toMatchObject({ hasFile: false, word: 'healthy' });
  const statusOf = async (page: string) => (await watching.get(`api/clusters/${summary.name}${page}`)).status;
  for (const page of ['', '/usage', '/protection', '/doctor', `/nodes/${worker}`, `/nodes/${worker}/pods`])
    expect(await statusOf(page), page).toBe(200);
  for (const page of ['/plan', `/nodes/${worker}/config`]) expect(await statusOf(page), page).toBe(404);

  simulation.power('m4', 'off');
  await told(`NodeDown ${worker}`);
  simulation.power('m4', 'on');
  await told('resolved');

  expect(receiver.told()).toEqual([
    `firing ${summary.name} NodeDown ${worker}`,
    `firing ${summary.name} UnexpectedReboot ${worker}`,
    `resolved ${summary.name} NodeDown ${worker}`,
  ]);
  expect(receiver.requests[0]?.body).not.toMatch(/--file| -f /);
  expect(await watching.stop()).toBe(0);
});

test('it starts while the cluster is down, alerts, and recovers', async () => {
  const { watch, simulation, told } = await openWatched();
  for (const name of simulation.names) simulation.power(name, 'off');

  const watching = watch(READER);
  await told('firing plain LookFailed');
  expect(await watching.clusters()).toMatchObject([{ word: 'not observed' }]);

  for (const name of simulation.names) simulation.power(name, 'on');
  await told('resolved plain LookFailed');
});

test('a dead node stays while no list shows it, even after a restart, and goes once its Node is deleted', async () => {
  const { watch, simulation, receiver, deleteWorker, worker, told } = await openWatched();
  const first = watch(READER);
  await first.looks(1);
  simulation.power('m4', 'off');
  await told(`firing plain NodeDown ${worker}`);
  await first.stop();

  simulation.faults.add({ method: 'GET /api/v1/nodes', fault: { kind: 'refused', code: 'Internal', message: 'no' } });
  const second = watch(READER);
  await second.looks(2);
  expect(second.logged('nodes-found')).toMatchObject([{ nodes: 4 }]);

  simulation.faults.clear();
  await second.looks(2);
  expect(receiver.told()).not.toContain(`resolved plain NodeDown ${worker}`);

  await deleteWorker();
  await told(`resolved plain NodeDown ${worker}`);
  expect(second.logged('note').map(({ msg }) => msg)).toContainEqual(expect.stringContaining('no longer watched'));
});

test('a node that joins is watched before it could raise an alert', async () => {
  const { watch, simulation, receiver, deleteWorker, until, wait } = await openWatched();
  simulation.power('m4', 'off');
  await wait(120_000);
  await deleteWorker();
  const watching = watch(ADMIN);
  await watching.looks(2);

  simulation.power('m4', 'on');
  await until(() => watching.logged('nodes-found').length === 2);
  await watching.looks(3);

  expect(watching.logged('nodes-found').map(({ nodes }) => nodes)).toEqual([3, 4]);
  expect(receiver.told()).toEqual([]);
});

test("a reader's alert quotes no log, and resolves although its rule is only partly checked", async () => {
  const { watch, receiver, edit, read, told } = await openWatched();
  const argument = (text: string) => text.replace(/^( +)kubelet:\n/m, '$&$1$1extraArgs: { max-pods: hunter2 }\n');
  const watching = watch(READER);
  await watching.looks(1);

  await edit('m4', argument);
  await told('firing');
  await watching.looks(2);

  expect((await read('doctor')).text).toContain('hunter2');
  expect(JSON.stringify(receiver.requests)).not.toContain('hunter2');
  expect(JSON.stringify(receiver.requests)).toContain(`ichor doctor ${READER}`);

  const firing = receiver.told();
  await edit('m4', (text) => text.replace(/^ +extraArgs:( \{|\n +).*hunter2.*\n/m, ''));
  for (const alert of firing) await told(alert.replace('firing', 'resolved'));
});

test.each([
  [`watch ${ADMIN} --apply`, '--apply changes a cluster to match its file'],
  [`watch ${ADMIN} --git https://git.example/ops`, '--git reads cluster files'],
  [`watch ${ADMIN} cluster.yaml`, 'cannot be combined with the cluster file'],
  [`ui ${ADMIN} --file cluster.yaml`, 'cannot be combined with the cluster file'],
  ['watch --talosconfig reader', 'Add --kubeconfig'],
  ['ui --kubeconfig kubeconfig', 'no effect without --talosconfig'],
])('%s is refused', async (words, reason) => {
  const { run } = await openAsReader(NO_DISCOVERY);

  const { code, text } = await run(words);

  expect(text).toContain(reason);
  expect(code).not.toBe(0);
});
