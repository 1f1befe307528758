/**
 * From power to a cluster: the three control planes of examples/4-pxe-vip ask the network what to boot, as their firmware does, are given Talos by
 * `ichor serve netboot` beside a router with a DHCP server of its own, and are configured by `ichor apply`. Machines are simulated from the
 * firmware on; packets are real. Firmware itself boots in netboot-firmware.test.ts.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { makeLan, whyNoLan, type Lan } from '../support/lan.ts';
import { noteSkip } from '../support/real.ts';

const reason = whyNoLan();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const EXAMPLE = readFileSync(new URL('../../examples/4-pxe-vip/cluster.yaml', import.meta.url), 'utf8');
const CONTROL_PLANES = ['controlplane1', 'controlplane2', 'controlplane3'];
/** It is armed: its config comes from the boot server, those of the control planes over the Talos API. */
const WORKER = `  w-1:
    { role: worker, address: 10.0.4.104, mac: "00:23:24:a1:0c:14", install: { disk: { serial: S4X1NF0M300104 } } }
`;
/** The patches are for control planes alone. */
const SPEC = EXAMPLE.replace('secrets.sops.yaml', 'secrets.yaml').replace(/\npatches:[^]*$/, WORKER);
/** What the router gives them while they boot; the file gives them other addresses. */
const LEASES = [...CONTROL_PLANES, 'w-1'].map((name, index) => ({
  name,
  mac: `00:23:24:a1:0c:1${index + 1}`,
  ip: `10.0.4.6${index + 1}`,
}));

/** As it was set up for matchbox, whose iPXE had a script built in. */
const ONE_FILE_FOR_ALL = '--dhcp-boot=undionly.kpxe,,10.0.4.2';

