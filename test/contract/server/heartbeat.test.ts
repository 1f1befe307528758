/** How a user can tell that `ichor watch` is alive. */
import { expect, test } from 'vitest';
import { openReceiver, watchedFleet } from '../../support/watched-fleet.ts';

test('the heartbeat stops while an alert cannot be delivered, and its URL is never shown', async () => {
  const { watch, receiver, simulation, clock, told } = await watchedFleet({ home: 4 });
  const monitor = await openReceiver();
  const watching = await watch('--heartbeat env:PING', { env: { PING: `${monitor.url}/ping/5f0c1e0d7b6a` } });
  await clock.until(() => monitor.requests.length >= 2);

  receiver.answer.status = 500;
  simulation('home').power('node-3', 'off');
  await clock.until(() => watching.logged('webhook-failed').length > 0);
  await watching.looks('home');
  const before = monitor.requests.length;
  await watching.looks('home', 3);
  expect(monitor.requests).toHaveLength(before);

  receiver.answer.status = 200;
  monitor.answer.status = 404;
  await told('firing home NodeDown node-3');
  await clock.until(() => monitor.requests.length >= before + 3);
  expect(watching.logged('heartbeat-failed')).toHaveLength(1);
  expect(watching.lines.join('\n') + (await watching.metrics())).not.toContain('5f0c1e0d7b6a');
});

test('a test alert goes to every webhook without a cluster file, and a failure shows in the exit code', async () => {
  const { start, write } = await watchedFleet({});
  const good = await openReceiver();
  const bad = await openReceiver();
  bad.answer.status = 403;
  write('topic', `${bad.url}/secret-topic`);
  const lines: string[] = [];
  const run = (flags: string) =>
    start(`watch --test-alert ${flags}`, { onLine: (line) => void lines.push(line) }).ended();

  expect(await run(`--webhook ${good.url} --webhook alertmanager=${good.url}`)).toBe(0);
  expect(good.told()).toEqual(['firing test Test']);
  expect(good.requests).toHaveLength(2);

  expect(await run(`--webhook ntfy=file:topic --webhook ${good.url}`)).toBe(5);
  expect(good.requests).toHaveLength(3);
  expect(lines.join('\n')).toContain('not delivered to ntfy (it answered with status 403)');
  expect(lines.join('\n')).not.toContain('secret-topic');

  expect(await run(`--webhook ${good.url} --heartbeat ${good.url}/ping`)).toBe(1);
  expect(lines.join('\n')).toContain('the URL of the heartbeat is a secret');
  expect(await run('--log-level info')).toBe(1);
});
