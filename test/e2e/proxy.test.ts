/** The built program reaches a cluster that only a proxy leads to. It gets no world file: the proxy knows the simulator's sockets. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { parseWorld } from '../../src/base/world.ts';
import { Sandbox, startSimulator } from '../support/cli.ts';
import { startProxy, startSocksProxy } from '../support/http-proxy.ts';

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.96/28, gateway: 10.0.4.97, nameservers: [1.1.1.1] }
scheduling: true
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, dnsName: cp-1.test, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
`;

it('both APIs of a node are reached by its DNS name, through HTTP and SOCKS5', async () => {
  const sandbox = new Sandbox();
  onTestFinished(() => sandbox.remove());
  writeFileSync(sandbox.path('cluster.yaml'), FILE);
  await sandbox.writeSecrets();
  const simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60 });
  onTestFinished(async () => void (await simulator.stop()));
  expect(await sandbox.run(['apply', '--yes', '--world', simulator.world])).toMatchObject({ code: 0 });

  const { sockets } = parseWorld(readFileSync(simulator.world, 'utf8'), 'world');
  const hosts = Object.fromEntries(
    Object.entries(sockets).map(([key, { port }]) => [key.replace('10.0.4.101', 'cp-1.test'), port]),
  );

  for (const [scheme, start] of Object.entries({ http: startProxy, socks5: startSocksProxy })) {
    const proxy = await start(hosts, 'me:hunter2');
    onTestFinished(() => proxy.close());
    const plan = (login: string) => sandbox.run(['plan'], { ICHOR_PROXY: `${scheme}://${login}@${proxy.address}` });

    const right = await plan('me:hunter2');
    const wrong = await plan('me:hunter3');

    expect(right.stdout, right.stderr).toContain('Nothing to do');
    expect(proxy.asked).toEqual(expect.arrayContaining(['CONNECT cp-1.test:50000', 'CONNECT cp-1.test:6443']));
    expect(wrong.stdout + wrong.stderr).toContain(`proxy ${scheme}://${proxy.address}`);
    expect(wrong.stdout + wrong.stderr).not.toContain('hunter');
  }
});
