/** A boot medium of an earlier minor installs the file's Talos, or the plan says why not before anything is wiped. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Operation, RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import type { MachineDefinition } from '../../../../src/sim/definition.ts';
import { document, variedFile } from '../../../support/checked.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const ENCRYPTED = '{ encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } }';
const port = (name: string, ports: string, protocol = 'tcp'): string =>
  document(
    'NetworkRuleConfig',
    `name: ${name}, portSelector: { ports: [${ports}], protocol: ${protocol} }, ingress: [{ subnet: 0.0.0.0/0 }]`,
  );
const FIREWALL = [
  document('NetworkDefaultActionConfig', 'ingress: block'),
  port('a', '1-65535'),
  port('b', '4789', 'udp'),
];
const plane = (number: number): string =>
  `cp-${number}: { role: controlplane, address: 10.0.4.10${number}, mac: "00:23:24:00:00:0${number}", install: { disk: { serial: P${number} } } }`;
const file = (...variations: readonly string[]): string => variedFile('secrets: secrets.yaml', ...variations);

/** The versions of `init`: Talos 1.13 supports neither these documents nor this Kubernetes. */
const OF_INIT = file(
  'talos: v1.14.7, kubernetes: v1.37.3, endpoint: "https://10.0.4.100:6443", network: { vip: 10.0.4.100 }',
  'boot: { primary: usb, backup: pxe, server: "http://10.0.4.5:8080" }',
  `volumes: { STATE: ${ENCRYPTED}, EPHEMERAL: ${ENCRYPTED} }, patches: [${FIREWALL.join()}]`,
).replace('nodes:\n', `$&  ${plane(2)}\n  ${plane(3)}\n`);

const booting =
  (talos: string, label?: string) =>
  (machine: MachineDefinition): MachineDefinition => ({
    ...machine,
    media: { talos },
    disks: [
      ...machine.disks,
      ...(label === undefined
        ? []
        : [{ name: 'sdz', sizeBytes: 8e9, transport: 'usb', holds: { kind: 'iso', label } } as const]),
    ],
  });

const run = (world: OperatorWorld, operation: Operation, signal = new AbortController().signal): Promise<RunResult> =>
  world.using((opened) => opened.run(operation, {}, signal));
const versions = ({ simulation }: OperatorWorld) => [...new Set(simulation.inspect().map(({ talos }) => talos))];

/** Collects every config that an older Talos runs, and each service of the cluster that it starts. */
function watchOlder({ simulation }: OperatorWorld, talos: string) {
  const configs = new Set<string>();
  const services = new Set<string>();
  simulation.onChange(() => {
    for (const { run: now } of Object.values(simulation.world().machines)) {
      if (now?.version.text !== talos) continue;
      for (const text of [now.config?.text, now.stored]) if (text !== undefined) configs.add(text);
      for (const id of ['etcd', 'kubelet']) if (id in now.services) services.add(id);
    }
  });

  return { configs, services };
}

