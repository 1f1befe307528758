/**
 * `ichor serve config` by the built program: simulated machines with its kernel arguments fetch their configs through a wire that is listened
 * to, install and come up, while `ichor apply` sends none. Talos' own client asks it in test/real/config-server.test.ts, curl here.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { poll } from '../support/poll.ts';
import { parseBundle, renderBundle } from '../../src/secrets/bundle.ts';
import { withOtherSecret } from '../support/outdated-bundle.ts';
import { hasPrograms } from '../support/needs.ts';

const spec = (name: string, lastOctet: string): string => `ichor: 1
name: ${name}
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:${lastOctet}1", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:${lastOctet}2", install: { disk: { serial: S2 } } }
`;

/** Between the machines and the server; remembers all that passes. */
class Wire {
  heard = '';
  port = 0;
  to = 0;
  readonly #server: Server = createServer((machine) => {
    const server = connect(this.to, '127.0.0.1');
    for (const [from, into] of [[machine, server] as const, [server, machine] as const]) {
      from.on('data', (chunk: Buffer) => {
        this.heard += chunk.toString('latin1');
        into.write(chunk);
      });
      from.on('end', () => into.end());
      from.on('error', () => into.destroy());
    }
  });

  async open(): Promise<void> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    const address = this.#server.address();
    this.port = address !== null && typeof address === 'object' ? address.port : 0;
  }

  close(): void {
    this.#server.close();
  }
}

interface Listening {
  readonly listen: string;
  readonly kernelArguments: readonly string[];
}

