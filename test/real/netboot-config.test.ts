/**
 * From power on to the machine config: real firmware in QEMU starts a small Linux from `ichor serve netboot --arm`, beside a router with a DHCP server of
 * its own, and Talos' own client in it fetches the config over TLS. That a machine is installed is seen on a simulated one at the node's address.
 */
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type RunningCli, type Simulator } from '../support/cli.ts';
import { CLAIMED_MAC, configInitramfs, HAS_ADDRESS, HAS_CONFIG } from '../support/config-linux.ts';
import { fillImageCache } from '../support/image-cache.ts';
import { makeLan, whyNoLan, type Lan } from '../support/lan.ts';
import { noteSkip, real } from '../support/real.ts';
import { signedImage, STUB } from '../support/signed-image.ts';
import { BUSYBOX, findArm64, findKernel, findNetworkModules, QUICK } from '../support/tiny-linux.ts';
import { AAVMF, boot, LONGEST_MS, switchOn, type Firmware, type RunningMachine } from '../support/virtual-machine.ts';

const program = real('talos-config-1.13.9');
const arm64 = findArm64();
const modules = findNetworkModules();

function whyNot(): string | undefined {
  const files = [
    BUSYBOX,
    '/usr/bin/qemu-system-x86_64',
    '/usr/share/OVMF/OVMF_CODE_4M.fd',
    '/usr/lib/ipxe/snponly.efi',
  ];
  const more = ['/usr/bin/qemu-system-aarch64', AAVMF, '/usr/bin/sbsign', STUB];
  const isComplete =
    findKernel() !== undefined &&
    modules !== undefined &&
    arm64 !== undefined &&
    [...files, ...more].every((path) => existsSync(path));

  return isComplete
    ? whyNoLan()
    : 'QEMU, firmware, iPXE, sbsign, busybox or a Linux kernel with its modules is missing: run `npm run test:setup` as root on Debian';
}

const reason = whyNot();
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

/** `leading`: kernel arguments that lead to the config. Secure Boot takes them out of the signed image alone. */
const spec = (leading: readonly string[] = []): string => `ichor: 1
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
  w-2: { role: worker, address: 10.0.4.112, mac: "00:23:24:00:00:12", install: { disk: { serial: S3 } } }
  w-3: { role: worker, address: 10.0.4.113, mac: "00:23:24:00:00:13", install: { disk: { serial: S4 } } }
  chain: { role: worker, address: 10.0.4.114, mac: "00:23:24:00:00:14", install: { disk: { serial: S7 } } }
  binl: { role: worker, address: 10.0.4.115, mac: "00:23:24:00:00:15", install: { disk: { serial: S8 } } }
  safe:
    role: worker
    address: 10.0.4.121
    mac: "00:23:24:00:00:21"
    install: { disk: { serial: S5 } }
    image: { secureboot: true, kernelArgs+: ${JSON.stringify(leading)} }
  arm:
    role: worker
    address: 10.0.4.131
    mac: "00:23:24:00:00:31"
    install: { disk: { serial: S6 } }
    image: { arch: arm64, kernelArgs: ${JSON.stringify(['console=ttyAMA0', ...QUICK])} }
`;