describe('a medium of Talos 1.13', () => {
  const installed = once(async () => {
    const world = await operatorWorld(OF_INIT, { machine: booting('v1.13.9', 'TALOS_V1_13_9') });
    const older = watchOlder(world, 'v1.13.9');
    await world.clock.advance(180_000);
    const { plan } = await world.plan();
    const result = await world.apply();
    expect(result.exit, result.message).toBe(0);

    return { world, plan, older, saved: saveWorld(world) };
  });
  const open = async (options: WorldOptions): Promise<OperatorWorld> =>
    operatorWorld(OF_INIT, { inside: (await installed()).saved(), ...options });

  test('installs a new cluster, whose nodes run the same configs as from a new medium', async () => {
    const { world, plan } = await installed();

    expect(plan.steps.find(({ id }) => id === 'apply-config/cp')?.args).toMatchObject({ medium: 'v1.13.9' });
    expect(versions(world)).toEqual(['v1.14.7']);
    for (const { definition, run: now } of Object.values(world.simulation.world().machines))
      expect(now?.config?.text).toBe(world.rendered.get(definition.name)?.config);
    expect((await world.plan()).plan.steps).toEqual([]);
  });

  test('gets the firewall and the encryption, no secret of the cluster, and starts neither etcd nor a kubelet', async () => {
    const { world, older } = await installed();
    const { certs, secrets, trustdinfo, cluster } = world.bundle;
    const hidden = [certs.os.key, certs.k8s.key, secrets.bootstraptoken, trustdinfo.token, cluster.secret];

    expect([...older.services]).toEqual([]);
    expect(older.configs.size).toBe(2 * world.cluster.nodes.length);

    for (const config of older.configs) {
      expect(config).toContain('ingress: block');
      expect(config).not.toContain('10.0.4.100');
      expect(hidden.filter((secret) => config.includes(secret))).toEqual([]);
      if (config.includes('machine:')) expect(config).toMatch(/name: STATE\nencryption:/);
    }
  });

  test.each([
    ['cp-2', 'never', undefined],
    ['cp-2', 'at the install', /the boot media has/],
    ['w', 'at the install', /the boot media has/],
  ])('brings %s back after a wipe, interrupted %s', async (node, _, point) => {
    const stop = new AbortController();
    const confirmed = [`erase:${node}/sda`, `erase:${node}/nvme0n1`];
    const onEvent = (event: unknown): void => void (point?.test(JSON.stringify(event)) === true && stop.abort());
    const rebuild = (): Operation => operations.rebuild({ node, wipeDisk: true });
    let world = await open({ confirmed, onEvent });
    const older = watchOlder(world, 'v1.13.9');

    let result = await run(world, rebuild(), stop.signal);
    if (point !== undefined) {
      expect(result.exit, result.message).toBe(130);
      world = await operatorWorld(OF_INIT, { inside: world, confirmed });
      result = await run(world, rebuild());
    }

    expect(result.exit, result.message).toBe(0);
    expect([versions(world), [...older.services], world.births()]).toEqual([['v1.14.7'], [], 1]);
    expect(world.simulation.inspect().filter(({ isVoter }) => isVoter)).toHaveLength(3);
    expect((await world.plan()).plan.steps).toEqual([]);
  });

  const BOND = 'interface: bond0, bond: { mode: active-backup, deviceSelectors: [{ hardwareAddr: "00:23:24:*" }] }';
  const ADDRESS = 'addresses: [10.0.4.101/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }]';
  const interfaces = (fields: string): string => `patches: [{ machine: { network: { interfaces: [{ ${fields} }] } } }]`;
  const UUID = 'mac: null, uuid: 4c4c4544-0000-4000-8000-000000000001';

  test.each([
    ['a static address', UUID],
    ['a bond', `${UUID}, address: { unmanaged: 10.0.4.101 }, ${interfaces(`${BOND}, ${ADDRESS}`)}`],
    [
      'a VLAN',
      `${UUID}, address: { unmanaged: 10.0.4.101 }, ${interfaces(`deviceSelector: { driver: virtio_net }, vlans: [{ vlanId: 4, ${ADDRESS} }]`)}`,
    ],
  ])('keeps %s in the old form while the installed Talos waits for its config', async (_, node) => {
    const world = await operatorWorld(file(`talos: v1.14.7, w: null, cp: { ${node} }`), {
      machine: (machine) => ({
        ...booting('v1.13.9')(machine),
        addresses: machine.addresses.map((lease) => ({ ...lease, kind: 'dhcp', ip: '10.0.4.250' })),
      }),
    });
    const waitsAt = new Set<string>();
    world.simulation.onChange(() => {
      for (const { talos, stage, addresses } of world.simulation.inspect())
        if (talos === 'v1.14.7' && stage === 'maintenance') for (const address of addresses) waitsAt.add(address);
    });

    const result = await world.apply();

    expect(world.rendered.get('cp')?.config).toContain('interfaces:');
    expect(result.exit, result.message).toBe(0);
    expect([...waitsAt]).toEqual(['10.0.4.101']);
  });

  test('ends with a cause if the installer keeps failing', async () => {
    const world = await operatorWorld(file('talos: v1.14.7, w: null'), { machine: booting('v1.13.9') });
    world.simulation.fault('cp', { kind: 'install-fails', message: 'no space left on device' });

    expect(await world.apply()).toMatchObject({ exit: 3, message: expect.stringContaining('cannot be installed') });
  });
});

describe('a medium of Talos 1.12', () => {
  const NEWER = 'talos: v1.14.7, kubernetes: v1.35.4';

  test('installs a cluster whose Kubernetes it supports, and never joins it', async () => {
    const world = await operatorWorld(file(NEWER), { machine: booting('v1.12.11') });
    const older = watchOlder(world, 'v1.12.11');

    expect(await world.apply()).toMatchObject({ exit: 0 });

    expect([versions(world), [...older.services]]).toEqual([['v1.14.7'], []]);
    expect((await world.plan()).plan.steps).toEqual([]);
  });

  const TOO_NEW = 'talos: v1.14.7, kubernetes: v1.37.3';
  const running = once(async () => {
    const world = await operatorWorld(file(TOO_NEW), { machine: booting('v1.14.7', 'TALOS_V1_12_11') });
    expect(await world.apply()).toMatchObject({ exit: 0 });
    return saveWorld(world);
  });
  const previewed = async (boot: string) => {
    const world = await operatorWorld(file(TOO_NEW, boot), { inside: (await running())() });
    const operation = operations.rebuild({ node: 'w', wipeDisk: true });
    return world.using((opened) => opened.run(operation, { approve: async () => false }, new AbortController().signal));
  };

  test.each(['boot: { primary: usb }', 'boot: { primary: pxe, backup: usb, media: { talos: v1.12.11 } }'])(
    'stops a rebuild before its wipe with %s',
    async (boot) => {
      const message = expect.stringMatching(/would fail after the wipe: .*does not support Kubernetes v1.37.3/);

      expect(await previewed(boot)).toMatchObject({ exit: 4, message });
    },
  );

  test('gets a warning if it may not be what the machine boots', async () => {
    const { plan } = await previewed('boot: { primary: pxe, backup: usb }');

    expect(plan?.findings.filter(({ rule }) => rule === 'boot-media-too-old')).toMatchObject([
      { severity: 'warning', message: expect.stringContaining('its USB drive with Talos v1.12.11') },
    ]);
  });
});

test.each([
  ['v1.13.9', 'notice'],
  ['v1.12.11', 'warning'],
])('the plan of an upgrade names the drive with %s that it outdates', async (talos, severity) => {
  const kubernetes = 'kubernetes: v1.36.3';
  const boot = `${kubernetes}, w: { boot: { backup: usb, media: { talos: ${talos} } } }`;
  const before = await operatorWorld(file(kubernetes));
  await before.apply();

  const { plan } = await (await operatorWorld(file(boot, 'talos: v1.14.7'), { inside: before })).plan();

  expect(plan.findings.filter(({ rule }) => rule === 'boot-media-outdated')).toMatchObject([
    { severity, message: 'after the upgrade, you need to update the USB drive of w' },
  ]);
});
