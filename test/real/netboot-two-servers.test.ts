/**
 * Two `ichor serve netboot` with the same file: one is killed while a machine boots, and the other one goes on with the same answers. The config of that
 * machine goes to it alone, whichever of them it asks. Machines are simulated from the firmware on; packets are real.
 */
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningCli } from '../support/cli.ts';
import { whyNoLan } from '../support/lan.ts';
import { netbooted, type Netbooted } from '../support/netbooted.ts';
import { noteSkip } from '../support/real.ts';

const reason = whyNoLan();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const SPEC = `ichor: 1
name: pair
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
`;
const SERVERS = ['10.0.4.2', '10.0.4.3'];

describe.skipIf(reason !== undefined)('two boot servers with the same file', () => {
  let world: Netbooted;
  let servers: Map<string, RunningCli>;

  beforeAll(async () => {
    const leases = [{ mac: '00:23:24:00:00:01', ip: '10.0.4.61' }];
    world = await netbooted({ spec: SPEC, leases, addresses: ['10.0.4.3'] });
    servers = new Map(
      SERVERS.map((address) => [
        address,
        world.sandbox.start(
          ['serve', 'netboot', '--listen', `${address}:8080`, '--ipxe', 'ipxe', '--arm', 'cp-1', '--output', 'json'],
          { ICHOR_WORLD: world.simulator.world },
        ),
      ]),
    );
  });

  afterAll(async () => {
    for (const server of servers?.values() ?? []) server.process.kill('SIGINT');
    await Promise.all([...(servers?.values() ?? [])].map(({ ended }) => ended));
    await world?.close();
  });

  /** As a machine that says that it is the one of this event; gives the answer to its first question for a token. */
  function claim(address: string, event: string): string {
    const { uuid, mac, serial } = JSON.parse(event).machine;
    const [program = '', ...before] = world.lan.router;
    const post = (path: string, form: string): string =>
      spawnSync(program, [...before, 'curl', '-ksS', '-m', '20', '-d', form, `https://${address}:8443${path}`], {
        encoding: 'utf8',
      }).stdout;
    const { device_code: code } = JSON.parse(post('/device/code', `uuid=${uuid}&mac=${mac}&serial=${serial}`));

    return post('/token', `device_code=${code}`);
  }

  const eventsOf = ({ output }: RunningCli, kind: string): readonly string[] =>
    output()
      .split('\n')
      .filter((line) => line.startsWith('{') && line.includes(`"kind":"${kind}"`));

  it('when one dies in the middle of a boot the other one installs the machine, and nobody else gets the config', async () => {
    const pair = [...servers.values()];
    const first = await Promise.race(
      pair.map(async (server) => {
        await server.waitFor('"gives":"talos"');
        return server;
      }),
    );
    const [address, other] = [...servers].find(([, server]) => server !== first) ?? [];
    if (other === undefined || address === undefined) throw new Error('there is no other server');

    first.process.kill('SIGKILL');
    await first.ended;

    // Talos was told to fetch its config from the one that is gone.
    await world.powerCycle('cp-1');

    await other.waitFor('"kind":"served"');
    const [served = ''] = eventsOf(other, 'served');
    expect(claim(address, served)).toContain('authorization_pending');

    await other.waitFor('"kind":"installed"');
    expect(claim(address, served)).toContain('authorization_pending');
    await other.waitFor('cp-1 is already installed');

    const [before, after] = [first, other].map((server) => {
      const { gives, node, why } = JSON.parse(eventsOf(server, 'script')[0] ?? '{}');
      return { gives, node, why };
    });
    expect(after).toEqual(before);
  });
});
