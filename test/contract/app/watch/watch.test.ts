/** `ichor watch` as users start it, on simulated clusters. */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { backupName } from '../../../../src/backup/names.ts';
import { generateIdentity } from '../../../../src/secrets/age.ts';
import { parseBundle } from '../../../../src/secrets/bundle.ts';
import { applyConfiguration } from '../../../../src/sim/machine/apply.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';

const HOUR = 3_600_000;

test('a node that dies is reported once, also across a restart, and once more when it is back', async () => {
  const fleet = await watchedFleet({ home: 4 });
  const first = await fleet.watch();
  await first.looks('home');
  const healthy = await first.metrics();
  expect(healthy).toContain('ichor_cluster_healthy{cluster="home"} 1');
  expect(healthy).toMatch(
    /^ichor_certificate_expiry_timestamp_seconds\{cluster="home",certificate=".+",node="node-3"\} \d+$/m,
  );
  expect(healthy).not.toMatch(/^ichor_problem/m);

  fleet.simulation('home').power('node-3', 'off');
  await fleet.told('firing home NodeDown node-3');
  expect(await first.metrics()).toContain('ichor_node_up{cluster="home",node="node-3"} 0');
  expect(await first.stop()).toBe(0);

  const second = await fleet.watch();
  await second.looks('home', 6);
  fleet.simulation('home').power('node-3', 'on');
  await fleet.told('resolved home NodeDown node-3');
  await second.looks('home', 3);
  await second.stop();

  const told = fleet.receiver.told();
  expect(told).toEqual([...new Set(told)]);
  expect(told.filter((one) => one.startsWith('resolved'))).toHaveLength(told.length / 2);
  expect(first.logged('alert-firing')).toContainEqual(
    expect.objectContaining({ level: 'warn', alert: 'NodeDown', node: 'node-3' }),
  );

  // Looks leave no journal, and a watch that has stopped no timer.
  expect(readdirSync(join(fleet.folder, 'state/here/home'))).not.toContain('runs');
  fleet.simulation('home').close();
  expect(fleet.clock.pendingTimers()).toBe(0);
});

test('a config that somebody has edited by hand is reported as drift', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const watch = await fleet.watch('--alert-after 0');
  await watch.looks('home');
  const simulation = fleet.simulation('home');
  const before = simulation.view('node-0').run?.config?.text ?? '';
  const put = (text: string) =>
    simulation.act('node-0', (turn) =>
      applyConfiguration(turn, { text, mode: 'auto', isDryRun: false }, simulation.validator),
    );

  expect(put(before.replace('1.1.1.1', '9.9.9.9')).kind).toBe('applied');
  await fleet.told('firing home Drift node-0');
  expect(await watch.metrics()).toContain('ichor_node_drift{cluster="home",node="node-0"} 1');

  put(before);
  await fleet.told('resolved home Drift node-0');
  expect(fleet.receiver.told()).toHaveLength(2);
});

test.each([
  ['another computer, by its Lease', 4, 'node-3', 'there'],
  ['this computer, by its journal, while the only API server is away', 1, 'node-0', 'here'],
])('a reboot from %s raises no alert', async (_, size, node, computer) => {
  const fleet = await watchedFleet({ home: size });
  const watch = await fleet.watch('--interval 10 --alert-after 0');
  await watch.looks('home');
  const reboot = fleet.start(`reboot ${node} -f clusters/home.yaml --yes --confirm reboot:${node}`, { computer });
  let during = '';

  while (!during.includes(`ichor_node_up{cluster="home",node="${node}"} 0`) && reboot.exit() === undefined) {
    await watch.looks('home');
    during = await watch.metrics();
  }

  expect(during).toContain(`ichor_node_up{cluster="home",node="${node}"} 0`);
  expect(during).toContain(`ichor_node_planned_disruption{cluster="home",node="${node}"} 1`);
  expect(during).not.toMatch(/^ichor_problem/m);
  expect(await reboot.ended()).toBe(0);

  await watch.looks('home', 2);
  expect(await watch.metrics()).toContain('ichor_run_active{cluster="home"} 0');
  await watch.stop();
  expect(fleet.receiver.told()).toEqual([]);
});