const FIRMWARE: readonly {
  readonly node: string;
  readonly firmware: Firmware;
  /** Of its MAC and its UUID. */
  readonly last: string;
  readonly asks: string;
}[] = [
  {
    node: 'w-1',
    firmware: 'bios',
    last: '11',
    asks: 'w-1 (iPXE on BIOS) asks what to boot: http://10.0.4.2:8080/boot.ipxe',
  },
  { node: 'safe', firmware: 'secure', last: '21', asks: 'safe (UEFI) asks what to boot: assets/' },
  { node: 'w-2', firmware: 'uefi', last: '12', asks: 'w-2 (UEFI) asks what to boot: snponly.efi' },
  {
    node: 'w-3',
    firmware: 'uefi-http',
    last: '13',
    asks: 'w-3 (UEFI, HTTP boot) asks what to boot: http://10.0.4.2:8080/ipxe/snponly.efi',
  },
  { node: 'chain', firmware: 'bios', last: '14', asks: 'chain: has undionly.kpxe' },
  { node: 'binl', firmware: 'uefi', last: '15', asks: 'binl (UEFI) asks what to boot, on port 4011: snponly.efi' },
  { node: 'arm', firmware: 'arm64', last: '31', asks: 'arm (UEFI arm64) asks what to boot: arm64/snponly.efi' },
];
/** The first ones start twice: one that loads iPXE and its script, and one that loads a signed image. */
const RESTARTED = 2;
const MACHINES = FIRMWARE.map(({ last, ...machine }) => ({
  ...machine,
  mac: `00:23:24:00:00:${last}`,
  uuid: `4c4c4544-0042-3510-8052-b4c04f5000${last}`,
  timeoutMs: 3 * LONGEST_MS,
  ...(machine.firmware !== 'arm64' && { data: program ?? '' }),
}));

/** The router says "PXEClient" to the firmware of this machine and names no file: it then asks the next server on port 4011. */
const TO_PORT_4011 = [
  '--dhcp-host=00:23:24:00:00:15,set:binl',
  '--dhcp-userclass=set:ipxe,iPXE',
  '--dhcp-option-force=tag:binl,tag:!ipxe,60,PXEClient',
  '--dhcp-boot=tag:binl,tag:!ipxe,,,10.0.4.2',
];

/** QEMU's only ROM for BIOS is iPXE. With this script it is a card that cannot run ours: it asks until it is given a binary. */
const CRIPPLED_ROM = `#!ipxe
:again
ifconf -c dhcp || goto again
iseq \${proxydhcp/filename} tftp://10.0.4.2/chain/undionly.kpxe || goto again
imgfree
chain \${proxydhcp/filename}
`;

