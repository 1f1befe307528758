/** VMs follow the file, on a simulated Proxmox VE and a virtual clock. */
import { describe, expect, test } from 'vitest';
import type { ProxmoxDefinition } from '../../../../src/sim/proxmox/definition.ts';
import { operatorWorld, volumesOn, type WorldOptions } from '../../../support/example-world.ts';
import { proxmoxAdmin } from '../../../support/proxmox-admin.ts';
import { load } from '../../../support/cluster-file.ts';
import { readActiveMachineConfig } from '../../../../src/talos-api/resources/machine-config.ts';

interface Edit {
  /** More keys under `proxmox` of that node. */
  readonly worker?: string;
  readonly plane?: string;
  /** More keys of the worker itself. */
  readonly node?: string;
  readonly talos?: string;
  readonly address?: string;
}

const file = ({
  worker = '',
  plane = '',
  node = '',
  talos = 'v1.13.8',
  address = '10.0.4.111',
}: Edit): string => `ichor: 1
name: small
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: ${talos.startsWith('v1.11') ? 'v1.34.3' : 'v1.36.3'}
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
scheduling: true
platform: nocloud
proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, cores: 2, memory: 4GiB, disk: 32GiB }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: { vmid: 301, ${plane} } }
  w-1: { role: worker, address: ${address}, proxmox: { vmid: 311, ${worker} }, ${node} }
`;
const GIB = 2 ** 30;
const MAPPINGS = [
  { kind: 'pci', id: 'gpu', nodes: ['atlas'] },
  { kind: 'pci', id: 'elsewhere', nodes: ['helios'] },
  { kind: 'usb', id: 'zigbee', nodes: ['atlas'] },
  { kind: 'usb', id: 'elsewhere', nodes: ['helios'] },
] as const;

async function running(first: Edit = {}, host: Partial<ProxmoxDefinition> = {}) {
  const world = await operatorWorld(file(first), { proxmox: (made) => ({ ...made, mappings: MAPPINGS, ...host }) });
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0 });

  const edited = (edit: Edit, confirmed: readonly string[] = [], more: WorldOptions = {}) =>
    operatorWorld(file({ ...first, ...edit }), { inside: world, confirmed, ...more });
  const machine = (name = 'w-1') => world.simulation.view(name).machine;
  const calls = (name: string) => world.simulation.faults.calls.get(`proxmox ${name}`) ?? 0;

  return { world, edited, machine, calls, admin: proxmoxAdmin(world.proxmox) };
}

async function expectSettled(world: Awaited<ReturnType<typeof operatorWorld>>): Promise<void> {
  const result = await world.apply();
  expect(result, `${result.message} ${result.hint}`).toMatchObject({ exit: 0 });
  expect((await world.kubernetesNodes()).map(({ unschedulable }) => unschedulable)).not.toContain(true);
}

test('disks, USB devices, start order and tags change without a reboot, and a volume gets the new disk in the same run', async () => {
  const { edited, machine, admin } = await running();
  const { boots } = machine();
  await admin.set(311, { scsi1: 'local-lvm:vm-9999-pvc-a,size=1G,wwn=0x5056432d49443031' });

  await expectSettled(
    await edited({
      worker: 'disk: 40GiB, disks: [{ size: 100GiB }], usb: [zigbee], startup: "order=2", tags: [k8s]',
      node: 'volumes: { data: { minSize: 50GiB, disk: { serial: data1 } } }',
    }),
  );

  expect(await admin.config(311)).toMatchObject({
    scsi0: expect.stringContaining('size=40G'),
    scsi2: expect.stringMatching(/serial=data1,.*size=100G/),
    usb0: 'mapping=zigbee',
    startup: 'order=2',
    tags: 'ichor;k8s',
  });
  expect(machine().boots).toBe(boots);
  expect(Object.values(machine().contents).flatMap(({ partitions }) => partitions.map(({ label }) => label))).toContain(
    'u-data',
  );
});

