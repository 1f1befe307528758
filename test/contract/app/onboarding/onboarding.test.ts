/** From machines in maintenance mode to a cluster, by `init --discover`, `add` and `apply`. */
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { MACHINE_PROFILES } from '../../../../src/catalog/hardware/machines.ts';
import { recommendedRelease, RELEASES } from '../../../../src/catalog/versions.ts';
import type { DiskDefinition, MachineDefinition } from '../../../../src/sim/definition.ts';
import { disk, GIB, INIT, machine, site } from '../../../support/onboarding-site.ts';
import { fieldsOf } from '../../../../src/base/record.ts';
import { isAtLeastMinor } from '../../../../src/catalog/version.ts';
import { probesOfHardware } from '../../../../src/catalog/probes/capability-probes.ts';
import { extensionsOf } from '../../../../src/catalog/extensions/extensions.ts';
import { HARDWARE } from '../../../../src/catalog/hardware/hardware.ts';

const KEY = 'home/.config/sops/age/keys.txt';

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
  expect(said).toMatch(/\/dev\/sda on cp-1(, \S+)* has no recognised data\. `ichor apply` will overwrite it/);
  expect(said).toContain('Back it up');
  expect(file()).toMatchObject({
    endpoint: 'https://10.0.4.10:6443',
    network: { gateway: '10.0.4.254', cni: 'flannel' },
    nodes: { 'worker-1': { address: '10.0.4.51', install: { disk: { serial: 'S51' } }, class: 'common' } },
    classes: { common: { 'hardware+': ['intel'] } },
  });
  expect(statSync(join(folder, KEY)).mode & 0o777).toBe(0o600);
  expect(read('secrets.sops.yaml')).toContain('ENC[');
  expect(JSON.parse(read(/\$schema=(.*)/.exec(read('cluster.yaml'))?.[1] ?? ''))).toHaveProperty('properties.nodes');

  expect(await ichor('add late', 1)).toContain('no machine is waiting');
  await boot(machine(55), machine(56));
  expect(await ichor('add late', 1)).toContain('2 machines are waiting');

  await ichor('add late --discover --mac 00:23:24:00:00:56 --address 10.0.4.30');
  await ichor('add last');
  await ichor('check --live --strict');
  await ichor('apply --yes');
  expect(await ichor('status')).toMatch(/6 of 6 nodes ready[^]*late .*10.0.4.30/);
});

test.each([
  [1, 'v1.11.6', 'v1.11.6', 1],
  [2, 'v1.12.11', 'v1.12.11', 1],
  [3, 'v1.14.1', 'v1.14.9', 3],
  [5, 'v1.15.0', 'v1.15.0', 3],
])('%i machines in %s get %s, %i control planes, no VIP and no warning', async (count, booted, talos, planes) => {
  const { ichor, file } = await site(
    ...Array.from({ length: count }, (_, index) => machine(51 + index, { media: { talos: booted } })),
  );

  const said = await ichor(`${INIT} ${count}`);

  expect(said.includes(`booted Talos ${booted}, which has a serious defect. \`ichor apply\` installs ${talos}`)).toBe(
    booted !== talos,
  );

  await ichor('check --live --strict');
  expect([file().talos, file().network['vip']]).toEqual([talos, undefined]);
  expect(Object.keys(file().nodes).filter((name) => name.startsWith('cp'))).toHaveLength(planes);
});

/** Each id is `VENDOR:PRODUCT:CLASS`. */
function withDevices(number: number, talos: string, ids: readonly string[]): MachineDefinition {
  const devices = ids.map((id, index) => {
    const [vendorId = '', productId = '', classId = '0300'] = id.split(':');
    return { address: `0000:${10 + index}:00.0`, vendorId, productId, classId, driver: 'any' };
  });
  return machine(number, { devices, media: { talos } });
}

test.each([1, 3])(
  'the file of %i machines has what they share once, and lists at its top take effect',
  async (count) => {
    const media = { talos: 'v1.14.7', extensions: ['iscsi-tools'] };
    const machines = [['10ec:8125:0200'], [], []].map((ids, index) => ({
      ...withDevices(51 + index, media.talos, ids),
      media,
    }));
    const { ichor, read, folder } = await site(...machines.slice(0, count));
    await ichor(`${INIT} ${count}`);
    const text = read('cluster.yaml');

    writeFileSync(join(folder, 'cluster.yaml'), `${text}image: { extensions: [nfs-utils] }\nhardware: [zfs]\n`);

    expect(text.match(/iscsi-tools|intel|platform/g)).toEqual(['platform', 'intel', 'iscsi-tools']);
    const { nodes } = JSON.parse(await ichor('image list --output json'));
    const all = ['intel-ucode', 'iscsi-tools', 'nfs-utils', 'zfs'];
    expect(nodes.map(({ extensions }: { extensions: string[] }) => extensions.toSorted())).toEqual(
      [[...all, 'realtek-firmware'].toSorted(), all, all].slice(0, count),
    );
  },
);

