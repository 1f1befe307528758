/** The built `ichor watch` as a service: on sockets, and ended by its supervisor. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { QUICK_MACHINES, Sandbox } from '../support/cli.ts';
import { fileOf } from '../support/cluster-shape.ts';

test('the service needs only the file and its secrets, and SIGTERM ends it with exit code 0', async () => {
  const box = new Sandbox();
  writeFileSync(box.path('cluster.yaml'), fileOf({ controlPlanes: 1 }));
  await box.writeSecrets();
  const machines = box.start(['sim', '--world', 'world.json', '--speed', '20', '--latencies', QUICK_MACHINES]);
  const running = [machines];
  onTestFinished(async () => {
    for (const { process } of running) process.kill('SIGKILL');
    await Promise.all(running.map(({ ended }) => ended));
    box.remove();
  });
  await machines.waitFor('SIMULATED');
  const watch = box.start('watch --world world.json --listen 127.0.0.1:0 --alert-after 0 --timeout 86400'.split(' '));
  running.push(watch);
  await watch.waitFor('cp-1: The node is in maintenance mode');

  const url = `http://${/"listen":"(.*?)"/.exec(watch.output())?.[1]}`;
  expect(await (await fetch(`${url}/healthz`)).text()).toBe('ok\n');
  expect(await (await fetch(`${url}/metrics`)).text()).toContain('ichor_node_up{cluster="home",node="cp-1"} 0');

  watch.process.kill('SIGTERM');
  const { code, stdout } = await watch.ended;
  expect(code).toBe(0);
  expect(
    stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
      .at(-1),
  ).toMatchObject({ v: 1, level: 'info', event: 'stopped' });
});