test.each(['v1.11.6', 'v1.13.8'])('a larger disk ends with the reboot that it needs on Talos %s', async (talos) => {
  const { edited } = await running({ talos });
  const world = await edited({ worker: 'disk: 60GiB' });

  expect(await world.apply()).toMatchObject({ exit: 0, next: 'ichor reboot w-1' });
  const isReminded = (await world.plan()).plan.findings.some(({ rule }) => rule === 'volume-grows');
  expect(isReminded).toBe(talos !== 'v1.11.6');

  expect(await world.work({ verb: 'reboot', node: 'w-1' })).toMatchObject({ exit: 0 });
  expect((await world.apply()).next).toBeUndefined();
});

test.each([
  ['grows with its disk', '', 'ichor reboot w-1', 200],
  ['keeps its size with `grow: false`', 'grow: false', undefined, 100],
])('a volume without a size %s', async (_, keys, next, gibibytes) => {
  const node = `volumes: { data: { disk: { serial: data1 }, ${keys} } }`;
  const { edited } = await running({ worker: 'disks: [{ size: 100GiB }]', node });
  const world = await edited({ worker: 'disks: [{ size: 200GiB }]' });

  expect((await world.apply()).next).toBe(next);
  await world.work({ verb: 'reboot', node: 'w-1' });

  const volume = (await volumesOn(world, 'w-1')).find(({ id }) => id === 'u-data');
  expect(Number(volume?.sizeBytes) / GIB).toBeCloseTo(gibibytes, 0);
});

test.each(['20GiB', '80%'])('a larger disk needs no reboot if EPHEMERAL is limited to %s', async (maxSize) => {
  const { edited } = await running({ node: `volumes: { EPHEMERAL: { maxSize: ${maxSize} } }` });

  const { exit, next } = await (await edited({ worker: 'disk: 60GiB' })).apply();

  expect([exit, next]).toEqual([0, undefined]);
});

test('cores, memory, a PCI device and a TPM wait for the consent to a reboot, and then take one stop', async () => {
  const { edited, machine, admin, calls } = await running();
  const edit = { worker: 'cores: 6, memory: 8GiB, hostpci: [{ mapping: gpu, pcie: true }], tpm: true' };
  const { boots } = machine();
  const updates = calls('update');

  expect(await (await edited(edit)).apply()).toMatchObject({
    exit: 2,
    hint: expect.stringContaining('--confirm reboot:w-1'),
  });
  expect(calls('update')).toBe(updates);

  await expectSettled(await edited({ worker: `${edit.worker}, disks: [{ size: 9GiB }]` }, ['reboot:w-1']));

  expect(machine()).toMatchObject({ boots: boots + 1, definition: { cores: 6, memoryBytes: 8 * GIB } });
  expect(await admin.config(311)).toMatchObject({
    hostpci0: 'mapping=gpu,pcie=1',
    tpmstate0: expect.stringContaining('v2.0'),
  });
  expect(calls('stop')).toBe(0);
});

test('a resize and an upgrade of Talos go together, on the only control plane too', async () => {
  const { edited, machine } = await running();

  await expectSettled(
    await edited({ worker: 'cores: 3', plane: 'cores: 3', talos: 'v1.13.9' }, ['reboot:w-1', 'reboot:cp-1']),
  );

  for (const name of ['cp-1', 'w-1'])
    expect(machine(name)).toMatchObject({ definition: { cores: 3 }, run: { image: { talos: 'v1.13.9' } } });
});

test('a VM gets the weekly trim with its upgrade to Talos 1.14, and keeps the form of its config', async () => {
  const { edited } = await running();
  const upgraded = await edited({ talos: 'v1.14.1' }, ['reboot:cp-1']);

  await expectSettled(upgraded);

  for (const name of ['cp-1', 'w-1']) {
    const config = await upgraded.ask(name, (session) => readActiveMachineConfig(session, {}));
    expect(config?.text, name).toContain('kind: FilesystemTrimConfig');
    expect(config?.text, name).not.toContain('kind: KubeletConfig');
  }

  expect((await upgraded.plan()).plan.steps).toEqual([]);
});