test('init prints the profiles that it has left out, each with a line that enables it and loses nothing', async () => {
  const gpu = '1002:1638';
  const devices = [[gpu], [gpu], [gpu, '10ec:8125:0200']];
  const { ichor } = await site(...devices.map((ids, index) => withDevices(51 + index, 'v1.14.7', ids)));

  const said = await ichor(`${INIT} 3`);

  expect(said).toMatch(/amd-gpu: .*\(cp-1.*cp-2\)\n +hardware\+: \[amd-gpu\]\n/);
  expect(said).toMatch(/amd-gpu: .*\(cp-3\)\n +hardware\+: \[realtek-nic, amd-gpu\]\n/);
});

const PATTERNS = MACHINE_PROFILES.flatMap(({ detect }) => detect?.pci ?? []);
const VERSIONS = RELEASES.filter(({ minor }) => isAtLeastMinor(minor, '1.11')).map(({ minor }) =>
  recommendedRelease(minor),
);

test.each(VERSIONS)(
  'on %s, no device of the catalogue leads to a warning, or to a profile that can hurt',
  async (talos) => {
    const ids = PATTERNS.map(({ vendor, productRange, products = productRange ?? ['0001'], classes = ['0300'] }) =>
      products.flatMap((product) => classes.map((one) => `${vendor}:${product}:${one}`)),
    );
    const { ichor } = await site(...[...ids, ids.flat()].map((own, index) => withDevices(11 + index, talos, own)));

    const said = await ichor(`${INIT} ${ids.length + 1} --vip 10.0.4.10 --print`);

    expect(said).not.toContain('warning');
    const chosen = [...said.slice(said.indexOf('ichor: 1')).matchAll(/hardware\+: \[(.*)\]/g)].flatMap(
      ([, names = '']) => names.split(', '),
    );
    expect(chosen).toEqual(expect.arrayContaining(['intel', 'realtek-nic']));

    const probes = MACHINE_PROFILES.filter(({ name }) => chosen.includes(name)).flatMap((one) =>
      probesOfHardware(one, talos),
    );
    expect(new Set(probes.map(({ kind }) => kind))).toEqual(new Set(['extension', 'kernel-log']));
  },
);

test.each(VERSIONS)('on %s, init accepts its proposal for every extension in a boot image', async (talos) => {
  const all = extensionsOf(talos).map(({ name }) => name);
  // Images of different sizes give each extension different companions.
  const images = [1, 2, 7].flatMap((count) =>
    Array.from({ length: count }, (_, part) => all.filter((__, index) => index % count === part)),
  );
  const machines = images.flatMap((extensions, index) =>
    [withDevices(11 + index, talos, []), withDevices(31 + index, talos, ['10de:2684'])].map((one) => ({
      ...one,
      media: { talos, extensions },
    })),
  );
  const { ichor } = await site(...machines);

  const said = await ichor(`${INIT} ${machines.length} --print`);

  expect(said).not.toContain('waits for ever');
  const brought = HARDWARE.filter(({ name }) => ['intel', 'zfs'].includes(name)).flatMap(
    ({ extensions }) => extensions,
  );
  expect(all.filter((name) => !said.includes(name) && !brought.includes(name))).toEqual([]);
});

const nvidia = (branch: string) => [`nvidia-open-gpu-kernel-modules-${branch}`, `nvidia-container-toolkit-${branch}`];

test.each<[string[], string[], string[], string[]]>([
  [nvidia('production'), ['10de:2684'], ['nvidia-production'], []],
  [nvidia('lts'), ['10de:2684'], ['nvidia-lts'], []],
  [nvidia('production'), ['10de:1cb6'], [], nvidia('production')],
  [nvidia('production'), [], [], nvidia('production')],
  [['zfs', 'tailscale', 'qemu-guest-agent'], [], ['zfs'], ['tailscale', 'qemu-guest-agent']],
])('a boot image with %j and the devices %j give the profiles %j', async (booted, ids, profiles, comments) => {
  const media = { talos: 'v1.14.7', extensions: [...booted, 'intel-ucode', 'iscsi-tools'] };
  const { ichor, file, read, boot } = await site({ ...withDevices(51, media.talos, ids), media });
  await ichor(`${INIT} 1`);
  await boot({ ...withDevices(52, media.talos, ids), media });

  await ichor('add w-1');

  expect(file().nodes).toMatchObject({
    'cp-1': { 'hardware+': ['intel', ...profiles], image: { 'extensions+': ['iscsi-tools'] } },
    'w-1': { 'hardware+': ['intel', ...profiles], image: { 'extensions+': ['iscsi-tools'] } },
  });
  expect(new Set(read('cluster.yaml').match(/\S+(?=: needs)/g))).toEqual(new Set(comments));
  await ichor('check --strict');
});

