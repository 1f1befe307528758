/**
 * What `ichor serve netboot` tells a node before and after its installation. The machines are simulated, the boot server is the built program in
 * a network namespace; firmware boots from it in netboot-firmware.test.ts.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { fillImageCache } from '../support/image-cache.ts';
import { makeLan, whyNoLan, type Lan } from '../support/lan.ts';
import { noteSkip } from '../support/real.ts';

const reason = whyNoLan();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S2 } } }
  w-2: { role: worker, address: dhcp, mac: "00:23:24:00:00:12", install: { disk: { serial: S3 } } }
`;

/** Sends a UDP packet whose source port is 0, which no ordinary socket does: address, port, content as hex. */
const FROM_PORT_0 = `
my ($address, $port, $hex) = @ARGV;
my $content = pack('H*', $hex);
socket(my $raw, PF_INET, SOCK_RAW, 17) or die $!;
send($raw, pack('nnnn', 0, $port, 8 + length $content, 0) . $content, 0, sockaddr_in(0, inet_aton($address))) or die $!;
`;

const FIRMWARE: Readonly<Record<string, string>> = JSON.parse(
  readFileSync(new URL('../fixtures/dhcp/firmware.json', import.meta.url), 'utf8'),
);

describe.skipIf(reason !== undefined)('ichor serve netboot --arm', () => {
  let lan: Lan;
  let sandbox: Sandbox;
  let server: RunningCli;
  let simulator: Simulator;

  beforeAll(async () => {
    lan = await makeLan();
    sandbox = new Sandbox(lan.bootServer);
    writeFileSync(sandbox.path('cluster.yaml'), SPEC);
    await fillImageCache(sandbox);
    await sandbox.writeSecrets();
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 40 });
    server = sandbox.start(['serve', 'netboot', '--arm', 'w-1,w-2'], { ICHOR_WORLD: simulator.world });
    await server.waitFor('Addresses come from the DHCP server 10.0.4.1');
  });

  afterAll(async () => {
    server?.process.kill('SIGINT');
    await server?.ended;
    await simulator?.stop();
    lan?.close();
    sandbox?.remove();
  });

  function curl(...args: readonly string[]): string {
    const [program = '', ...before] = lan.bootServer;
    return spawnSync(program, [...before, 'curl', '-sS', '-m', '20', ...args], { encoding: 'utf8' }).stdout;
  }

  /** As iPXE on the machine asks for it. */
  function scriptOf(mac: string): string {
    return curl(`http://10.0.4.2:8080/ipxe?mac=${mac.replaceAll(':', '-')}`);
  }

  it('leads the armed node alone to its config, and gives that to nobody who comes without a token', () => {
    const [, url = ''] = / talos\.config=(\S+) /.exec(scriptOf('00:23:24:00:00:11')) ?? [];

    expect(url).toBe('https://10.0.4.2:8443/config');
    expect(curl('-k', '-o', '/dev/null', '-w', '%{http_code}', url)).toBe('401');
    expect(scriptOf('00:23:24:00:00:01')).toContain('vmlinuz');
    expect(scriptOf('00:23:24:00:00:01')).not.toContain('talos.config');
  });

  it('goes on after packets that cannot be answered, because they come from port 0', () => {
    const [program = '', ...before] = lan.router;
    const request = Buffer.from('\0\x01nothing\0octet\0', 'latin1').toString('hex');

    for (const [port, content] of [
      ['69', request],
      ['4011', FIRMWARE['ovmf-pxe-4011'] ?? ''],
      ['67', FIRMWARE['ovmf-pxe'] ?? ''],
    ] as const) {
      const sent = spawnSync(program, [...before, 'perl', '-MSocket', '-e', FROM_PORT_0, '10.0.4.2', port, content]);
      expect(sent.status, sent.stderr.toString()).toBe(0);
    }

    expect(scriptOf('00:23:24:00:00:11')).toContain('vmlinuz');
    expect(server.process.exitCode).toBeNull();
  });

  /** From one of the machine's addresses, which the boot server's computer has here. */
  function fetchConfig(address: string, mac: string): void {
    const [program = '', ...before] = lan.bootServer;
    spawnSync(program, [...before, 'ip', 'address', 'add', `${address}/32`, 'dev', 'lo']);
    const ask = (path: string, ...args: readonly string[]): string =>
      curl('-k', '--interface', address, ...args, `https://10.0.4.2:8443${path}`);
    const { device_code: code } = JSON.parse(ask('/device/code', '-d', `mac=${mac}`));
    const { access_token: token } = JSON.parse(ask('/token', '-d', `device_code=${code}`));
    expect(ask('/config', '-H', `Authorization: Bearer ${token}`)).toContain('machine:');
  }

  it('a node without a fixed address is seen to be installed where Talos has another one than iPXE had', async () => {
    const { machines } = await simulator.inspect();
    const [address = ''] = machines.find(({ name }) => name === 'w-2')?.addresses ?? [];
    expect(scriptOf('00:23:24:00:00:12')).toContain('talos.config=');

    fetchConfig(address.split('/')[0] ?? '', '00:23:24:00:00:12');

    const applied = await sandbox.run(['apply', '--yes', '--world', simulator.world]);
    expect(applied.code, applied.stderr).toBe(0);

    await server.waitFor('w-2 is installed, so its config is no longer served');
  });

  it('a node that was seen to run from its disk is told to boot that', async () => {
    await server.waitFor('w-1: is installed and running');

    expect(scriptOf('00:23:24:00:00:11')).toContain('sanboot');
    expect(scriptOf('00:23:24:00:00:11')).not.toContain('vmlinuz');
  });

  it('a node whose disk was wiped boots from the network again when a person says so', async () => {
    server.process.stdin?.write('boot w-1\n');
    await server.waitFor('w-1: will boot Talos from the network');

    expect(scriptOf('00:23:24:00:00:11')).toContain('vmlinuz');
  });

  it('ends where it cannot have a port, and says which one, why, and what to do', async () => {
    const taken = await sandbox.run(['serve', 'netboot']);
    const nobody = `setpriv --reuid=65534 --regid=65534 --clear-groups --inh-caps=-all --bounding-set=-all`.split(' ');
    const powerless = new Sandbox([...lan.bootServer, ...nobody]);
    spawnSync('chown', ['-R', '65534', sandbox.folder, powerless.folder]);
    const words = ['serve', 'netboot', '--file', sandbox.path('cluster.yaml'), '--listen', '10.0.4.2:8081'];
    const denied = await powerless.start(words, sandbox.env).ended;
    powerless.remove();

    expect(taken.code, taken.stderr).toBe(3);
    expect(taken.stderr).toContain('cannot listen at 10.0.4.2, TCP port 8080: EADDRINUSE');
    expect(denied.code, denied.stderr).toBe(3);
    expect(denied.stderr).toContain('cannot listen at 10.0.4.2, UDP port 69: EACCES');
    expect(denied.stderr).toContain('CAP_NET_BIND_SERVICE');
  });
});