test('a pending value is not taken as done, and one that the file contradicts is taken back', async () => {
  const { edited, admin, machine } = await running();
  await admin.set(311, { cores: '6' });

  expect(await (await edited({ worker: 'cores: 6' })).apply()).toMatchObject({ exit: 2 });
  await expectSettled(await edited({}));

  expect(await admin.call('GET', '/nodes/atlas/qemu/311/config')).toMatchObject({ cores: '2' });
  expect(machine().definition.cores).toBe(2);
});

test('a VM under HA is stopped through Proxmox for a resize and for a shutdown, and is not wiped for good', async () => {
  const { edited, admin, machine, calls } = await running();
  await admin.manage(311);
  const world = await edited({ worker: 'cores: 6' }, ['reboot:w-1', 'erase:w-1']);

  await expectSettled(world);
  expect([machine().definition.cores, calls('shutdown')]).toEqual([6, 1]);
  expect(await world.work({ verb: 'remove', node: 'w-1' })).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('ha-manager remove vm:311'),
  });
  expect(await world.work({ verb: 'shutdown', node: 'w-1' })).toMatchObject({ exit: 0 });
  expect([machine().power, calls('shutdown')]).toEqual([false, 2]);
});

describe('a change that cannot work', () => {
  test.each(['hostpci', 'usb'])('a %s mapping that the host lacks is refused before the drain', async (key) => {
    const { edited, machine } = await running();
    const { boots } = machine();

    const result = await (await edited({ worker: `${key}: [elsewhere]` }, ['reboot:w-1'])).apply();

    expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('elsewhere cannot be used on atlas') });
    expect(machine().boots).toBe(boots);
  });

  test('a VM that does not start gets its previous settings back', async () => {
    const { edited, machine } = await running({}, { memoryBytes: 32 * GIB });

    const result = await (await edited({ worker: 'memory: 64GiB' }, ['reboot:w-1'])).apply();

    expect(result).toMatchObject({
      exit: 3,
      message: expect.stringContaining('was restarted with its previous settings'),
    });
    expect(machine()).toMatchObject({ power: true, definition: { memoryBytes: 4 * GIB } });
    await expectSettled(await edited({}));
  });

  test('a VLAN that cuts the node off is undone, and one that works is kept', async () => {
    const { edited, admin } = await running({}, { isConnected: (_, tag) => tag !== '66' });
    const { net0 } = await admin.config(311);

    const result = await (await edited({ worker: 'vlan: 66' })).apply();

    expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('back on its previous network') });
    expect(await admin.config(311)).toMatchObject({ net0 });
    await expectSettled(await edited({ worker: 'vlan: 4' }));
    expect(await admin.config(311)).toMatchObject({ net0: `${net0},tag=4` });
    expect(await (await edited({ plane: 'vlan: 4' })).apply()).toMatchObject({
      exit: 2,
      hint: expect.stringContaining('interrupt:cp-1'),
    });
  });
});

test.each([
  ['update', 1, 'reply-held'],
  ['update', 2, 'reply-held'],
  ['start', 1, 'reply-held'],
  ['update', 1, 'reply-lost'],
  ['update', 2, 'reply-lost'],
] as const)(
  'the next run finishes after `%s` number %d has its %s, and no disk is allocated twice',
  async (method, nth, kind) => {
    const { world, edited, machine, admin } = await running();
    const edit = { worker: 'cores: 6, tpm: true, disks: [{ size: 9GiB }]' };
    const stop = new AbortController();
    world.simulation.faults.add({ machine: 'proxmox', method, nth, fault: { kind } });
    if (kind === 'reply-held') world.simulation.faults.onHit(() => stop.abort());

    expect(await (await edited(edit, ['reboot:w-1'])).apply(stop.signal)).toMatchObject({
      exit: kind === 'reply-held' ? 130 : 0,
    });

    world.simulation.faults.clear();
    await expectSettled(await edited(edit, ['reboot:w-1']));

    expect(machine().definition).toMatchObject({ cores: 6, disks: [{}, { sizeBytes: 9 * GIB }] });
    expect(Object.keys(await admin.config(311)).filter((key) => key.startsWith('unused'))).toEqual([]);
  },
);