test.each([
  ['Lease', 4, 'node-3', 'there'],
  ['journal', 1, 'node-0', 'here'],
])('a run whose clock is an hour behind is known by its %s', async (_, size, node, computer) => {
  const fleet = await watchedFleet({ home: size });
  const watch = await fleet.watch('--interval 10 --alert-after 30');
  const reboot = fleet.start(`reboot ${node} -f clusters/home.yaml --yes --confirm reboot:${node}`, {
    computer,
    around: (usual) => ({ ...usual, clock: { ...usual.clock, now: () => usual.clock.now() - HOUR } }),
  });
  await fleet.clock.until(() => fleet.simulation('home').inspect().at(-1)?.stage !== 'running');
  fleet.simulation('home').power(node, 'off');
  await watch.looks('home', 8);
  expect(await watch.metrics()).toContain(`ichor_node_planned_disruption{cluster="home",node="${node}"} 1`);
  expect(watch.logged('alert-firing')).toEqual([]);
  await reboot.stop();
});

test('a run explains only the nodes that it has taken away', async () => {
  const fleet = await watchedFleet({ home: 5 });
  const watch = await fleet.watch('--interval 10 --alert-after 0');
  const simulation = fleet.simulation('home');
  const reboot = fleet.start('reboot node-3 -f clusters/home.yaml --yes', { computer: 'there' });
  await fleet.clock.until(() => simulation.inspect()[3]?.stage !== 'running');
  simulation.power('node-3', 'off');
  simulation.power('node-4', 'off');
  await fleet.told('firing home NodeDown node-4');
  await watch.looks('home', 2);
  expect(reboot.exit()).toBeUndefined();
  expect(fleet.receiver.told()).not.toContain('firing home NodeDown node-3');

  await reboot.stop();
  await fleet.told('firing home NodeDown node-3');
});

test('a cluster whose look never ends delays no other, and leaves /healthz alone', async () => {
  const fleet = await watchedFleet({ away: 1, home: 1 });
  const watch = await fleet.watch('--interval 10 --timeout 60 --alert-after 0', {
    around(usual) {
      const { probe } = usual.ports ?? expect.unreachable();
      const { look } = { ...probe };
      probe.look = (host, ...more) => (host.startsWith('10.20.') ? new Promise(() => {}) : look(host, ...more));
      return usual;
    },
  });
  await watch.looks('away');
  fleet.simulation('away').fault('node-0', { kind: 'silent' });
  const before = watch.logged('looked', 'home').length;
  await fleet.clock.until(() => watch.logged('look-failed').length > 0);
  expect(watch.logged('looked', 'home').length - before).toBeGreaterThanOrEqual(5);
  expect(watch.logged('look-failed')).toMatchObject([
    { cluster: 'away', msg: 'the poll of away did not finish within 1 min 00 s' },
  ]);
  expect((await watch.get('/healthz')).status).toBe(200);

  await fleet.told('firing away LookFailed');

  fleet.simulation('away').fault('node-0', { kind: 'heal' });
  await fleet.told('resolved away LookFailed');
});