describe.skipIf(program === undefined || reason !== undefined)('machines with firmware', () => {
  let lan: Lan;
  let sandbox: Sandbox;
  let server: RunningCli;
  let simulator: Simulator;
  const machines: RunningMachine[] = [];

  beforeAll(async () => {
    lan = await makeLan(TO_PORT_4011);
    sandbox = new Sandbox(lan.bootServer);
    writeFileSync(sandbox.path('cluster.yaml'), spec());
    await sandbox.writeSecrets();
    const leading = await leadingArguments();
    writeFileSync(sandbox.path('cluster.yaml'), spec(leading));
    const kernel = findKernel() ?? '';
    const initramfs = configInitramfs({ client: program ?? '', modules: modules ?? [] });
    writeFileSync(sandbox.path('initramfs'), initramfs);
    const commandLine = ['console=ttyS0', ...QUICK, 'talos.platform=metal', ...leading].join(' ');
    const assets = {
      'kernel-amd64': readFileSync(kernel),
      'initramfs-amd64': initramfs,
      'metal-amd64-secureboot-uki': signedImage({ kernel, initramfs, commandLine }),
      ...(arm64 !== undefined && {
        'kernel-arm64': readFileSync(arm64.kernel),
        'initramfs-arm64': configInitramfs(arm64),
      }),
    };
    mkdirSync(sandbox.path('ipxe', 'arm64'), { recursive: true });
    for (const file of ['undionly.kpxe', 'snponly.efi'])
      copyFileSync(`/usr/lib/ipxe/${file}`, sandbox.path('ipxe', file));
    copyFileSync(arm64?.ipxe ?? '', sandbox.path('ipxe', 'arm64', 'snponly.efi'));
    await run('render', '--to', 'configs');
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 40 });
    await fillImageCache(sandbox, assets, simulator.world);
    const armed = MACHINES.map(({ node }) => node).join(',');
    server = sandbox.start(['serve', 'netboot', '--ipxe', 'ipxe', '--arm', armed], { ICHOR_WORLD: simulator.world });
    await server.waitFor('Addresses come from the DHCP server 10.0.4.1');
  });

  afterAll(async () => {
    await Promise.all(machines.map((machine) => machine.end()));
    server?.process.kill('SIGINT');
    await server?.ended;
    await simulator?.stop();
    lan?.close();
    sandbox?.remove();
  });

  async function run(...words: readonly string[]): Promise<void> {
    const { code, stderr } = await sandbox.run(words);
    expect(code, stderr).toBe(0);
  }

  async function leadingArguments(): Promise<readonly string[]> {
    const asked = sandbox.start(['serve', 'config', '--listen', '10.0.4.2:8443']);
    await asked.waitFor('Serving configs');
    asked.process.kill('SIGINT');
    return (await asked.ended).stdout.trim().split(' ');
  }

  /** Each at its place in `chosen`; what the boot server said is part of a failure. */
  function startAll(chosen: typeof MACHINES): Promise<readonly RunningMachine[]> {
    const rom = { kernel: '/usr/lib/ipxe/ipxe.lkrn', initramfs: sandbox.path('rom.ipxe'), commandLine: '' };
    writeFileSync(rom.initramfs, CRIPPLED_ROM);

    return Promise.all(
      chosen.map(async ({ node, ...options }) => {
        const machine = switchOn(lan, node === 'chain' ? { ...options, system: rom } : options);
        machines.push(machine);
        const config = readFileSync(sandbox.path('configs', `${node}.yaml`));
        const digest = createHash('sha256').update(config).digest('hex');
        await machine.shows(`${HAS_CONFIG} ${digest}`).catch(async (problem: Error) => {
          throw new Error(`${node}: ${problem.message}:\n${await machine.end()}\n--- boot server\n${server.output()}`);
        });

        return machine;
      }),
    );
  }

  it('an armed machine has its config at the first start and after a restart, not once it is installed, and another one never', async () => {
    const first = await startAll(MACHINES);
    const consoles = await Promise.all(first.map((machine) => machine.end()));
    for (const { asks } of MACHINES) expect(server.output()).toContain(asks);

    const restarted = await startAll(MACHINES.slice(0, RESTARTED));

    const [{ uuid = '', mac = '' } = {}] = MACHINES;
    const [, commandLine = ''] = /STARTED WITH (.*)/.exec(consoles[0] ?? '') ?? [];
    expect(commandLine).toContain('talos.config=https://10.0.4.2:8443/config');

    const stranger = await boot(lan, {
      firmware: 'bios',
      mac: '00:23:24:00:00:99',
      uuid,
      data: program ?? '',
      // As from a stick, with the kernel arguments that the armed node was given.
      system: {
        kernel: findKernel() ?? '',
        initramfs: sandbox.path('initramfs'),
        commandLine: `${commandLine} ${CLAIMED_MAC}=${mac}`,
      },
      until: server.waitFor('w-1 is waiting for a config because it already received its config at', 1, LONGEST_MS),
    });
    expect(stranger).not.toContain(HAS_CONFIG);

    // Anybody can read at the factory where the config server is, which the signed image says.
    await run('apply', '--yes', '--confirm', 'publish:factory.talos.dev', '--world', simulator.world);
    const ended = await Promise.all(
      restarted.map(async (machine, index) => {
        const { node } = MACHINES[index] ?? {};
        await server.waitFor(`${node} is installed, so its config is no longer served`);
        machine.pressEnter();
        await server.waitFor(`${node} is waiting for a config because it is already installed`, 1, LONGEST_MS);
        return machine.end();
      }),
    );

    for (const [index, console] of ended.entries()) {
      expect(console.split(HAS_CONFIG)).toHaveLength(2);
      // The DHCP server took it for another machine.
      expect(addressIn(console)).not.toBe(addressIn(consoles[index] ?? ''));
    }

    for (const { node } of MACHINES) await server.waitFor(`${node} is installed, so its config is no longer served`);
  });
});

function addressIn(console: string): string {
  const [, address = ''] = new RegExp(`${HAS_ADDRESS} (\\S+)`).exec(console) ?? [];
  expect(address).not.toBe('');
  return address;
}