describe("a host's memory", () => {
  test('a VM grows only after another has given memory back', async () => {
    const { edited, machine } = await running({ worker: 'memory: 8GiB' }, { memoryBytes: 14 * GIB });
    const edit = { plane: 'memory: 8GiB', worker: 'memory: 4GiB' };

    expect(await (await edited(edit, ['reboot:cp-1'])).apply()).toMatchObject({
      exit: 2,
      hint: expect.stringContaining('until w-1 has given'),
    });

    await expectSettled(await edited(edit, ['reboot:cp-1', 'reboot:w-1']));

    expect(machine('cp-1').definition.memoryBytes).toBe(8 * GIB);
  });

  test.each([
    ['', 'warning', true],
    ['hostReserve: 2GiB', 'error', false],
  ])('other guests count; with "%s" too little is a %s', async (worker, severity, isCreated) => {
    const machines = [{ vmid: 200, node: 'atlas', config: { name: 'web', memory: '8192' }, isRunning: true }];
    const world = await operatorWorld(file({ worker, plane: worker }), {
      proxmox: (made) => ({ ...made, machines, memoryBytes: 16 * GIB }),
    });

    const { plan } = await world.plan();

    const message = 'cp-1: atlas has 16 GiB of memory: its guests would get 16 GiB, and the host needs 2 GiB';
    expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'vm-host-memory', severity, message }));
    expect(plan.steps.some(({ id }) => id === 'create-vm/w-1')).toBe(isCreated);
  });
});

describe("a VM without Ichor's mark", () => {
  const edit = { worker: 'disk: 40GiB' };

  test('it is neither changed nor deleted until it is adopted, and keeps its description', async () => {
    const { edited, admin } = await running();
    await admin.set(311, { description: 'Managed by Terraform' });
    const before = await edited(edit, ['erase:w-1']);

    expect(await before.apply()).toMatchObject({ exit: 2, hint: expect.stringContaining('--confirm adopt:w-1') });
    expect(await before.work({ verb: 'remove', node: 'w-1', deletesVm: true })).toMatchObject({ exit: 4 });
    await expectSettled(await edited(edit, ['adopt:w-1']));

    expect(await admin.config(311)).toMatchObject({
      description: expect.stringMatching(/^Managed by Terraform\n\nichor\/1 cluster=small node=w-1\n/),
      scsi0: expect.stringContaining('size=40G'),
    });
  });

  test('a stopped one is started by the run that adopts it', async () => {
    const { world, edited, admin, machine } = await running();
    await admin.set(311, { description: '' });
    world.simulation.power('w-1', 'off');

    await expectSettled(await edited({ worker: 'cores: 3' }, ['adopt:w-1']));

    expect(machine()).toMatchObject({ power: true, definition: { cores: 3 } });
  });

  test.each([
    ['another machine', { name: 'web', smbios1: 'uuid=a', net0: 'virtio=BC:24:11:00:00:01,bridge=vmbr0' }],
    ['a clone with the mark', { name: 'web', smbios1: 'uuid=a', description: 'ichor/1 cluster=small node=w-1' }],
  ])('%s is not adopted or deleted, whatever is confirmed', async (_, config) => {
    const { edited, calls, world } = await running(
      {},
      { machines: [{ vmid: 312, node: 'atlas', config, isRunning: true }] },
    );
    const text = file({ ...edit, node: `mac: "${world.cluster.nodes[1]?.identity.macs[0]}"` }).replace('311', '312');
    const mistaken = await operatorWorld(text, { inside: await edited({}), confirmed: ['adopt:w-1', 'erase:w-1'] });
    const updates = calls('update');

    await mistaken.apply();
    const result = await mistaken.work({ verb: 'remove', node: 'w-1', deletesVm: true });

    expect(result).toMatchObject({
      exit: 4,
      message: expect.stringContaining('is not the machine that answers as w-1'),
    });
    expect([calls('update'), calls('resize'), calls('stop')]).toEqual([updates, 0, 0]);
  });
});