test('changed, broken, added and removed files are followed', async () => {
  const fleet = await watchedFleet({ home: 4, lab: 1 });
  const home = fleet.texts['home'] ?? '';
  const path = (name: string) => join(fleet.folder, name);
  renameSync(path('clusters/lab.yaml'), path('lab.yaml'));
  const watch = await fleet.watch('--alert-after 0');
  await watch.looks('home', 3);
  expect(watch.logged('file-loaded')).toHaveLength(1);

  for (const [file, text] of [
    ['home.yaml', `${home}\nnodez: [`],
    ['home.yaml', ''],
    ['home.secrets.yaml', 'cluster: 1'],
  ] as const) {
    renameSync(path(`clusters/${file}`), path('kept'));
    fleet.write(`clusters/${file}`, text);
    await watch.looks('home', 3);
    expect(await watch.metrics(), file).toMatch(
      /ichor_file_valid\{cluster="home"\} 0[^]*ichor_cluster_healthy\{cluster="home"\} 1/,
    );

    renameSync(path('kept'), path(`clusters/${file}`));
    await watch.looks('home', 3);
    expect(await watch.metrics()).toContain('ichor_file_valid{cluster="home"} 1');
  }

  expect(watch.logged('file-invalid')).toHaveLength(3);
  expect(watch.logged('alert-firing')[0].msg).toMatch(/^clusters\/home\.yaml:14: not valid YAML/);

  fleet.write('clusters/home.yaml', home.replace(/ {2}node-3.*\n/, ''));
  renameSync(path('lab.yaml'), path('clusters/lab.yaml'));
  await watch.looks('lab', 2);
  expect(await watch.metrics()).not.toContain('node="node-3"');

  fleet.simulation('lab').power('node-0', 'off');
  await fleet.told('firing lab ClusterUnreachable');
  rmSync(path('clusters/lab.yaml'));
  await fleet.told('unwatched lab ClusterUnreachable');
  expect(watch.logged('alert-resolved').filter(({ cluster }) => cluster === 'lab')).toEqual([]);
  expect(await watch.metrics()).not.toContain('"lab"');
});

test('a webhook that fails is tried again, and its URL appears nowhere', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const env = { SLACK: `${fleet.receiver.url}/services/hunter2` };
  const watch = await fleet.watch('--alert-after 0 --webhook slack=env:SLACK', { env });
  fleet.receiver.answer.status = 503;
  fleet.simulation('home').power('node-0', 'off');
  await fleet.clock.until(
    () => watch.logged('webhook-failed').filter(({ webhook }) => webhook === 'slack').length >= 3,
  );
  fleet.receiver.answer.status = 200;
  const taken = () => fleet.receiver.requests.filter(({ status }) => status === 200);
  await fleet.clock.until(() => taken().length === 2);
  await watch.looks('home', 3);
  const metrics = await watch.metrics();
  await watch.stop();

  expect(taken()).toHaveLength(2);
  expect(taken().find(({ path }) => path !== '/')?.body).toContain('No node of home answers.');
  const waits = watch.logged('webhook-failed').filter(({ webhook }) => webhook === 'slack');
  expect(waits.slice(0, 3).map(({ retryInMs }) => retryInMs)).toEqual([5_000, 10_000, 20_000]);

  const ids = fleet.receiver.requests.flatMap(({ headers }) => headers['idempotency-key'] ?? []);
  expect(new Set(ids).size).toBe(1);
  expect(metrics).toMatch(/ichor_webhook_requests_total\{webhook="slack",result="failed"\} [3-9]/);
  expect(watch.lines.join() + metrics).not.toContain('hunter2');
});

test('a secret in the message of a machine reaches neither a webhook nor the log', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const { token } = parseBundle(readFileSync(join(fleet.folder, 'clusters/home.secrets.yaml'), 'utf8')).trustdinfo;
  const fault = { kind: 'refused', code: 'Internal', message: `bad token ${token}` } as const;
  fleet.simulation('home').faults.add({ machine: 'node-0', method: 'ServiceList', fault });
  const watch = await fleet.watch('--alert-after 0');
  await fleet.clock.until(() => fleet.receiver.requests.length > 0);
  await watch.stop();

  for (const text of [watch.lines.join(), JSON.stringify(fleet.receiver.requests)]) {
    expect(text).toContain('bad token');
    expect(text).not.toContain(token);
  }
});

test('alerts go out while the store is away', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const away = () => Promise.reject(new Error('no store'));
  fleet.simulation('home').power('node-0', 'off');
  const watch = await fleet.watch('--alert-after 0', {
    around: (usual) => ({ ...usual, store: { ...usual.store, records: { read: away, update: away } } }),
  });
  await fleet.told('firing home ClusterUnreachable');
  await watch.looks('home', 3);
  await watch.stop();
  expect(fleet.receiver.told()).toHaveLength(1);
});

