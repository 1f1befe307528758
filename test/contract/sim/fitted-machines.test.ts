/** A config that works on some machine works on the simulated one, and a config that works on none still fails. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { variableSamples } from '../../../src/spec/variable-samples.ts';
import { sampleOf } from '../../../src/spec/node-features.ts';
import { loadSound } from '../../support/cluster-file.ts';
import type { Plan } from '../../../src/lifecycle/core/index.ts';

interface Case {
  readonly patches: readonly string[];
  readonly node?: string;
  readonly install?: string;
  readonly talos?: string;
  readonly more?: string;
}

function fileOf({
  patches,
  node = 'address: { unmanaged: 10.0.4.11 }',
  install = '{ serial: S1 }',
  talos = 'v1.13.9',
  more = '',
}: Case): string {
  return `ichor: 1
name: home
endpoint: { url: "https://api.example.net:6443", outside: a load balancer }
talos: ${talos}
kubernetes: v1.36.3
scheduling: true
nodes:
  cp-1: { role: controlplane, ${node}, install: { disk: ${install} } }
patches: [${patches.join(', ')}]
${more}
`;
}

function document(kind: string, name: string, fields = ''): string {
  return `{ apiVersion: v1alpha1, kind: ${kind}Config, name: "${name}", ${fields} }`;
}

function volume(kind: string, name: string, match: string, sizes = 'minSize: 1GiB'): string {
  return document(kind, name, `provisioning: { diskSelector: { match: '${match}' }, ${sizes} }`);
}

function alias(name: string, match: string): string {
  return document('LinkAlias', name, `selector: { match: '${match}' }`);
}

function interfaces(...devices: readonly string[]): string {
  return `{ machine: { network: { interfaces: [${devices.map((device) => `{ ${device} }`).join(', ')}] } } }`;
}

const STATIC = 'addresses: [10.0.4.11/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }]';
const STATIC_DOCUMENT = 'addresses: [{ address: 10.0.4.11/24 }], routes: [{ gateway: 10.0.4.1 }]';
const BOND = document('Bond', 'bond0', 'links: [port0, port1], bondMode: active-backup');

const WORKING: Readonly<Record<string, Case>> = {
  'volumes of each kind on other disks': {
    patches: [
      volume('UserVolume', 'data', '!system_disk && disk.transport == "nvme"'),
      volume('RawVolume', 'osd', 'disk.rotational', 'minSize: 4TB'),
      volume('SwapVolume', 'swap', 'disk.serial == "W"', 'minSize: 4GiB, maxSize: 4GiB'),
    ],
  },
  'EPHEMERAL on another disk': {
    patches: [volume('Volume', 'EPHEMERAL', '!system_disk'), volume('UserVolume', 'data', 'system_disk')],
  },
  'large volumes on the system disk': {
    patches: [
      volume('Volume', 'EPHEMERAL', 'system_disk', 'maxSize: 600GB'),
      volume('UserVolume', 'data', 'system_disk && disk.transport == "nvme"', 'minSize: 1TB'),
    ],
  },
  'a whole disk, an existing volume and machine.disks': {
    patches: [
      document(
        'UserVolume',
        'whole',
        `volumeType: disk, provisioning: { diskSelector: { match: 'disk.model == "Big"' } }`,
      ),
      document(
        'ExistingVolume',
        'old',
        `discovery: { volumeSelector: { match: 'volume.label == "media" && disk.serial == "E"' } }`,
      ),
      '{ machine: { disks: [{ device: /dev/sdb, partitions: [{ mountpoint: /var/mnt/legacy }] }] } }',
    ],
  },
  'etcd on a disk of its own': {
    talos: 'v1.14.1',
    patches: [volume('Volume', 'ETCD', '!system_disk', 'minSize: 8GiB, maxSize: 8GiB')],
  },
  'a static address and a MAC, but no subnet': {
    node: 'address: 10.0.4.11/24, gateway: 10.0.4.1, mac: "00:23:24:00:00:02"',
    patches: [],
  },
  'an install expression': { talos: 'v1.14.1', install: `{ match: 'disk.wwid == "eui.1"' }`, patches: [] },
  'an alias by one of several MACs': {
    node: 'address: { unmanaged: 10.0.4.11 }, mac: "00:23:24:00:00:02"',
    patches: [
      alias('lan', 'mac(link.permanent_addr) in ["00:23:24:00:00:01", "00:23:24:00:00:02"]'),
      document('DHCPv4', 'lan'),
    ],
  },
  'a VIP on a named card': { patches: [document('Layer2VIP', '10.0.4.10', 'link: eno1')] },
  'a bond of aliases with a lease': {
    patches: [
      alias('port0', 'link.bus_path == "0000:02:00.0"'),
      alias('port1', 'link.driver == "igc"'),
      BOND,
      document('DHCPv4', 'bond0'),
    ],
  },
  'a VLAN on a bond of numbered aliases': {
    patches: [
      alias('port%d', 'link.driver == "i40e"'),
      BOND,
      document('Link', 'port1', 'mtu: 9000'),
      document('VLAN', 'bond0.4', `parent: bond0, vlanID: 4, ${STATIC_DOCUMENT}`),
    ],
  },
  'a MAC glob, a VLAN below it, and an address on the loopback': {
    patches: [
      interfaces(
        `deviceSelector: { hardwareAddr: "00:23:*", driver: igc }, ${STATIC}, vlans: [{ vlanId: 9, addresses: [10.0.9.11/24] }]`,
        'interface: lo, addresses: [169.254.116.108/32]',
      ),
    ],
  },
  'a bond of selectors beside a mesh': {
    patches: [
      interfaces(
        'deviceSelector: { busPath: 0-1.0 }, mtu: 65520, addresses: [169.254.255.1/32], routes: [{ network: 169.254.255.2/32 }]',
        'deviceSelector: { busPath: 1-1.0 }, mtu: 65520, addresses: [169.254.255.1/32], routes: [{ network: 169.254.255.3/32 }]',
        'interface: bond0, dhcp: true, bond: { mode: active-backup, deviceSelectors: [{ pciID: "8086:*" }] }',
      ),
    ],
  },
  'its address on a VLAN of a card with DHCP': {
    patches: [interfaces(`interface: eno1, dhcp: true, vlans: [{ vlanId: 4, ${STATIC} }]`)],
  },
  'a bridge beside an ignored card': {
    patches: [
      interfaces('interface: eth0, ignore: true', `interface: br0, bridge: { interfaces: [enp2s0] }, ${STATIC}`),
    ],
  },
  'samples for a MAC, a gateway, a disk and a subnet': {
    patches: [
      interfaces(
        'deviceSelector: { hardwareAddr: "${MAC}" }, addresses: [10.0.4.11/24], routes: [{ network: 0.0.0.0/0, gateway: "${ROUTER}" }]',
      ),
      '{ machine: { disks: [{ device: "${DISK}", partitions: [{ mountpoint: /var/mnt/a }] }], kubelet: { nodeIP: { validSubnets: ["${LAN}"] } } } }',
      '{ cluster: { etcd: { advertisedSubnets: ["${NET}/24"] } } }',
    ],
    more: 'variables: { MAC: { env: A }, ROUTER: { env: B }, DISK: { env: C }, LAN: { env: D }, NET: { env: E } }',
  },
  'the first address of its subnet in a variable': {
    node: 'address: { unmanaged: 10.0.4.1 }',
    patches: [
      interfaces('interface: eth0, addresses: ["${IP}/24"], routes: [{ network: 0.0.0.0/0, gateway: "${ROUTER}" }]'),
    ],
    more: 'variables: { IP: { env: A }, ROUTER: { env: B } }',
  },
  'an IPv6 route on a link with DHCP': {
    patches: [interfaces('interface: eth0, dhcp: true, routes: [{ network: "fd01::/64", gateway: "fd00::1" }]')],
  },
  'the former key for scheduling': {
    patches: ['{ cluster: { allowSchedulingOnControlPlanes: { $patch: delete }, allowSchedulingOnMasters: true } }'],
  },
  'etcd on a second network with DHCP': {
    patches: [
      interfaces('interface: eth0, dhcp: true', 'interface: eth1, dhcp: true'),
      '{ cluster: { etcd: { advertisedSubnets: [10.0.8.0/24] } } }',
    ],
  },
};

async function firstPlan(world: OperatorWorld): Promise<Plan> {
  await world.clock.advance(60_000);
  return (await world.plan()).plan;
}

test.each(Object.entries(WORKING))('a node comes up with %s', async (_name, one) => {
  const samples = variableSamples(await loadSound(fileOf(one)));
  const world = await operatorWorld(fileOf(one), {
    secretOf: (secret) => samples.get(secret.path[0] ?? '') ?? sampleOf(secret),
  });

  const plan = await firstPlan(world);
  expect(plan.findings.filter(({ rule }) => /^(link|volume-disk)-(missing|ambiguous)/.test(rule))).toEqual([]);
  const { exit, message } = await world.apply();
  expect({ exit, message }).toEqual({ exit: 0, message });

  const { conditions, causes } = await world.status();
  expect({ failed: conditions.filter(({ state }) => state === 'failed'), causes }).toEqual({ failed: [], causes: [] });
  expect((await world.plan()).plan.steps).toEqual([]);
});

test.each<[string, Case, RegExp]>([
  [
    'two unlimited volumes on one disk',
    { patches: ['a', 'b'].map((name) => volume('UserVolume', name, 'disk.serial == "D"')) },
    /more than the disk's/,
  ],
  [
    'a volume that is larger than its disk',
    { patches: [volume('UserVolume', 'data', '!system_disk && disk.size < 100u * GB', 'minSize: 1TB')] },
    /more than the disk's/,
  ],
  [
    'an alias that nothing defines',
    { patches: [document('Link', 'uplink', STATIC_DOCUMENT)] },
    /uplink, which the machine does not have/,
  ],
])('no machine is made to fit %s', async (_name, one, message) => {
  const world = await operatorWorld(fileOf(one));

  expect((await firstPlan(world)).findings.map((finding) => finding.message).join('\n')).toMatch(message);
  expect((await world.apply()).exit).not.toBe(0);
});

test('a worker accepts a VIP document', async () => {
  const worker = `  w-1: { role: worker, address: { unmanaged: 10.0.4.12 }, install: { disk: { serial: S2 } } }\n`;
  const file = fileOf({ patches: [document('Layer2VIP', '10.0.4.10', 'link: eth0')] });
  const world = await operatorWorld(file.replace('patches:', `${worker}patches:`));

  expect(await world.apply()).toMatchObject({ exit: 0 });
});

test.each([
  ['fd00::/8', '{ apiVersion: v1alpha1, kind: KubeSpanConfig, enabled: true }', ''],
  [
    '100.64.0.0/10',
    document('ExtensionService', 'tailscale', 'environment: [TS_HOSTNAME=a]'),
    'image: { extensions: [tailscale] }',
  ],
])('control planes join etcd over the overlay network %s', async (subnet, overlay, more) => {
  const second = `  cp-2: { role: controlplane, address: { unmanaged: 10.0.4.12 }, install: { disk: { serial: S2 } } }\n`;
  const file = fileOf({ patches: [overlay, `{ cluster: { etcd: { advertisedSubnets: ["${subnet}"] } } }`], more });
  const world = await operatorWorld(file.replace('patches:', `${second}patches:`));

  expect(await world.apply()).toMatchObject({ exit: 0 });
});

function rehearse(one: Case): ReturnType<CommandFolder['run']> {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(folder.path('cluster.yaml'), fileOf(one));
  return folder.run(['rehearse', '--speed', '1000']);
}

test('a node that is known only by name rehearses, with its subnet in a variable and no CoreDNS', async () => {
  const result = await rehearse({
    node: 'address: dhcp, dnsName: first.example.net',
    patches: ['{ cluster: { etcd: { advertisedSubnets: ["${LAN}"] }, coreDNS: { disabled: true } } }'],
    more: 'variables: { LAN: { env: LAN } }',
  });

  expect(result).toMatchObject({ code: 0, stderr: expect.stringMatching(/sizes\s+are\s+not\s+verified/) });
  expect(result.stdout).toContain('home: healthy');
});

test('a rehearsal says at once what the simulator lacks, and advises no edit', async () => {
  const result = await rehearse({
    patches: [volume('UserVolume', 'data', '!system_disk && disk.sector_size == 4096u')],
  });

  expect(result).toMatchObject({ code: 4, stdout: '' });
  expect(result.stderr).toContain('the simulator cannot provide a disk');
  expect(result.stderr).not.toMatch(/Correct|SIMULATED/);
});
