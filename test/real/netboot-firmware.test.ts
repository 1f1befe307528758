/**
 * What `ichor serve netboot` tells machines with real firmware that are not to be installed: SeaBIOS with iPXE and EDK2 in QEMU, beside a router whose DHCP
 * server knows nothing of it. Machines that are installed have their test in netboot-config.test.ts.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Sandbox, type RunningCli } from '../support/cli.ts';
import { fillImageCache } from '../support/image-cache.ts';
import { makeLan, whyNoLan, type Lan } from '../support/lan.ts';
import { noteSkip } from '../support/real.ts';
import { arm64Folder, BUSYBOX, findKernel, initramfs, QUICK } from '../support/tiny-linux.ts';
import { boot, bootSector, LONGEST_MS, type MachineOptions } from '../support/virtual-machine.ts';

function whyNot(): string | undefined {
  const missing = [
    ['QEMU', '/usr/bin/qemu-system-x86_64'],
    ['OVMF', '/usr/share/OVMF/OVMF_CODE_4M.fd'],
    ['iPXE', '/usr/lib/ipxe/undionly.kpxe'],
    ['syslinux', '/usr/bin/syslinux'],
    ['iPXE of 2025', `${arm64Folder()}/usr/lib/ipxe/ipxe-amd64.efi`],
    ['busybox', BUSYBOX],
    ['a Linux kernel', findKernel() ?? ''],
  ].flatMap(([name = '', path = '']) => (existsSync(path) ? [] : [name]));
  return missing.length > 0
    ? `${missing.join(', ')} missing: run \`npm run test:setup\` as root on Debian`
    : whyNoLan();
}

const reason = whyNot();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const NOBODY = 65_534;
/** The one right that it needs, and no other. */
const WITHOUT_ROOT = [
  ...`setpriv --reuid=${NOBODY} --regid=${NOBODY} --clear-groups --bounding-set=-all,+net_bind_service`.split(' '),
  ...'--inh-caps=-all,+net_bind_service --ambient-caps=-all,+net_bind_service'.split(' '),
];

const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { kernelArgs: ${JSON.stringify(['console=ttyS0', ...QUICK])} }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S2 } } }
`;

describe.skipIf(reason !== undefined)('ichor serve netboot', () => {
  const sandbox = new Sandbox();
  let lan: Lan;
  let inLan: Sandbox;
  let server: RunningCli;

  beforeAll(async () => {
    lan = await makeLan();
    writeFileSync(sandbox.path('cluster.yaml'), SPEC);
    await fillImageCache(sandbox, { 'kernel-': readFileSync(findKernel() ?? ''), 'initramfs-': initramfs() });
    await rememberInstalled('w-1');
    inLan = new Sandbox([...lan.bootServer, ...WITHOUT_ROOT]);
    spawnSync('chown', ['-R', String(NOBODY), sandbox.folder, inLan.folder]);
    server = inLan.start(['serve', 'netboot', '--file', sandbox.path('cluster.yaml')], sandbox.env);
    await server.waitFor('Addresses come from the DHCP server 10.0.4.1');
  });

  afterAll(async () => {
    server?.process.kill('SIGINT');
    await server?.ended;
    lan?.close();
    inLan?.remove();
    sandbox.remove();
  });

  /** As an earlier boot server has kept it, which saw the node run. */
  async function rememberInstalled(node: string): Promise<void> {
    await sandbox.writeSecrets();
    const cluster = parse(readFileSync(sandbox.path('secrets.yaml'), 'utf8')).cluster.id;
    const runs = sandbox.path('state', 'ichor', 'lab', 'runs');
    mkdirSync(runs, { recursive: true });
    const record = { v: 1, runId: 'netboot', seq: 1, time: 1, kind: 'installed', node, cluster };
    writeFileSync(`${runs}/netboot.ndjson`, `${JSON.stringify(record)}\n`);
  }

  /** The machine's console; what everybody else said is part of a failure. */
  async function start(options: MachineOptions): Promise<string> {
    return boot(lan, options).catch((problem: Error) => {
      throw new Error(`${problem.message}\n--- boot server\n${server.output()}\n--- router\n${lan.said()}`);
    });
  }

  it('firmware with Secure Boot refuses what nobody signed', async () => {
    // The file says nothing of Secure Boot for this one: it is given iPXE.
    await start({ firmware: 'secure', mac: '00:23:24:00:00:01', until: 'Access Denied' });
  });

  it('an installed node boots its disk, also where the firmware asks the network first', async () => {
    const disk = sandbox.path('disk.img');
    writeFileSync(disk, bootSector('STARTED FROM THE DISK'));
    const mac = '00:23:24:00:00:11';

    await start({ firmware: 'bios', mac, disk, until: 'STARTED FROM THE DISK' });
    const named = server.waitFor('w-1 tries its boot entry "PXE over IPv6"', 1, LONGEST_MS);
    const console = await start({ firmware: 'uefi', mac, until: named });

    expect(console).toContain('PXE-E21: Remote boot cancelled');
    expect(server.output()).toContain('switch off "IPv6 PXE Support"');
    expect(server.output()).toContain('w-1 (UEFI) asks what to boot: its disk: w-1 is installed');
  });

  it('a stick with stock iPXE and the exported files leads BIOS, UEFI and ARM64 to the server', async () => {
    const exported = await sandbox.run(['export', 'netboot', '--to', 'out', '--server', 'http://10.0.4.2:8080']);
    expect(exported.code, exported.stderr).toBe(0);
    const stick = sandbox.path('stick.img');
    const ipxe = `${arm64Folder()}/usr/lib/ipxe`;

    // As the exported README says.
    const steps = [
      `cp -L /usr/lib/ipxe/ipxe.lkrn . && cp ${ipxe}/ipxe-amd64.efi EFI/BOOT/BOOTX64.EFI && cp ${ipxe}/ipxe-arm64.efi EFI/BOOT/BOOTAA64.EFI`,
      `mkfs.vfat -C -F 32 ${stick} 65536 && mcopy -s -i ${stick} * :: && syslinux --install ${stick}`,
    ];
    execFileSync('sh', ['-c', steps.join(' && ')], { cwd: sandbox.path('out', 'stick') });

    // DHCP sends an installed node to its disk: only the stick's script asks the server by HTTP.
    const mac = '00:23:24:00:00:11';

    for (const firmware of ['bios', 'uefi', 'arm64'] as const)
      expect(await start({ firmware, mac, stick, until: 'w-1 is installed' })).toContain(
        'http://10.0.4.2:8080/ipxe/boot.ipxe',
      );
  });

  it('a machine that is not in the file waits, is listed, and goes on once it is written into it', async () => {
    const mac = '00:23:24:00:00:99';
    const started = start({ firmware: 'bios', mac, serial: 'SN-99', until: 'STARTED WITH' });
    await server.waitFor(`${mac} waits: it is not in `);
    expect(server.output()).toMatch(/it is QEMU Test, MAC 00:23:24:00:00:99, UUID .*, serial number SN-99/);

    const file = readFileSync(sandbox.path('cluster.yaml'), 'utf8');
    const node = `{ role: worker, address: 10.0.4.112, mac: "${mac}", install: { disk: { serial: S3 } } }`;
    writeFileSync(sandbox.path('cluster.yaml'), `${file}  w-2: ${node}\n`);
    await started;

    expect(server.output()).toContain('w-2: starts Talos in memory');
  });
});