test('`remove` deletes a VM only with a consent for each data disk, and a run that was stopped needs no further one', async () => {
  const { world, edited, admin } = await running({ worker: 'disks: [{ size: 9GiB }]' });
  const work = { verb: 'remove', node: 'w-1', deletesVm: true } as const;
  const confirmed = ['erase:w-1', 'erase:w-1/scsi1'];
  const stop = new AbortController();

  expect(await (await edited({}, ['erase:w-1'])).work(work)).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('erase:w-1/scsi1'),
  });

  const onEvent: WorldOptions['onEvent'] = ({ kind, step }) =>
    kind === 'step-done' && step === 'reset-node/w-1' && stop.abort();
  expect(await (await edited({}, confirmed, { onEvent })).work(work, stop.signal)).toMatchObject({ exit: 130 });
  expect(await (await edited({}, confirmed)).work(work)).toMatchObject({
    exit: 0,
    message: expect.stringContaining('its VM was deleted'),
  });

  expect([await admin.config(311), (await world.kubernetesNodes()).length]).toEqual([null, 1]);
});

test('`remove` stops the VM of a silent node before Kubernetes forgets the node', async () => {
  const { world, edited, admin } = await running({}, { isConnected: (_, tag) => tag !== '66' });
  await admin.set(311, { net0: `${(await admin.config(311))['net0']},tag=66` });
  const removing = await edited({}, ['erase:w-1', 'forget:w-1']);

  const result = await removing.work({ verb: 'remove', node: 'w-1', deletesVm: true });

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(removing.events.flatMap(({ kind, step }) => (kind === 'step-done' ? step : []))).toEqual(
    ['prepare-vm', 'stop-vm', 'delete-node', 'delete-vm'].map((kind) => `${kind}/w-1`),
  );
  expect(await world.kubernetesNodes()).toHaveLength(1);
});

test('a VM that moves loses the old address on its cloud-init drive', async () => {
  const { world, edited, admin } = await running();

  await expectSettled(await edited({ address: '10.0.4.112' }, ['move:w-1']));

  expect(world.simulation.inspect().find(({ name }) => name === 'w-1')).toMatchObject({ addresses: ['10.0.4.112'] });
  expect(await admin.config(311)).toMatchObject({ ipconfig0: 'ip=10.0.4.112/24,gw=10.0.4.1' });
});

test('a token with rights on a pool creates VMs, and they get their tags', async () => {
  const { admin } = await running({ worker: 'pool: k8s, tags: [a]' }, { isPoolToken: true });

  expect(await admin.config(311)).toMatchObject({ tags: 'a;ichor' });
});

test('a VM from a qcow2 image is grown before its first boot, and needs Proxmox VE 8.4', async () => {
  const { admin, machine } = await running({ worker: 'source: qcow2' });
  const old = await operatorWorld(file({ plane: 'source: qcow2' }), {
    proxmox: (made) => ({ ...made, version: '8.3' }),
  });

  expect(await admin.config(311)).toMatchObject({ scsi0: expect.stringContaining('size=32G'), boot: 'order=scsi0' });
  expect(machine().boots).toBe(1);
  expect(await old.apply()).toMatchObject({ message: expect.stringContaining('8.3 does not let a token import') });
});