test('backups are taken once in each period, also across a restart, and old ones are deleted without a private key', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const place = join(fleet.folder, 'state/here/snapshots/home');
  const withBackup = (keys: string) =>
    fleet.write('clusters/home.yaml', `${fleet.texts['home']}backup: { every: 1h, retention: { hourly: 2 }${keys} }\n`);
  await fleet.clock.pass(HOUR - (fleet.clock.now() % HOUR));
  const old = [1, 2].map((hours) => backupName('home', fleet.clock.now() - hours * HOUR, true));
  mkdirSync(place, { recursive: true });
  for (const name of old) fleet.write(`state/here/snapshots/home/${name}`, 'old');
  withBackup('');
  const first = await fleet.watch('--alert-after 0');
  await fleet.told('firing home BackupFailed');
  expect(readdirSync(place)).toHaveLength(2);

  const { identity, recipient } = await generateIdentity();
  withBackup(`, recipients: [${recipient}]`);
  await fleet.told('resolved home BackupFailed');
  await first.stop();
  const [kept, taken = ''] = readdirSync(place).toSorted();
  expect(kept).toBe(old[0]);

  const verified = await runInProcess(['backup', 'verify', join(place, taken)], fleet.folder, {
    SOPS_AGE_KEY: identity,
  });
  expect(verified.code, verified.stderr).toBe(0);

  const second = await fleet.watch('--interval 600');
  const took = () => second.logged('note').filter(({ msg }) => msg.startsWith('Took the backup'));
  await second.looks('home', 3);
  expect(took()).toEqual([]);

  await fleet.clock.until(() => took().length > 0);
  await second.looks('home', 2);
  expect(took()).toHaveLength(1);
  expect(readdirSync(place).toSorted()).toEqual([taken, expect.any(String)]);
  expect(await second.metrics()).toContain('ichor_backups{cluster="home"} 2');
});

test('with an outdated bundle etcd is saved once a period and nothing is pruned, until the current bundle arrives', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const { recipient } = await generateIdentity();
  const place = join(fleet.folder, 'state/here/snapshots/home');
  const stored = () => readdirSync(place).filter((name) => name.startsWith('home-'));
  await fleet.clock.pass(HOUR - (fleet.clock.now() % HOUR));
  mkdirSync(place, { recursive: true });
  fleet.write(`state/here/snapshots/home/${backupName('home', fleet.clock.now() - HOUR, true)}`, 'old');
  fleet.write(
    'clusters/home.yaml',
    `${fleet.texts['home']}backup: { retention: { hourly: 1 }, recipients: [${recipient}] }\n`,
  );
  const bundle = join('clusters', /^secrets: (\S+)/m.exec(fleet.texts['home'] ?? '')?.[1] ?? '');
  const current = readFileSync(join(fleet.folder, bundle), 'utf8');
  fleet.write(bundle, current.replace(/(?<=secretboxencryptionsecret: )\S+/, Buffer.alloc(32, 1).toString('base64')));

  const watch = await fleet.watch('--alert-after 0 --interval 360');
  await fleet.told('firing home BundleOutdated');
  await fleet.told('firing home BackupFailed');
  await watch.looks('home', 3);
  expect(stored()).toHaveLength(2);
  expect(await watch.metrics()).toContain('ichor_backups{cluster="home"} 1');

  fleet.write(bundle, current);
  await fleet.told('resolved home BundleOutdated');
  await fleet.told('resolved home BackupFailed');
  expect(readdirSync(place)).toHaveLength(1);
});

test('a backup and a run cause no warning of Node.js', async () => {
  const warnings: Error[] = [];
  const note = (warning: Error): number => warnings.push(warning);
  process.on('warning', note);
  onTestFinished(() => void process.off('warning', note));
  const fleet = await watchedFleet({ home: 4 });
  const backup = `backup: { every: 1h, recipients: [${(await generateIdentity()).recipient}] }`;
  fleet.write('clusters/home.yaml', `${fleet.texts['home']}${backup}\nannotations: { site: a }\n`);

  const watch = await fleet.watch('--apply');
  await fleet.clock.until(() =>
    ['Took the backup', 'apply-applied'].every((text) => watch.lines.join().includes(text)),
  );

  expect(warnings.map(({ stack }) => stack)).toEqual([]);
});