test.each([
  ['10de:1cb6', /^nvidia-legacy:[^|]*$/],
  ['10de:2684', /^nvidia-production:[^|]*$/],
  ['10de:128b', /^$/],
  ['1002:1638', /^amd-gpu:/],
  ['1002:1586:0380', /^amd-strix-halo:.*sets amd_iommu=off/],
  ['8086:b0a0', /^intel-xe:/],
  ['8086:7d1d:1200', /^intel-npu:.*needs Talos 1.13/],
])('the device %s is only a comment: %s', async (id, comment) => {
  const { ichor, read, file, boot } = await site(withDevices(51, 'v1.12.11', [id]));
  await ichor(`${INIT} 1`);
  const before = read('cluster.yaml');
  await boot(withDevices(52, 'v1.12.11', [id]));

  const added = await ichor('add w-1');

  for (const text of [before, added]) expect(text.match(/(?<=# {3}).*/g)?.join('|') ?? '').toMatch(comment);
  expect(read('cluster.yaml').startsWith(before)).toBe(true);
  expect(file().nodes).toMatchObject({ 'cp-1': { 'hardware+': ['intel'] }, 'w-1': { 'hardware+': ['intel'] } });
  await ichor('check --live --strict');
});

test.each([
  ['flannel', '10.100.0'],
  ['cilium', '10.244.3'],
  ['calico', '10.0.4'],
  ['none', '192.168.1'],
])('both forms of init write the CNI %s, and ranges that fit %s.0/24', async (cni, net) => {
  const { ichor } = await site(
    machine(51, { addresses: [{ kind: 'dhcp', ip: `${net}.51`, prefix: 24, gateway: `${net}.1` }] }),
  );

  for (const form of ['init', `init --discover --yes --machines 1 --first-address ${net}.11`]) {
    const said = await ichor(`${form} --subnet ${net}.0/24 --cni ${cni} --print`);
    expect(said).toMatch(new RegExp(`\n  cni: (${cni} |#.*\n    ${cni}:\n)`));
    expect(said).toContain(`address: ${net}.11\n`);
    expect(said).not.toContain('warning');
  }
});

test('another CNI on the next day leads to a rebuild, which installs it', async () => {
  const { ichor, edit } = await site(machine(51));
  await ichor(`${INIT} 1 --cni cilium`);
  await ichor('apply --yes');

  edit(({ network }) => Object.assign(network, { cni: 'calico', kubeProxy: true }));

  expect(await ichor('apply --yes', 4)).toContain('`ichor rebuild`');
  expect(await ichor('rebuild --yes --confirm destroy:homelab,destroy:homelab/system-disks')).toMatch(/calico/i);
});

test('the apply that finishes an interrupted bring-up suggests the kubeconfig, once', async () => {
  const { ichor, interrupt, wait } = await site(machine(51));
  await ichor(`${INIT} 1`);
  await interrupt('apply --yes --output json', /^(?=.*"step-done").*bootstrap/);
  await wait(600_000);

  expect(await ichor('apply --yes')).toContain('Next: ichor kubeconfig');
  expect(await ichor('apply --yes')).not.toContain('Next:');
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
    expect(plan).toContain('(looks empty)');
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
  ['init --discover --subnet 10.0.5.0/24 --yes --machines 2', 5, `/${recommendedRelease()}/metal-amd64.iso`],
  [`${INIT} 1`, 4, 'found 2'],
  [`${INIT} 3`, 4, 'found 2'],
  [`${INIT} 2`, 4, 'Or add --used-disks'],
  [`${INIT} 2 --used-disks --first-address 10.0.5.11`, 1, 'outside the subnet'],
  [`${INIT} 2 --used-disks --first-address 10.0.4.9 --vip 10.0.4.10`, 1, 'address of the VIP'],
  ['init --used-disks', 1, 'need --discover'],
  [`${INIT} 2`, 4, 'would erase data: 10.0.4.52 has data on /dev/sda'],
  ['init --discover --subnet 10.0.4.51/32 --yes --machines 1 --vip 10.0.4.52', 4, '10.0.4.52 is already in use'],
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
  expect(await ichor('status')).toContain('too easy to guess');

  encrypt({ static: { passphrase: 'a-long-passphrase' } });

  expect(await ichor('status')).toMatch(/STATE on cp-1 is not encrypted.*ichor reset cp-1 --no-graceful/s);
  await ichor('backup');
  await ichor('reset cp-1 --no-graceful --yes --confirm erase:cp-1');
  declare({ ...fieldsOf(file()['volumes']), more: data });
  const blank = await ichor('status --verbose', 3);
  const restored = await ichor(`restore ${/ichor restore (\/[^`\s]+)/.exec(blank)?.[1]} --yes`);

  expect(blank).toContain('cp-1 /dev/sda (planned)');
  expect(restored).toContain('u-data is found again, u-more starts empty');
  expect(await ichor('status --verbose')).not.toContain('(planned)');
});