describe('network cards', () => {
  const bridges = { vmbr0: 1500, vmbr1: 9000 };
  const STORAGE = {
    worker: 'nics: [{ bridge: vmbr1, vlan: 40, mtu: 9000, mac: "02:00:00:00:01:11" }]',
    node: 'links: [{ mac: "02:00:00:00:01:11", addresses: [10.0.40.11/24] }]',
  };

  test('a VM is created with its MTU and further cards, and the list changes and removes them', async () => {
    const { edited, admin, machine } = await running(
      { worker: 'mtu: 1450, nics: [{ bridge: vmbr1, vlan: 40, mtu: 9000 }, { bridge: vmbr0 }]' },
      { bridges },
    );
    const [first, second] = machine().definition.links;
    expect(machine().definition.links.map(({ mtu }) => mtu)).toEqual([1450, 9000, undefined]);

    const edit = { worker: 'mtu: 1400, nics: [{ bridge: vmbr0 }]' };

    await expectSettled(await edited(edit, ['reboot:w-1']));

    expect(Object.entries(await admin.config(311)).filter(([key]) => key.startsWith('net'))).toEqual([
      ['net0', `virtio=${first?.mac},bridge=vmbr0,mtu=1400`],
      ['net1', `virtio=${second?.mac},bridge=vmbr0`],
    ]);
  });

  test('a running node gets a card and its address in one run, without a reboot', async () => {
    const { world, edited, machine } = await running({}, { bridges });
    const { boots } = machine();

    await expectSettled(await edited(STORAGE));

    expect(world.simulation.inspect().find(({ name }) => name === 'w-1')).toMatchObject({
      boots,
      addresses: ['10.0.4.111', '10.0.40.11'],
    });
  });

  test('a card that was added by hand keeps its MAC address, with and without the list', async () => {
    const { edited, admin } = await running();
    const net1 = 'virtio=BC:24:11:00:00:07,bridge=vmbr1';
    await admin.set(311, { net1 });

    for (const worker of ['', 'nics: [{ bridge: vmbr1 }]']) await expectSettled(await edited({ worker }));

    expect(await admin.config(311)).toMatchObject({ net1 });
  });

  test.each([
    ['mtu: 9000', 'the bridge vmbr0 on atlas has the MTU 1500'],
    ['nics: [{ bridge: vmbr7 }]', "bridge 'vmbr7' does not exist"],
  ])('`%s` fails where the host cannot carry it, and leaves the VM as it was', async (worker, message) => {
    const { edited, admin, machine } = await running({}, { bridges: { vmbr0: 1500 } });
    const state = async () => [machine().boots, await admin.call('GET', '/nodes/atlas/qemu/311/pending')];
    const before = await state();

    expect((await (await edited({ worker }, ['reboot:w-1'])).apply()).message).toContain(message);
    expect(await state()).toEqual(before);
  });

  test.each<[Edit, string[]]>([
    [STORAGE, []],
    [{ ...STORAGE, plane: STORAGE.worker }, ['vm-nic-mac', 'vm-nic-mac']],
    [{ worker: 'nics: [{ bridge: vmbr1, mac: "03:00:00:00:01:11" }]' }, ['vm-nic-mac']],
    [{ worker: 'nics: [{ bridge: vmbr1, mtu: 1500 }]', node: 'links: [{ name: eth1, mtu: 9000 }]' }, ['vm-mtu']],
    [{ worker: 'nics: [{ bridge: vmbr1, mtu: 1 }]', node: 'links: [{ name: eth1, mtu: 9000 }]' }, []],
  ])('%j has the findings %j', async (edit, rules) => {
    const { findings } = await load(file(edit));

    expect(findings.map(({ rule }) => rule).filter((rule) => rule.startsWith('vm-'))).toEqual(rules);
  });
});

test("a VM that HA has moved is found and changed while the file's host is down", async () => {
  const { world, edited, admin } = await running({ worker: 'node: boreas' });
  await admin.manage(311);

  world.proxmox?.failHost('boreas');
  await world.clock.advance(300_000);
  await expectSettled(await edited({ worker: 'node: boreas, onboot: false' }));

  expect(await admin.config(311)).toMatchObject({ onboot: '0' });
});
