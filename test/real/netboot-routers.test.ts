/** `ichor serve netboot` and `ichor doctor netboot` beside routers as people have them: dnsmasq with a boot file of its own, or with a delay. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { afterEach, describe, expect, it } from 'vitest';
import { Sandbox, type RunningCli } from '../support/cli.ts';
import { makeLan, whyNoLan, type Lan } from '../support/lan.ts';
import { noteSkip } from '../support/real.ts';
import { BUSYBOX, findKernel, initramfs, QUICK } from '../support/tiny-linux.ts';
import { boot, LONGEST_MS, switchOn, type MachineOptions } from '../support/virtual-machine.ts';

const parts = ['/usr/bin/qemu-system-x86_64', '/usr/share/ovmf/OVMF.fd', '/usr/lib/ipxe/undionly.kpxe', BUSYBOX];
const reason = [...parts, findKernel() ?? ''].every((path) => existsSync(path))
  ? whyNoLan()
  : 'QEMU, OVMF, iPXE, busybox or a Linux kernel is missing: run `npm run test:setup` as root on Debian';
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const MAC = '00:23:24:00:00:01';
const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "${MAC}", install: { disk: { serial: S1 } } }
`;
const PROFILE = {
  boot: {
    kernel: '/assets/vmlinuz',
    initrd: ['/assets/initramfs.xz'],
    args: ['initrd=initramfs.xz', 'console=ttyS0', ...QUICK],
  },
};

// The image cache is empty and no factory can be reached: all that is served comes from a folder of matchbox.
describe.skipIf(reason !== undefined)('beside a router', () => {
  let lan: Lan;
  let sandbox: Sandbox;
  let server: RunningCli | undefined;

  async function setUp(router: readonly string[]): Promise<void> {
    lan = await makeLan(router);
    sandbox = new Sandbox(lan.bootServer);
    writeFileSync(sandbox.path('cluster.yaml'), SPEC);
    for (const folder of ['groups', 'profiles', 'assets'])
      mkdirSync(sandbox.path('matchbox', folder), { recursive: true });
    writeFileSync(
      sandbox.path('matchbox/groups/cp-1.json'),
      JSON.stringify({ profile: 'talos', selector: { mac: MAC } }),
    );
    writeFileSync(sandbox.path('matchbox/profiles/talos.json'), JSON.stringify(PROFILE));
    writeFileSync(sandbox.path('matchbox/assets/vmlinuz'), readFileSync(findKernel() ?? ''));
    writeFileSync(sandbox.path('matchbox/assets/initramfs.xz'), initramfs());
  }

  async function serve(...words: readonly string[]): Promise<RunningCli> {
    server = sandbox.start(['serve', 'netboot', '--matchbox', 'matchbox', ...words]);
    await server.waitFor('Addresses come from the DHCP server 10.0.4.1');
    return server;
  }

  async function stop(): Promise<void> {
    server?.process.kill('SIGINT');
    await server?.ended;
  }

  function start(options: MachineOptions): Promise<string> {
    return boot(lan, options).catch((problem: Error) => {
      throw new Error(`${problem.message}\n--- boot server\n${server?.output()}`);
    });
  }

  afterEach(async () => {
    await stop();
    lan.close();
    sandbox.remove();
  });

  it('that answers after 5 s, no second DHCP server starts, and the doctor finds all well', async () => {
    await setUp(['--dhcp-reply-delay=5']);

    const second = await sandbox.run([
      'serve',
      'netboot',
      '--matchbox',
      'matchbox',
      '--addresses',
      '10.0.4.200-10.0.4.220',
    ]);
    await serve();
    const doctor = await sandbox.run(['doctor', 'netboot']);

    expect(second.stderr).toContain('the DHCP server 10.0.4.1 already assigns addresses on this network');
    expect(doctor.code, doctor.stdout).toBe(0);
    expect(doctor.stdout).toContain('Addresses come from 10.0.4.1');
    expect(doctor.stdout).toContain('5 files were fetched');
  });

  it('that names another server to BIOS alone, the doctor names the setting, and a file that is not served as it is', async () => {
    await setUp(['--dhcp-match=set:bios,option:client-arch,0', '--dhcp-boot=tag:bios,pxelinux.0,,10.0.4.9']);
    const running = await serve();

    // No profile is for this node, and its image cannot be fetched.
    writeFileSync(sandbox.path('cluster.yaml'), SPEC.replace(MAC, '00:23:24:00:00:02'));
    await running.waitFor('was not reloaded');

    const { code, stdout } = await sandbox.run(['doctor', 'netboot']);

    expect(code).toBe(3);
    expect(stdout).toMatch(/tells machines to boot pxelinux\.0 from 10\.0\.4\.9.*\n.*filename, next-server/);
    expect(stdout).toContain('✗ cluster.yaml was not reloaded');
  });

  it('that names undionly.kpxe, BIOS boots from a card that the file does not list, also through a restart of the server', async () => {
    await setUp(['--dhcp-boot=undionly.kpxe,,10.0.4.2']);
    const first = await serve();
    const kernel = sandbox.path('matchbox/assets/vmlinuz');
    const aside = sandbox.path('vmlinuz');
    renameSync(kernel, aside);
    const started = start({ firmware: 'bios', mac: '00:23:24:00:00:77', otherMac: MAC, until: 'STARTED WITH' });

    await Promise.race([first.waitFor('cp-1: did not get /assets/vmlinuz', 1, LONGEST_MS), started]);
    await stop();
    renameSync(aside, kernel);
    const second = await serve();

    expect(await started).toContain('Trying again');
    expect(second.output()).toContain('cp-1: starts Talos in memory');
  });

  it('that names exported scripts, BIOS finds its own by another card, and goes on at a second server when theirs dies', async () => {
    await setUp(['--dhcp-boot=http://10.0.4.2:9090/ipxe/boot.ipxe']);
    // Without --download the kernel is missing there.
    await sandbox.run(['export', 'netboot', '--to', 'out', '--server', 'http://10.0.4.2:9090']);
    const [program = '', ...before] = lan.bootServer;
    const files = spawn(program, [...before, BUSYBOX, 'httpd', '-f', '-p', '9090', '-h', sandbox.path('out')]);
    const machine = switchOn(lan, { firmware: 'bios', mac: '00:23:24:00:00:77', otherMac: MAC });

    try {
      await machine.shows('cp-1: Talos could not be fetched');
      files.kill();
      const second = await serve();
      await machine.shows('STARTED WITH');

      expect(second.output()).toContain('cp-1: starts Talos in memory');
    } finally {
      files.kill();
      await machine.end();
    }
  });

  it('that names undionly.kpxe on another server, UEFI boots from this one', async () => {
    await setUp(['--dhcp-boot=undionly.kpxe,,10.0.4.9']);
    await serve();

    expect(await start({ firmware: 'uefi', mac: MAC, until: 'STARTED WITH' })).toContain(
      'http://10.0.4.2:8080/boot.ipxe',
    );
  });

  it('that names undionly.kpxe, UEFI boots where DHCP does not reach the server', async () => {
    await setUp(['--dhcp-boot=undionly.kpxe,,10.0.4.2']);
    const running = await serve();

    // As for a machine in another VLAN, without a relay.
    const [program = '', ...before] = lan.bootServer;
    const rules = 'table ip lan { chain in { type filter hook input priority 0; udp dport 67 drop; }; }';
    execFileSync(program, [...before, 'nft', '-f', '-'], { input: rules });

    await start({ firmware: 'uefi', mac: MAC, until: 'STARTED WITH' });

    expect(running.output()).not.toContain('asks what to boot');
    expect(running.output()).toMatch(/has snponly\.efi[^]*has boot\.ipxe[^]*cp-1: starts Talos/);
  });
});