describe.skipIf(reason !== undefined)('power on', () => {
  let lan: Lan;
  let sandbox: Sandbox;
  let server: RunningCli;
  let simulator: Simulator;

  beforeAll(async () => {
    lan = await makeLan([...LEASES.map(({ mac, ip }) => `--dhcp-host=${mac},${ip}`), ONE_FILE_FOR_ALL]);
    // The machines are on the boot server's computer, and so are their addresses.
    const [program = '', ...before] = lan.bootServer;
    for (const { ip } of LEASES) spawnSync(program, [...before, 'ip', 'address', 'add', `${ip}/32`, 'dev', 'lo']);
    sandbox = new Sandbox(lan.bootServer);
    writeFileSync(sandbox.path('cluster.yaml'), SPEC);
    await sandbox.writeSecrets();

    // Simulated firmware runs no binary: any file is iPXE to it.
    mkdirSync(sandbox.path('ipxe'));
    writeFileSync(sandbox.path('ipxe', 'snponly.efi'), Buffer.alloc(100_000, 'iPXE'));
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 40, args: ['--netboot'] });
    server = sandbox.start(['serve', 'netboot', '--ipxe', 'ipxe', '--arm', 'w-1', '--output', 'json'], {
      ICHOR_WORLD: simulator.world,
    });
  });

  afterAll(async () => {
    server?.process.kill('SIGINT');
    await server?.ended;
    await simulator?.stop();
    lan?.close();
    sandbox?.remove();
  });

  /** As a machine asks for its config that says it is the one of this event; gives the answer to its first question for a token. */
  function claim(from: readonly string[], event: string): string {
    const { uuid, mac, serial } = JSON.parse(event).machine;
    const [program = '', ...before] = from;
    const post = (path: string, form: string): string => {
      const words = ['curl', '-ksS', '-m', '20', '-d', form, `https://10.0.4.2:8443${path}`];
      return spawnSync(program, [...before, ...words], { encoding: 'utf8' }).stdout;
    };
    const { device_code: code } = JSON.parse(post('/device/code', `uuid=${uuid}&mac=${mac}&serial=${serial}`));

    return post('/token', `device_code=${code}`);
  }

  function events(kind: string, node: string): readonly string[] {
    const lines = server.output().split('\n');
    return lines.filter((line) => line.includes(`"kind":"${kind}"`) && line.includes(`"node":"${node}"`));
  }

  it('an armed machine fetches its config, again after a restart before it is installed, and no other host does', async () => {
    await server.waitFor('"kind":"served"');
    const [served = ''] = events('served', 'w-1');
    await simulator.command({ machine: 'w-1', power: 'off' });
    expect(claim(lan.router, served)).toContain('authorization_pending');

    await simulator.command({ machine: 'w-1', power: 'on' });

    await server.waitFor('"kind":"served"', 2);

    expect(events('served', 'w-1')).toHaveLength(2);
  });

  it('three control planes boot from the network, are configured, and form a cluster', async () => {
    const { code, stderr } = await sandbox.run(['apply', '--yes', '--world', simulator.world]);

    expect(code, stderr + server.output()).toBe(0);
    const { calls, machines } = await simulator.inspect();
    const configured = Object.keys(calls).filter((call) => call.endsWith('ApplyConfiguration'));
    expect(configured.toSorted()).toEqual(CONTROL_PLANES.map((name) => `${name} ApplyConfiguration`));
    expect(machines.map(({ nodeReady, isVoter }) => [nodeReady, isVoter])).toEqual([
      [true, true],
      [true, true],
      [true, true],
      [true, false],
    ]);
  });

  it('from then on they boot from their disks, and the config is given to nobody any more', async () => {
    await server.waitFor('"kind":"installed","node":"w-1"');
    const [served = ''] = events('served', 'w-1');
    expect(claim(lan.bootServer, served)).toContain('authorization_pending');

    await server.waitFor('w-1 is already installed');

    await simulator.command({ machine: 'controlplane1', power: 'off' });
    await simulator.command({ machine: 'controlplane1', power: 'on' });

    expect(await simulator.printed('controlplane1', /(PXE-E21: Remote boot cancelled)/)).not.toBe('');
    const status = await sandbox.run(['apply', '--yes', '--world', simulator.world]);
    expect(status.code, status.stderr).toBe(0);
    expect(events('script', 'controlplane1')).toHaveLength(1);
  });

  it('a node that is to be installed anew has its disk wiped once, and fetches its config again', async () => {
    server.process.stdin?.write('arm w-1\nreinstall controlplane1\nreinstall w-1\n');
    await server.waitFor('w-1: its next network boot will wipe');
    await simulator.command({ machine: 'w-1', power: 'off' });
    await simulator.command({ machine: 'w-1', power: 'on' });

    await server.waitFor('"kind":"installed","node":"w-1"', 2);

    const given = events('script', 'w-1').map((event): unknown => JSON.parse(event).gives);
    expect(given.slice(-2)).toEqual(['wipe', 'talos']);
    expect(events('served', 'w-1')).toHaveLength(3);
    expect(server.output()).toContain('w-1 is installed. To install it again, type `reinstall w-1`');
    expect(server.output()).toContain('controlplane1 is a control plane, and its disk holds an etcd member');

    const again = await sandbox.run(['apply', '--yes', '--world', simulator.world]);
    expect(again.code, again.stderr).toBe(0);
  });

  it('the rehearsal has stored nothing where a real run would find it', async () => {
    const world = { ICHOR_WORLD: simulator.world };
    const downloaded = await sandbox.run(['image', 'download', 'w-1'], world);
    const status = await sandbox.run(['status'], world);

    expect([downloaded.code, status.code], downloaded.stderr + status.stderr).toEqual([0, 0]);
    expect(downloaded.stdout).toContain(`${simulator.world}.state`);
    expect(existsSync(sandbox.path('state'))).toBe(false);
    expect(existsSync(sandbox.path('home', '.cache', 'ichor', 'images'))).toBe(false);
    expect(existsSync(`${simulator.world}.state/the-cluster/runs/netboot.ndjson`)).toBe(true);
  });
});
