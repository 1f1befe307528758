/** From machines in maintenance mode to a cluster, by `init --discover`, `add` and `apply`. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { MACHINE_PROFILES } from '../../src/catalog/hardware/machines.ts';
import type { DiskDefinition, MachineDefinition } from '../../src/sim/definition.ts';
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { createBusyClock, runOnSimulation } from '../talos/lab/simulated-command.ts';

const GIB = 2 ** 30;
const KEY = 'home/.config/sops/age/keys.txt';
const INIT = 'init --discover --subnet 10.0.4.0/24 --yes --machines';

const disk = (name: string, gib: number, more: Partial<DiskDefinition> = {}): DiskDefinition => ({
  name,
  sizeBytes: gib * GIB,
  transport: 'ata',
  serial: `S-${name}`,
  ...more,
});

function machine(number: number, more: Partial<MachineDefinition> = {}): MachineDefinition {
  return {
    name: `m${number}`,
    uuid: `4c4c4544-0000-4000-8000-0000000000${number}`,
    serial: `M${number}`,
    manufacturer: 'Intel',
    links: [{ name: 'enp1s0', mac: `00:23:24:00:00:${number}` }],
    disks: [disk('sda', 256, { serial: `S${number}` })],
    memoryBytes: 8 * GIB,
    cores: 4,
    arch: 'amd64',
    platform: 'metal',
    media: { talos: 'v1.13.9' },
    bootOrder: ['disk', 'media'],
    addresses: [{ kind: 'dhcp', ip: `10.0.4.${number}`, prefix: 24, gateway: '10.0.4.254' }],
    ...more,
  };
}

async function site(...machines: readonly MachineDefinition[]) {
  const [folder, clock] = [mkdtempSync(join(tmpdir(), 'ichor-onboarding-')), createBusyClock()];
  const factories = createSimFactories(clock);
  const simulation = createSimulation({
    clock,
    seed: 'site',
    machines: [],
    pull: factories.pull,
    latencies: { bootTimeout: Infinity },
  });
  onTestFinished(() => {
    clock.close();
    rmSync(folder, { recursive: true });
  });
  const boot = async (...more: readonly MachineDefinition[]): Promise<void> => {
    for (const one of more) {
      simulation.add(one);
      simulation.power(one.name, 'on');
    }
    await new Promise<void>((resolve) => clock.setTimer(300_000, resolve));
  };
  await boot(...machines);
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const ichor = async (words: string, code = 0): Promise<string> => {
    const lines: string[] = [];
    const place = { simulation, folder, fetchImages: factories.fetch, onLine: (line: string) => void lines.push(line) };
    expect(await runOnSimulation(words.split(' '), place).ended, `ichor ${words}\n${lines.join('\n')}`).toBe(code);
    return lines.join('\n');
  };
  return { folder, boot, ichor, read, file: () => parse(read('cluster.yaml')) };
}

test('two commands make a cluster, and two more add a node', async () => {
  const { ichor, file, read, boot, folder } = await site(
    machine(51, { memoryBytes: 64 * GIB }),
    machine(52),
    machine(53),
    machine(54),
  );

  const said = await ichor(`${INIT} 4 --vip 10.0.4.10`);
  await ichor('check --live --strict');
  await ichor('apply --yes');

  expect(said).toMatch(
    /10.0.4.51 +Virtual CPU, 4 cores, 64 GiB.*\n +link +enp1s0.*\n +disk +.dev.sda.*no known content/,
  );
  expect(said).toContain('/dev/sda of cp-1 has no known content; it will be overwritten');
  expect(said).toContain('Back it up');
  expect(file()).toMatchObject({
    endpoint: 'https://10.0.4.10:6443',
    network: { gateway: '10.0.4.254' },
    nodes: { 'worker-1': { address: '10.0.4.51', install: { disk: { serial: 'S51' } }, hardware: ['intel'] } },
  });
  expect(statSync(join(folder, KEY)).mode & 0o777).toBe(0o600);
  expect(read('secrets.sops.yaml')).toContain('ENC[');
  expect(JSON.parse(read(/\$schema=(.*)/.exec(read('cluster.yaml'))?.[1] ?? ''))).toHaveProperty('properties.nodes');

  expect(await ichor('add late', 1)).toContain('no machine is waiting');
  await boot(machine(55), machine(56));
  expect(await ichor('add late', 1)).toContain('2 machines wait');
  await ichor('add late --discover --mac 00:23:24:00:00:56 --address 10.0.4.30');
  await ichor('add last');
  await ichor('check --live --strict');
  await ichor('apply --yes');
  expect(await ichor('status')).toMatch(/6 of 6 nodes ready[^]*late .*10.0.4.30/);
});

test.each([
  [1, 'v1.11.6', 'v1.11.6', 1],
  [2, 'v1.12.11', 'v1.12.11', 1],
  [3, 'v1.14.1', 'v1.14.7', 3],
  [5, 'v1.15.0', 'v1.15.0', 3],
])('%i machines in %s get %s, %i control planes, no VIP and no warning', async (count, booted, talos, planes) => {
  const { ichor, file } = await site(
    ...Array.from({ length: count }, (_, index) => machine(51 + index, { media: { talos: booted } })),
  );

  await ichor(`${INIT} ${count}`);

  await ichor('check --live --strict');
  expect([file().talos, file().network.vip]).toEqual([talos, undefined]);
  expect(Object.keys(file().nodes).filter((name) => name.startsWith('cp'))).toHaveLength(planes);
});

test('no device that Ichor recognizes leads to a warning', async () => {
  const patterns = MACHINE_PROFILES.flatMap(({ detect }) => detect?.pci?.slice(0, 1) ?? []);
  const { ichor, read } = await site(
    ...patterns.map(({ vendor, products, classes }, index) =>
      machine(11 + index, {
        devices: [
          {
            address: '0000:05:00.0',
            vendorId: vendor,
            productId: products?.[0] ?? '0001',
            classId: classes?.[0] ?? '0300',
            driver: 'any',
          },
        ],
      }),
    ),
  );

  await ichor(`${INIT} ${patterns.length}`);

  expect(read('cluster.yaml')).toContain('nvidia-production');
  await ichor('check --live --strict');
});

test.each<[string, DiskDefinition]>([
  ['a USB drive with data', disk('sda', 128, { transport: 'usb', holds: { kind: 'mbr' } })],
  ['a USB drive', disk('sda', 128, { transport: 'usb' })],
  ['a spinning one', disk('sda', 128, { rotational: true })],
  ['a larger one', disk('sda', 2000)],
  ['a tight one', disk('sda', 16)],
])('the install disk is not %s', async (_, other) => {
  const { ichor } = await site(machine(51, { disks: [other, disk('sdb', 256)] }));

  expect(await ichor(`${INIT} 1 --print`)).toContain('install: { disk: { serial: S-sdb } }');
});

test.each(['zfs', 'mbr', 'windows'] as const)(
  'beside a disk with %s, only the user can choose a disk that looks empty',
  async (kind) => {
    const { ichor, boot } = await site(machine(51));
    await ichor(`${INIT} 1`);
    await boot(
      machine(52, { disks: [disk('sda', 512, { holds: { kind } }), disk('sdb', 8000, { rotational: true })] }),
    );
    const why = '10.0.4.52 has data on /dev/sda, and /dev/sdb may hold data';

    expect(await ichor(`${INIT} 2 --print`, 4)).toContain(why);
    expect(await ichor('add used --yes', 4)).toContain(why);
    await ichor('add used --discover --yes --disk /dev/sdb');

    const plan = await ichor('plan', 2);
    expect(plan).toContain('no known content; it will be overwritten');
    expect(plan).not.toContain('--confirm');
  },
);

test('a machine with two leases is one node, and a VM without the device gets no guest agent', async () => {
  const links = ['51', '61'].map((number) => ({ name: `enp${number}s0`, mac: `00:23:24:00:00:${number}` }));
  const addresses = links.map(
    ({ name, mac }) =>
      ({ link: name, kind: 'dhcp', ip: `10.0.4.${mac.slice(-2)}`, prefix: 24, gateway: '10.0.4.1' }) as const,
  );
  const { ichor, read } = await site(machine(51, { links, addresses, manufacturer: 'QEMU', hasGuestAgent: false }));

  await ichor(`${INIT} 1`);

  await ichor('check --live --strict');
  expect(read('cluster.yaml')).not.toContain('qemu');
});

test.each([
  ['init --discover --subnet 10.0.4.0/24', 4, 'without a terminal'],
  ['init --discover --subnet 10.0.4.0/24 --yes', 1, '--yes needs --machines'],
  ['init --discover --subnet 10.0.5.0/24 --yes --machines 2', 5, 'no machine is waiting'],
  [`${INIT} 1`, 4, 'found 2'],
  [`${INIT} 3`, 4, 'found 2'],
  [`${INIT} 2`, 4, '10.0.4.52 has data on /dev/sda'],
  ['init --discover --subnet 10.0.4.51/32 --yes --machines 1 --vip 10.0.4.52', 4, 'a host answers at 10.0.4.52'],
])('%s ends with %i and writes nothing: %s', async (words, code, why) => {
  const { ichor, folder } = await site(
    machine(51),
    machine(52, { disks: [disk('sda', 256, { holds: { kind: 'windows' } })] }),
  );

  expect(await ichor(words, code)).toContain(why);

  expect(readdirSync(folder)).toEqual([]);
});

test('neither secrets nor a key are ever replaced', async () => {
  const { ichor, read, folder } = await site(machine(51));
  await ichor('secrets generate --own-key --talos-version v1.6.0');
  const key = read(KEY);

  expect(await ichor(`${INIT} 1`, 4)).toContain('may belong to another cluster');
  rmSync(join(folder, 'secrets.sops.yaml'));
  writeFileSync(join(folder, KEY), 'AGE-PLUGIN-YUBIKEY-1');
  expect(await ichor(`${INIT} 1`, 1)).toContain('never replaces a key');
  expect(read(KEY)).toBe('AGE-PLUGIN-YUBIKEY-1');
  writeFileSync(join(folder, KEY), key);
  await ichor(`${INIT} 1`);

  expect(read(KEY)).toBe(key);
  await ichor('render');
});

test('a single node gets an encrypted STATE by the advised way, and keeps its cluster and its volume', async () => {
  const { folder, ichor, file } = await site(
    machine(51, { disks: [disk('sda', 256), disk('sdb', 900, { rotational: true })] }),
  );
  await ichor(`${INIT} 1`);
  const declare = (volumes: object) =>
    writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify({ ...file(), volumes }));
  const data = { disk: 'hdd', size: '10GiB' };
  declare({ data });
  await ichor('apply --yes');
  expect(await ichor('reboot cp-1 --dry-run', 2)).toMatch(/cp-1 +reboot\n/);
  const encrypt = (key: object) =>
    declare({ data, STATE: { encryption: { provider: 'luks2', keys: [{ slot: 0, ...key }] } } });
  encrypt({ nodeID: {} });
  expect(await ichor('status', 3)).toContain('too easy to guess');
  encrypt({ static: { passphrase: 'a-long-passphrase' } });

  expect(await ichor('status', 3)).toMatch(/STATE on cp-1 is not encrypted.*ichor reset cp-1 --no-graceful/s);
  await ichor('backup');
  await ichor('reset cp-1 --no-graceful --yes --confirm erase:cp-1');
  declare({ ...file().volumes, more: data });
  const blank = await ichor('status', 3);
  const restored = await ichor(`restore ${/ichor restore (\/[^`\s]+)/.exec(blank)?.[1]} --yes`);

  expect(blank).toContain('cp-1 /dev/sda (planned)');
  expect(restored).toContain('u-data is found again, u-more starts empty');
  expect(await ichor('status')).not.toContain('(planned)');
});
