/** What `ichor watch` says about a cluster that differs from its file. */
import { expect, test } from 'vitest';
import { applyConfiguration } from '../../../../src/sim/machine/apply.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';

const NEEDS_REBOOT = 'patches: [{ machine: { env: { A: private, B: private } } }]\n';

test.each([
  [/$/, 'patches: [{ machine: { sysctls: { vm.swappiness: "7" } } }]', /machine\.sysctls\S+swappiness\S*$/],
  [/$/, NEEDS_REBOOT, /: machine\.env$/],
  ['v1.37.0', 'v1.37.1', /: Kubernetes v1\.37\.0 -> v1\.37\.1$/],
  ['v1.37.0', 'v1.35.3', /: Kubernetes v1\.37\.0 -> v1\.35\.3$/],
  ['v1.14.1', 'v1.14.2', /v1\.14\.1.*v1\.14\.2/],
])('after %s becomes %j, Drift names the difference, and Slack gets one alert', async (from, to, difference) => {
  const fleet = await watchedFleet({ home: 4 });
  fleet.write('clusters/home.yaml', fleet.texts['home']?.replace(from, to) ?? '');
  const env = { SLACK: `${fleet.receiver.url}/slack` };

  const watch = await fleet.watch('--alert-after 0 --webhook slack=env:SLACK', { env });
  await fleet.clock.until(() => fleet.receiver.requests.length === 2);

  const { text } = JSON.parse(fleet.receiver.requests.find(({ path }) => path === '/slack')?.body ?? '');
  expect(text).toMatch(/^home: 1 new problem\nwarning: node-\[0-3\] [^\n]+$/);
  expect(watch.logged('alert-firing').find(({ node }) => node === 'node-0').msg).toMatch(difference);
  expect(fleet.receiver.told()).toContain('firing home Drift node-3');
});

test('a held change raises one short alert, and no Drift', async () => {
  const fleet = await watchedFleet({ home: 4 });
  fleet.write('clusters/home.yaml', `${fleet.texts['home']}${NEEDS_REBOOT}`);

  const watch = await fleet.watch('--apply --alert-after 0');
  await watch.looks('home', 2);

  expect(watch.logged('alert-firing')).toMatchObject([
    { alert: 'ApplyHeld', msg: 'clusters/home.yaml is held on home: 4 nodes need a reboot for machine.env.' },
  ]);
});

test('with --apply, a hand edit that the watcher may not revert is Drift', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const watch = await fleet.watch('--apply --alert-after 60');
  await fleet.clock.until(() => watch.logged('apply-applied').length > 0);
  const simulation = fleet.simulation('home');
  const text = simulation.view('node-0').run?.config?.text.replace('1.1.1.1', '9.9.9.9') ?? '';

  simulation.act('node-0', (turn) =>
    applyConfiguration(turn, { text, mode: 'auto', isDryRun: false }, simulation.validator),
  );
  await watch.looks('home', 5);

  expect(watch.logged('alert-firing').map(({ alert }) => alert)).toContain('Drift');
});

test('a change that --apply cannot handle without its store is Drift', async () => {
  const fleet = await watchedFleet({ home: 1 });
  const away = () => Promise.reject(new Error('no store'));
  fleet.write('clusters/home.yaml', `${fleet.texts['home']}annotations: { site: a }\n`);

  const watch = await fleet.watch('--apply --alert-after 0', {
    around: (usual) => ({ ...usual, store: { ...usual.store, records: { read: away, update: away } } }),
  });
  await watch.looks('home', 2);

  expect(watch.logged('alert-firing')).toMatchObject([{ alert: 'Drift', node: 'node-0' }]);
});

test('a GitOps tool that cannot fetch its repository raises an alert with the reason', async () => {
  const fleet = await watchedFleet({ home: 4 });
  fleet.write('clusters/home.yaml', `${fleet.texts['home']}gitops: { flux: { repo: https://git.invalid/ops } }\n`);
  let isWaiting = false;
  const onLine = (line: string): void => void (isWaiting ||= line.includes('lookup git.invalid'));
  const install = fleet.start('apply -f clusters/home.yaml --yes', { onLine });
  await fleet.clock.until(() => isWaiting || install.exit() !== undefined);
  await install.stop();

  const watch = await fleet.watch('--alert-after 0');
  await watch.looks('home', 2);

  expect(watch.logged('alert-firing')).toMatchObject([
    { alert: 'GitOpsNotInSync', msg: expect.stringContaining('lookup git.invalid') },
  ]);
  expect(await watch.metrics()).toContain('ichor_check_passing{cluster="home",check="gitops"} 0');
});