describe('ichor serve config', () => {
  const sandbox = new Sandbox();
  const wire = new Wire();
  let server: RunningCli;
  let kernelArguments = '';
  let simulator: Simulator;

  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), spec('lab', '0'));
    writeFileSync(sandbox.path('foreign.yaml'), spec('foreign', '9'));
    await sandbox.writeSecrets();

    // The server asks the control planes about its bundle, and starts before the simulator.
    writeFileSync(sandbox.path('seen.json'), JSON.stringify({ v: 1, speed: 1, pid: process.pid, sockets: {} }));
    await wire.open();
    await serve();
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60, args: ['--kernel-args', kernelArguments] });
  });

  afterAll(async () => {
    await simulator.stop();
    server.process.kill('SIGINT');
    await server.ended;
    wire.close();
    sandbox.remove();
  });

  async function serve(): Promise<void> {
    server = sandbox.start(
      [
        'serve',
        'config',
        '--listen',
        `127.0.0.1:${wire.to}`,
        '--url',
        `https://127.0.0.1:${wire.port}`,
        '--arm',
        'w-1',
        '--output',
        'json',
      ],
      { ICHOR_WORLD: sandbox.path('seen.json') },
    );
    await server.waitFor('"kind":"listening"');
    const listening: Listening = JSON.parse(
      server
        .output()
        .split('\n')
        .find((line) => line.startsWith('{')) ?? '',
    );
    kernelArguments = listening.kernelArguments.join(' ');

    // The system chose the port the first time; it stays.
    wire.to = Number(listening.listen.split(':')[1]);
  }

  function type(line: string): void {
    server.process.stdin?.write(`${line}\n`);
  }

  it('machines fetch their own configs over TLS, install and come up, and apply sends them none', async () => {
    const apply = sandbox.start(['apply', '--yes', '--world', simulator.world]);
    await server.waitFor('"why":"cp-1 is not armed"');
    type(await simulator.printed('cp-1', /enter the code (\S+)/));

    const { code, stderr } = await apply.ended;

    expect(code, stderr).toBe(0);
    expect(stderr).toContain('lab is up');
    const { calls } = await simulator.inspect();
    expect(Object.keys(calls).filter((call) => call.endsWith('ApplyConfiguration'))).toEqual([]);

    const served = server.output().match(/"kind":"(approved|served)"[^}]*\}[^}]*\}/g) ?? [];
    expect(served).toHaveLength(4);
  });

  it('no config and no secret passes in the clear, is logged or is kept', async () => {
    const [token = ''] = /(?<=trustdinfo:\s+token: )\S+/.exec(readFileSync(sandbox.path('secrets.yaml'), 'utf8')) ?? [];
    const journal = readFileSync(sandbox.path('seen.json.state', 'lab', 'runs', 'config-server.ndjson'), 'utf8');

    expect(token).toMatch(/^\w+\.\w+$/);
    expect(wire.heard.length).toBeGreaterThan(3_000);

    for (const text of [wire.heard, server.output(), journal])
      for (const secret of [token, 'access_token', 'user_code', 'version: v1alpha1'])
        expect(text).not.toContain(secret);
  });

  it('a machine that is not in the file gets nothing, and maintenance if somebody wants it', async () => {
    const foreign = await startSimulator(sandbox, 'foreign.yaml', {
      speed: 60,
      world: 'foreign.json',
      args: ['--kernel-args', kernelArguments],
    });
    const code = await foreign.printed('w-1', /enter the code (\S+)/);
    await server.waitFor('"why":"no node of cluster.yaml matches this machine"', 2);
    type(code);
    await server.waitFor('Approved');
    const asked = (await foreign.inspect()).machines.map(({ stage }) => stage);
    type(`maintenance ${code}`);

    await server.waitFor('"kind":"to-maintenance"');
    const stageOf = async (name: string): Promise<string | undefined> =>
      (await foreign.inspect()).machines.find((machine) => machine.name === name)?.stage;
    await poll('w-1 to enter maintenance mode', async () => (await stageOf('w-1')) === 'maintenance');
    const found = await sandbox.run([
      'discover',
      '--subnet',
      '10.0.4.0/24',
      '--world',
      foreign.world,
      '--output',
      'json',
    ]);
    await foreign.stop();

    expect(asked).toEqual(['booting', 'booting']);
    expect(found.stdout, found.stderr).toContain('00:23:24:00:00:92');
  });

  it('a second config is refused, also by a server that was killed and started again, until somebody allows it', async () => {
    await simulator.command({ machine: 'w-1', fault: { kind: 'boot-entry', entry: 'reset' } });
    await server.waitFor('w-1 already received its config at');
    server.process.kill('SIGKILL');
    await server.ended;
    await serve();
    await server.waitFor('w-1 already received its config at');

    type('arm w-1');

    await server.waitFor('"kind":"served"');
    const again = await sandbox.run(['apply', '--yes', '--world', simulator.world]);
    expect(again.code, again.stderr).toBe(0);
  });

  it('a server with an outdated bundle hands out no config, until it is started with the current one', async () => {
    const current = readFileSync(sandbox.path('secrets.yaml'), 'utf8');
    const { sockets } = JSON.parse(readFileSync(simulator.world, 'utf8'));
    writeFileSync(sandbox.path('seen.json'), JSON.stringify({ v: 1, speed: 1, pid: process.pid, sockets }));
    const restartWith = async (bundle: string): Promise<void> => {
      server.process.kill('SIGINT');
      await server.ended;
      writeFileSync(sandbox.path('secrets.yaml'), bundle);
      await serve();
      type('arm w-1');
    };

    await restartWith(renderBundle(await withOtherSecret(parseBundle(current), 'trustd-token')));
    await simulator.command({ machine: 'w-1', fault: { kind: 'boot-entry', entry: 'reset' } });

    await server.waitFor('secrets.yaml is outdated: cp-1 uses a different trustd token');
    expect(server.output()).not.toContain('"kind":"served"');
    await restartWith(current);
    await server.waitFor('"kind":"served"');
  });

  it('boot scripts carry the same arguments, and nothing secret', async () => {
    const { code, stderr } = await sandbox.run([
      'export',
      'netboot',
      '--to',
      'netboot',
      '--server',
      'http://10.0.4.2:8080',
      '--config-server',
      `https://127.0.0.1:${wire.port}`,
    ]);
    const script = readFileSync(sandbox.path('netboot', 'ipxe', '00-23-24-00-00-02.ipxe'), 'utf8');

    expect(code, stderr).toBe(0);
    expect(script).toContain(` ${kernelArguments} ||`);
    expect(script).not.toContain('PRIVATE KEY');
  });

  it.runIf(hasPrograms('curl'))(
    'curl trusts it by the authority in the kernel arguments, and gets nothing without a token',
    () => {
      const inline = /talos\.config\.early=(\S+)/.exec(kernelArguments)?.[1] ?? '';
      const document = Buffer.from(inline, 'base64').toString('latin1');
      const [authority = ''] = /-----BEGIN[^]*END CERTIFICATE-----/.exec(document) ?? [];
      writeFileSync(sandbox.path('ca.pem'), authority.replaceAll('\n ', '\n'));

      // Past the wire, which cannot pass anything on while this process waits.
      const curl = (...args: readonly string[]): string =>
        spawnSync('curl', ['-sSi', '-m', '20', ...args, `https://127.0.0.1:${wire.to}/config?uuid=1`], {
          encoding: 'utf8',
          cwd: sandbox.folder,
        }).stdout;

      const answer = curl('--cacert', 'ca.pem');

      expect(answer).toMatch(/^HTTP\/1.1 401 /);
      expect(answer.toLowerCase()).toContain('cache-control: no-store');
      expect(curl()).toBe('');
    },
  );

  it.runIf(hasPrograms('curl'))('ends at Ctrl-C although a machine has died before its TLS handshake', async () => {
    const dead = connect(wire.to, '127.0.0.1').on('error', () => undefined);
    await once(dead, 'connect');

    // By its answer to a later one the server has taken that connection.
    spawnSync('curl', ['--silent', '--insecure', `https://127.0.0.1:${wire.to}/`]);

    server.process.kill('SIGINT');

    await once(dead, 'close', { signal: AbortSignal.timeout(60_000) });
    expect((await server.ended).code).toBe(0);
  });
});
