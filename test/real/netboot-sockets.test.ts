/**
 * `ichor serve netboot` without any right: its low ports are opened by systemd, here by `systemd-socket-activate`, and a machine that is simulated from the
 * firmware on boots from it. Packets are real.
 */
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningCli } from '../support/cli.ts';
import { whyNoLan } from '../support/lan.ts';
import { netbooted, type Netbooted } from '../support/netbooted.ts';
import { noteSkip } from '../support/real.ts';

const reason =
  whyNoLan() ??
  (spawnSync('systemd-socket-activate', ['--version']).status === 0 ? undefined : 'systemd-socket-activate is missing');
if (reason !== undefined) noteSkip(reason);

const SPEC = `ichor: 1
name: sockets
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
`;

describe.skipIf(reason !== undefined)('a boot server whose ports systemd opens', () => {
  let world: Netbooted;
  let server: RunningCli;

  beforeAll(async () => {
    world = await netbooted({ spec: SPEC, leases: [{ mac: '00:23:24:00:00:01', ip: '10.0.4.61' }] });
    // In place of `BindToDevice=`, which this program does not know.
    const [program = '', ...before] = world.lan.bootServer;
    spawnSync(program, [...before, 'ip', 'route', 'add', 'default', 'via', '10.0.4.1']);
    const listen = ['0.0.0.0:67', '10.0.4.2:4011', '10.0.4.2:69'].flatMap((address) => ['--listen', address]);
    server = world.sandbox.start(
      ['serve', 'netboot', '--ipxe', 'ipxe', '--output', 'json'],
      { ICHOR_WORLD: world.simulator.world },
      [
        'systemd-socket-activate',
        '--datagram',
        ...['ICHOR_WORLD', 'HOME', 'XDG_STATE_HOME', 'TMPDIR', 'PATH'].flatMap((name) => ['--setenv', name]),
        ...listen,
        'setpriv',
        '--bounding-set=-all',
        '--inh-caps=-all',
      ],
    );
  });

  afterAll(async () => {
    server?.process.kill('SIGINT');
    await server?.ended;
    await world?.close();
  });

  it('boots a machine although it may open no low port itself', async () => {
    await server.waitFor('"kind":"listening"');
    await world.powerCycle('cp-1');
    await server.waitFor('"stage":"maintenance"');

    expect(server.output()).not.toContain('EACCES');
    expect(server.output()).toContain('"kind":"fetched","node":"cp-1"');
  });
});
